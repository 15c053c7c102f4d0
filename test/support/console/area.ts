import type { Page } from 'playwright-core';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { TestCluster } from '../nodes/cluster.ts';

export type Role = 'admin' | 'team';
export const ROLES: readonly Role[] = ['admin', 'team'];

/** Markup that would run or show if any page treated it as such. */
export const HOSTILE = '<img src=x onerror=alert(1)><script>alert(2)</script>';

/** A cluster with a worker, and a team that maintains the project `shop`. */
export interface Site {
  readonly cluster: TestCluster;
  /** The URL of the node that serves the pages. */
  readonly url: string;
  readonly grpc: string;
  readonly tokens: Readonly<Record<Role, string>>;
  readonly admin: QuorateClient;
  readonly team: QuorateClient;
}

export interface PageCase {
  /** The name of the page's screenshots. */
  readonly name: string;
  /** The part of the path after `/ui/`. */
  readonly path: string;
  /** A text that appears once the page has loaded. */
  readonly text: string | RegExp;
  readonly isForAdmins?: true;
}

export interface Visit<Data> {
  readonly site: Site;
  readonly data: Data;
  readonly role: Role;
  /** Logged in as the role. An error in its console fails the test. */
  readonly page: Page;
  /** @param path after `/ui/` */
  open(path: string): Promise<void>;
  /** Presses the button of an action, checks its dialog, fills its fields by their labels, and confirms. */
  act(button: string, options?: ActOptions): Promise<void>;
  /** Errors in the browser's console that this test causes on purpose. */
  allowErrors(pattern: RegExp): void;
}

export interface ActOptions {
  /** A text of the table row that has the button. */
  readonly row?: string;
  readonly fields?: Readonly<Record<string, string>>;
  /** What the dialog must show as the equivalent command. */
  readonly command?: string | RegExp;
  /** The dialog shows a result or an error. */
  readonly staysOpen?: true;
}

/** The pages of one subject, with their data and their tests. */
export interface Area<Data = unknown> {
  /** Jobs that stay running should ask for little: all areas share the cluster. */
  seed(site: Site): Promise<Data>;
  pages(data: Data): readonly PageCase[];
  /**
   * The tests run after all pages were visited: `tests` once for each role, and `adminTests` only for administrators.
   */
  readonly tests?: Readonly<Record<string, { run(visit: Visit<Data>): Promise<void> }['run']>>;
  readonly adminTests?: Area<Data>['tests'];
}
