import { shareHolder } from '../../../../src/access/auth.ts';
import { keepGroupAlive } from '../../../../src/api/endpoints/groups.ts';
import type { GroupLeaseView, GroupView } from '../../../../src/api/views/group-view.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import { ConditionVariable } from '../../../../src/async/wait.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { renewalIntervalMs } from '../../../../src/jobs/group.ts';
import { SharedLimit } from '../../../platform/shared-limit.ts';
import type { CoreServices } from '../../service/core.ts';
import { handle, type HttpRoute } from '../requests/route.ts';

/** The pause after a renewal that no leader has confirmed. */
const RETRY_MS = 1000;

const HEADERS = { 'content-type': 'application/x-ndjson', 'x-accel-buffering': 'no' } as const;

type Renew = () => Promise<GroupView>;

/**
 * Renews a lease on behalf of a client for as long as its connection is open. The client's kernel keeps the connection
 * open while the program is blocked or stopped, and closes it when the program dies.
 */
export function keepAliveRoutes(core: CoreServices): readonly HttpRoute[] {
  const connections = new SharedLimit('groupKeepAlives');
  const route = handle(keepGroupAlive, async ({ params, identity, signal }) => {
    const loss = core.quorum.loss();
    if (loss !== null) throw loss;
    const ended = signal();
    connections.acquireUntil(shareHolder(identity), ended);
    const renew: Renew = () => core.groups.renew(params.id, identity.principal);
    const { lease } = await renew();
    return { kind: 'stream', status: 200, headers: HEADERS, pieces: reportRenewals(lease, renew, ended) };
  });
  // An open request must outlast a time without a quorum, because a blocked client cannot reconnect. That is safe
  // although this node would not learn that the token was revoked, because it cannot renew without a quorum either.
  return [{ ...route, quorum: 'optional' }];
}

/**
 * Keeps renewing a lease that was just renewed, and yields a line after each renewal. The renewals do not wait for the
 * client to read. While it does not, their lines are dropped.
 */
async function* reportRenewals(
  lease: GroupLeaseView | undefined,
  renew: Renew,
  signal: AbortSignal,
): AsyncGenerator<string, void> {
  if (lease?.state !== 'held') return;
  const renewed = new ConditionVariable();
  let isOver = false;
  const renewing = renewWhileHeld(lease, renew, () => renewed.notify(), signal).finally(() => {
    isOver = true;
    renewed.notify();
  });
  // The error is thrown below, unless the client has gone by then.
  renewing.catch(() => undefined);
  do {
    const next = renewed.next();
    yield `${JSON.stringify(lease)}\n`;
    await next;
  } while (!isOver);
  await renewing;
}

/** @throws the reason of the signal, as soon as it aborts */
async function renewWhileHeld(
  lease: GroupLeaseView,
  renew: Renew,
  onRenewed: () => void,
  signal: AbortSignal,
): Promise<void> {
  const intervalMs = Math.min(renewalIntervalMs(lease), LIMITS.groupKeepAliveMs);
  let pauseMs = intervalMs;
  for (;;) {
    await sleep(pauseMs, { signal });
    try {
      if ((await renew()).lease?.state !== 'held') return;
      onRenewed();
      pauseMs = intervalMs;
    } catch (error) {
      if (error instanceof Rejection && error.code === 'leaseExpired') return;
      if (!(error instanceof Fault)) throw error;
      // An outage does not count against the lease, so the renewal is retried without a deadline.
      pauseMs = RETRY_MS;
    }
  }
}
