import { type AwaitedJobs, CHECK_EVERY_MS, type WaitNotice, WaitNotices } from '../../src/api/wording/wait-notices.ts';
import type { QuorateClient } from '../../src/client/client.ts';

/** How many jobs of a group are listed for each state. */
const LISTED_JOBS = 16;

/** Returns the jobs that a command is currently waiting for. `watchWaits` calls it for each check. */
export type FindAwaited = (signal: AbortSignal) => AwaitedJobs | Promise<AwaitedJobs>;

interface WatchOptions {
  /** How long a delay must last before it is reported. By default, it is reported when a second check sees it. */
  readonly patienceMs?: number;
  readonly onNotice: (notice: WaitNotice) => void;
}

/** Reports why jobs do not start, until the result is disposed. */
export function watchWaits(
  { jobs }: QuorateClient,
  find: FindAwaited,
  { patienceMs = 1, onNotice }: WatchOptions,
): Disposable {
  const stop = new AbortController();
  const { signal } = stop;
  // Errors are ignored, because the caller's own wait reports them.
  const notices = new WaitNotices((id) => jobs.explain(id, { signal }).catch(() => null), { patienceMs });
  let checking: Promise<void> | null = null;
  const check = async (): Promise<void> => {
    for (const notice of await notices.check(await find(signal), performance.now())) {
      if (!signal.aborted) onNotice(notice);
    }
  };
  const timer = setInterval(() => {
    // A failed check is ignored, because the caller's own wait reports errors, and the next interval tries again.
    checking ??= check()
      .catch(() => undefined)
      .finally(() => (checking = null));
  }, CHECK_EVERY_MS);
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      stop.abort();
    },
  };
}

/** Returns a `FindAwaited` for the given jobs. The iterable is read again for each check, so it may change. */
export function awaitedJobs(ids: Iterable<string>): FindAwaited {
  return () => ({ jobs: Array.from(ids, (id) => ({ id })) });
}

/** Returns a `FindAwaited` that lists some of the jobs of a group that have not started. */
export function awaitedGroup({ groups, jobs }: QuorateClient, group: string): FindAwaited {
  return async (signal) => {
    const { counts } = await groups.get(group, { signal });
    const states = counts.running > 0 ? (['queued'] as const) : (['queued', 'assigned', 'waiting'] as const);
    const pages = await Promise.all(
      states
        .filter((state) => counts[state] > 0)
        .map((state) => jobs.list({ group, state, limit: LISTED_JOBS }, { signal })),
    );
    return { jobs: pages.flatMap(({ items }) => items.map(({ id }) => ({ id }))), running: counts.running };
  };
}
