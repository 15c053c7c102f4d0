import type { GroupView } from '../../api/views/views.ts';
import { sleepOrAbort } from '../../async/sleep.ts';
import { backoffMs } from '../../base/backoff.ts';
import { renewalIntervalMs } from '../../jobs/group.ts';
import type { BodyOf, Calls } from '../http/calls.ts';
import { ApiError } from '../http/client-error.ts';
import { watchForStall } from '../http/stall-watch.ts';

type GroupRequest = BodyOf<'POST /v1/groups'>;

/**
 * The lease of a group if the program does not choose one. The lease is long, because nothing renews it while the
 * program's machine is suspended.
 */
const DEFAULT_LEASE = '5m';
const RETRY_MS = 1000;
/** The pause before a `keep-alive` request is opened again. The ordinary renewals keep the lease meanwhile. */
const RECONNECT_PAUSE = { minMs: 2000, maxMs: 30_000 } as const;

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
  const intervalMs = renewalIntervalMs(lease);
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

/** Implements `GroupsClient.keepAlive`. */
export async function keepAlive(calls: Calls, group: GroupView, stop: AbortSignal): Promise<void> {
  const done = new AbortController();
  // A browser opens only six connections to a host, so one more for each group could keep other requests waiting.
  const isBrowser = 'navigator' in globalThis && !('process' in globalThis);
  if (group.lease !== undefined && !isBrowser) void holdConnection(calls, group.id, done.signal);
  try {
    await keepLease(calls, group, stop);
  } finally {
    done.abort();
  }
}

/**
 * Keeps a `keep-alive` request open until the signal aborts or a node refuses it. It never rejects. The program may
 * limit its connections, so this one is closed for a while when no other is free.
 */
async function holdConnection(calls: Calls, id: string, signal: AbortSignal): Promise<void> {
  let shortages = 0;
  while (!signal.aborted) {
    const closed = new AbortController();
    const open = AbortSignal.any([signal, closed.signal]);
    void untilNoneIsFree(calls, id, open).then(() => closed.abort());
    try {
      const request = { params: { id }, repeat: 'always', signal: open } as const;
      // The lines are read only to notice the end of the connection.
      for await (const _ of await calls.bytes('POST /v1/groups/:id/keep-alive', request));
    } catch (error) {
      // Either the node is too old to know the route, or the ordinary renewals report the same refusal.
      if (isRefusal(error)) return closed.abort();
    }
    const wasShort = closed.signal.aborted;
    closed.abort();
    await sleepOrAbort(backoffMs(shortages, RECONNECT_PAUSE), { signal });
    shortages = wasShort ? shortages + 1 : 0;
  }
}

/**
 * Resolves when the program seems to have no free connection, or the signal aborts. A stalled request may only be slow,
 * so a renewal is sent after it, and must stall too.
 */
async function untilNoneIsFree(calls: Calls, id: string, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await untilAnyAborts([signal, calls.transport.nextStall]);
    const ended = new AbortController();
    const stalled = AbortSignal.any([signal, ended.signal]);
    const request = { params: { id }, repeat: 'always', signal: stalled } as const;
    const endWatch = watchForStall(0, () => ended.abort());
    // The ordinary renewals report the errors.
    await calls.call('POST /v1/groups/:id/renew', request).catch(() => undefined);
    endWatch();
    if (stalled.aborted) return;
  }
}

/** None of the signals may have aborted yet. */
function untilAnyAborts(signals: readonly AbortSignal[]): Promise<void> {
  return new Promise((resolve) => {
    const wake = (): void => {
      for (const signal of signals) signal.removeEventListener('abort', wake);
      resolve();
    };
    for (const signal of signals) signal.addEventListener('abort', wake);
  });
}

/**
 * Returns whether a node has refused the renewal for good. The code `badAnswer` comes from a proxy, not from a node.
 */
function isRefusal(error: unknown): boolean {
  return error instanceof ApiError && error.status < 500 && !error.retryable && error.code !== 'badAnswer';
}
