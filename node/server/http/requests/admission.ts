import type { IncomingHttpHeaders } from 'node:http';
import { shareHolder, type Identity } from '../../../../src/access/auth.ts';
import { type Fault, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { SharedLimit } from '../../../platform/shared-limit.ts';
import type { HttpRoute } from './route.ts';

/** The class of a request, which decides the limit that it counts towards. */
export type RequestClass = 'withToken' | 'publicWrite' | 'publicRead' | 'hosted';

/** A request in flight. */
export interface Admitted {
  readonly group: RequestClass;
  /**
   * Counts the request for the project of its token, once that is known.
   * @throws Rejection `tooManyRequests`
   */
  chargeTo(identity: Identity): void;
  /** Stops counting the request. Call it when the request ends. */
  leave(): void;
}

/**
 * Counts the requests in flight and limits them. Requests that need no token have a limit of their own: otherwise
 * anyone could keep out all others with requests that never end.
 */
export class RequestAdmission {
  readonly #inFlight = { withToken: 0, publicWrite: 0, publicRead: 0, hosted: 0 };
  readonly #shared = { withToken: new SharedLimit('httpInflight'), hosted: new SharedLimit('hostedRequests') };

  get inFlight(): number {
    return Object.values(this.#inFlight).reduce((sum, count) => sum + count, 0);
  }

  enter(route: HttpRoute, headers: IncomingHttpHeaders): Admitted {
    const hosted = route.protocol?.hostedHolder?.(headers) ?? null;
    const group = hosted === null ? groupOf(route) : 'hosted';
    const limit = group === 'withToken' || group === 'hosted' ? this.#shared[group] : null;
    this.#inFlight[group] += 1;
    let project: string | null = null;
    let hasLeft = false;
    return {
      group,
      chargeTo: (identity) => {
        if (limit === null || hasLeft) return;
        const holder = hosted ?? shareHolder(identity);
        limit.acquire(holder);
        project = holder;
      },
      leave: () => {
        hasLeft = true;
        this.#inFlight[group] -= 1;
        if (project !== null) limit?.release(project);
      },
    };
  }

  /**
   * Refuses a request while the node stops or has too many writes without a token. Public reads, such as those of the
   * node's health, are always answered.
   * @throws Rejection `tooManyRequests`; `stopping`
   */
  check(group: RequestClass, stopping: Fault | null): void {
    if (group === 'publicRead') return;
    if (stopping !== null) throw stopping;
    const limit = { name: 'httpPublicInflight', value: LIMITS.httpPublicInflight };
    if (group !== 'publicWrite' || this.#inFlight[group] <= limit.value) return;
    throw new Rejection('tooManyRequests', 'this node has too many requests without a token in progress', { limit });
  }
}

function groupOf({ scope, method, protocol }: HttpRoute): RequestClass {
  if (protocol?.hostedHolder !== undefined) return 'publicWrite';
  if (scope !== 'public') return 'withToken';
  return method === 'POST' ? 'publicWrite' : 'publicRead';
}
