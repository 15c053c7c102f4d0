import type { IncomingHttpHeaders } from 'node:http';
import type { Identity } from '../../../../src/access/auth.ts';
import { holderOf } from '../../../../src/access/holder.ts';
import { type Fault, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { SharedLimit } from '../../../platform/shared-limit.ts';
import type { Route } from './route.ts';

export type Group = 'withToken' | 'publicWrite' | 'publicRead' | 'hosted';

const LIMIT_OF = {
  publicWrite: 'httpPublicInflight',
  hosted: 'hostedRequests',
} as const;

/** A request in flight. */
export interface Admitted {
  readonly group: Group;
  /** Counts it for the project of its token, once that is known. @throws Rejection `tooManyRequests` */
  chargeTo(identity: Identity): void;
  /** To be called when the request ends. */
  leave(): void;
}

/**
 * Counts the requests in flight and limits them. Those that need no token have a limit of their own: otherwise anyone
 * could keep out all others with requests that never end.
 */
export class Admission {
  readonly #inFlight = { withToken: 0, publicWrite: 0, publicRead: 0, hosted: 0 };
  readonly #withToken = new SharedLimit('httpInflight');

  get inFlight(): number {
    return Object.values(this.#inFlight).reduce((sum, count) => sum + count, 0);
  }

  enter(route: Route, headers: IncomingHttpHeaders): Admitted {
    const group = groupOf(route, headers);
    this.#inFlight[group] += 1;
    let project: string | null = null;
    let hasLeft = false;
    return {
      group,
      chargeTo: (identity) => {
        if (group !== 'withToken' || hasLeft) return;
        const holder = holderOf(identity);
        this.#withToken.take(holder);
        project = holder;
      },
      leave: () => {
        hasLeft = true;
        this.#inFlight[group] -= 1;
        if (project !== null) this.#withToken.release(project);
      },
    };
  }

  /** Requests for the health of the node are always answered. @throws Rejection `tooManyRequests`; `stopping` */
  check(group: Group, stopping: Fault | null): void {
    if (group === 'publicRead') return;
    if (stopping !== null) throw stopping;
    if (group === 'withToken') return;
    const name = LIMIT_OF[group];
    const value = LIMITS[name];
    if (this.#inFlight[group] <= value) return;
    const what = WHAT[group];
    throw new Rejection('tooManyRequests', `this node has too many ${what} in progress`, { limit: { name, value } });
  }
}

const WHAT = {
  publicWrite: 'requests without a token',
  hosted: 'requests of hosted runners',
} as const satisfies Record<keyof typeof LIMIT_OF, string>;

function groupOf({ scope, method, protocol }: Route, headers: IncomingHttpHeaders): Group {
  if (protocol?.isHostedRunner !== undefined) return protocol.isHostedRunner(headers) ? 'hosted' : 'publicWrite';
  if (scope !== 'public') return 'withToken';
  return method === 'POST' ? 'publicWrite' : 'publicRead';
}
