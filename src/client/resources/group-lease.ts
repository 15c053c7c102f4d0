import type { GroupView } from '../../api/views/views.ts';
import { sleepOrAbort } from '../../async/sleep.ts';
import type { BodyOf, Calls } from '../http/calls.ts';
import { ApiError } from '../http/client-error.ts';

type GroupRequest = BodyOf<'POST /v1/groups'>;

/**
 * The lease of a group if the program does not choose one. The lease is long, because a program cannot renew it while
 * the program is suspended or blocks its thread.
 */
const DEFAULT_LEASE = '5m';
/** If one renewal hangs at a node, this frequency leaves time for two more tries before the lease expires. */
const RENEWALS_PER_LEASE = 4;
const RETRY_MS = 1000;

/** Creates a group with the default lease, or without a lease in a cluster that is too old for one. */
export async function createWithDefaultLease(
  create: (request: GroupRequest) => Promise<GroupView>,
  request: GroupRequest,
): Promise<GroupView> {
  try {
    return await create({ ...request, lease: DEFAULT_LEASE });
  } catch (error) {
    if (!(error instanceof ApiError) || !['unknownField', 'needsUpgrade'].includes(error.code)) throw error;
    return await create(request);
  }
}

/** Implements `GroupsClient.keepLease`. */
export async function keepLease(calls: Calls, { id, lease }: GroupView, stop: AbortSignal): Promise<void> {
  if (lease === undefined) return;
  const intervalMs = Math.ceil(lease.durationMs / RENEWALS_PER_LEASE);
  // The first renewal is immediate, because the group may be from an earlier start of the program.
  while (!stop.aborted) {
    const { url } = calls.transport.address;
    const timeout = AbortSignal.timeout(intervalMs);
    try {
      const request = { params: { id }, repeat: 'always', signal: AbortSignal.any([stop, timeout]) } as const;
      const renewed = await calls.call('POST /v1/groups/:id/renew', request);
      if (renewed.lease?.state !== 'held') return;
      await sleepOrAbort(intervalMs, { signal: stop });
    } catch (error) {
      if (isRefusal(error)) throw error;
      // The renewal is retried without a deadline. Only the cluster knows whether the lease is over, because outages
      // of the cluster do not count against the lease.
      if (timeout.aborted) calls.transport.leave(url);
      await sleepOrAbort(RETRY_MS, { signal: stop });
    }
  }
}

/**
 * Returns whether a node has refused the renewal for good. The code `badAnswer` comes from a proxy, not from a node.
 */
function isRefusal(error: unknown): boolean {
  return error instanceof ApiError && error.status < 500 && !error.retryable && error.code !== 'badAnswer';
}
