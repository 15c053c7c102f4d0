import { assert } from '../base/errors.ts';
import { DEFAULT_NAME } from '../jobs/plan.ts';
import type { QueueSettings } from '../jobs/queue-settings.ts';
import type { ProjectSettings } from '../projects/project-settings.ts';
import { addUse, NO_USE, subtractUse, type ResourceUse } from './use.ts';

/** The usage of one owner of jobs. */
export interface Account {
  use: ResourceUse;
  /**
   * The virtual time of start-time fair queueing (Goyal et al. 1996): the sum of what was started, divided by the
   * weight. It decides between accounts with equal shares. It is not part of the replicated state, so replicas may
   * differ in it.
   */
  served: number;
  /**
   * The number of jobs that are queued or have a live attempt. At 0 the account is deleted, and a new one starts
   * without debt.
   */
  jobs: number;
}

/**
 * A node in the tree by which the cluster is divided fairly. The levels below the root are:
 * - the queues with settings, and `default` for all other queues;
 * - the top-level projects in each queue;
 * - the nested projects that have settings of their own.
 * Other queues and nested projects get no node, so inventing their names gains no larger share. The leaves are the
 * accounts of one project in one queue, and are not in `below`.
 */
export interface ShareAccount extends Account {
  readonly name: string;
  /** The parent, or null for the root, which is the whole cluster. */
  readonly above: ShareAccount | null;
  readonly below: Map<string, ShareAccount>;
  /** The current virtual time among the children. */
  now: number;
}

export interface SharingSettings {
  readonly queues: ReadonlyMap<string, QueueSettings>;
  readonly projects: ReadonlyMap<string, ProjectSettings>;
}

export function openShare(name: string, above: ShareAccount | null): ShareAccount {
  return { name, above, below: new Map(), use: NO_USE, served: above?.now ?? 0, now: 0, jobs: 0 };
}

/** Returns the names on the path from the root to the share of a project in a queue. */
export function pathOfShare({ queues, projects }: SharingSettings, queue: string, project: string): readonly string[] {
  const path = [queues.has(queue) ? queue : DEFAULT_NAME];
  let end = project.indexOf('/');
  path.push(end === -1 ? project : project.slice(0, end));
  while (end !== -1 && projects.size > 0) {
    end = project.indexOf('/', end + 1);
    const name = end === -1 ? project : project.slice(0, end);
    if (projects.has(name)) path.push(name);
  }
  return path;
}

export function weightOfShare({ queues, projects }: SharingSettings, { name, above }: ShareAccount): number {
  const settings = above?.above === null ? queues.get(name) : projects.get(name);
  return settings?.weight ?? 1;
}

/** Counts the jobs and the use of a leaf at all shares that contain it. */
export function countIn(share: ShareAccount, { use, jobs }: Account): void {
  for (let one: ShareAccount | null = share; one !== null; one = one.above) {
    one.jobs += jobs;
    one.use = addUse(one.use, use);
  }
}

/** The reverse of `countIn`. */
export function countOut(share: ShareAccount, { use, jobs }: Account): void {
  for (let one: ShareAccount | null = share; one !== null; one = one.above) {
    assert(one.jobs >= jobs, 'a share counts the jobs of all its leaves');
    one.jobs -= jobs;
    one.use = subtractUse(one.use, use);
    if (one.jobs === 0) one.above?.below.delete(one.name);
  }
}
