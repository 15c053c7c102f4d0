import type { IncomingHttpHeaders } from 'node:http';
import { type Fault, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Route } from './route.ts';

export type Group = 'withToken' | 'publicWrite' | 'publicRead' | 'hosted';

const LIMIT_OF = {
  withToken: 'httpInflight',
  publicWrite: 'httpPublicInflight',
  publicRead: null,
  hosted: 'hostedRequests',
} as const;

/**
 * Counts the requests in flight and limits them. Those that need no token have a limit of their own: otherwise anyone
 * could keep out all others with requests that never end.
 */
export class Admission {
  readonly #inFlight = { withToken: 0, publicWrite: 0, publicRead: 0, hosted: 0 };

  get inFlight(): number {
    return Object.values(this.#inFlight).reduce((sum, count) => sum + count, 0);
  }

  /** @returns `leave`, to be called when the request ends */
  enter(route: Route, headers: IncomingHttpHeaders): { readonly group: Group; readonly leave: () => void } {
    const group = groupOf(route, headers);
    this.#inFlight[group] += 1;
    const leave = (): void => {
      this.#inFlight[group] -= 1;
    };
    return { group, leave };
  }

  /** Requests for the health of the node are always answered. @throws Rejection `tooManyRequests`; `stopping` */
  check(group: Group, stopping: Fault | null): void {
    const name = LIMIT_OF[group];
    if (name === null) return;
    if (stopping !== null) throw stopping;
    const value = LIMITS[name];
    if (this.#inFlight[group] <= value) return;
    const what = WHAT[group];
    throw new Rejection('tooManyRequests', `this node has too many ${what} in progress`, { limit: { name, value } });
  }
}

const WHAT = {
  withToken: 'requests',
  publicWrite: 'requests without a token',
  publicRead: 'requests without a token',
  hosted: 'requests of hosted runners',
} as const satisfies Record<Group, string>;

function groupOf({ scope, method, protocol }: Route, headers: IncomingHttpHeaders): Group {
  if (protocol?.isHostedRunner !== undefined) return protocol.isHostedRunner(headers) ? 'hosted' : 'publicWrite';
  if (scope !== 'public') return 'withToken';
  return method === 'POST' ? 'publicWrite' : 'publicRead';
}
