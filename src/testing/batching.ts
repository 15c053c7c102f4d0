import { type DurationEstimate, durationOf, SLOW_STARTUP_MS } from './estimates.ts';
import type { Sample, Test } from './test.ts';

/** A unit that may go into the next batch. It is represented by its first test. */
export interface Candidate {
  readonly test: Test;
  readonly samples: readonly Sample[];
  /** The expected duration, from the unit's history or else from the tests that have run. */
  readonly expectedMs: number;
}

/** What is known about a pool when one of its workers requests a batch. */
export interface Outlook {
  /** The number of workers that are running or about to start. */
  readonly workers: number;
  /** The expected time of all queued tests. */
  readonly queuedMs: number;
  /** For each running batch, the expected time until its end. */
  readonly runningMs: readonly number[];
  /** The time that the framework needs for each batch besides its tests. */
  readonly startupMs: number;
  /** Whether idle workers can take over the rest of a batch, so that one that turns out too long costs little. */
  readonly canTakeOver?: boolean;
  /** Whether the framework is already running on this worker, as it soon will be on the others that have no batch. */
  readonly hasStarted?: boolean;
}

/**
 * Chooses the next batch.
 * @param queue the queued units in their order, each once; it is never empty
 * @returns at least one of these units
 */
export type Batching = <Item extends Candidate>(queue: readonly Item[], outlook: Outlook) => readonly Item[];

/**
 * A worker gets this fraction of its share of the remaining work: `known` if all durations are known, and `unknown` if
 * none is.
 */
const FRACTION = { known: 0.8, unknown: 0.5 };
/** Scales the length of a batch whose durations are unknown. The value was found with the simulator. */
const BLIND_FACTOR = 2;
/** A worker's share that is no longer than this many start-up times is not divided further. */
const MIN_STARTUPS = 3;
/**
 * Replaces `MIN_STARTUPS` if each start also starts servers or logs in, which takes processors from other workers too.
 */
const MIN_COSTLY_STARTUPS = 8;
/**
 * The limit on the length of a batch is the longer of this time and this many start-up times. It is needed because
 * failures are retried, and work is lost with a machine, a whole batch at a time.
 */
const LONGEST = { ms: 30_000, startups: 50 };
/** The limit for a batch that is a worker's whole share. Frameworks that allow such batches load much at each start. */
const LONGEST_SHARE_MS = 120_000;
/**
 * The limit for a worker's first share. It is high, because all workers would restart the framework at the same time.
 */
const LONGEST_FIRST_SHARE_MS = 300_000;
/** Replaces `LONGEST` in a run that stops after failures. */
const LONGEST_SHORT = { ms: 5000, startups: 10 };

/**
 * Makes batches that shrink towards the end, so that all workers finish together and the framework starts only a few
 * times.
 */
export function adaptive(): Batching {
  return (queue, outlook) => {
    const { startupMs } = outlook;
    const longestMs = Math.max(LONGEST.ms, LONGEST.startups * startupMs);
    if (outlook.hasStarted && outlook.canTakeOver)
      return fill(queue, Math.min(firstShareOf(queue, outlook), Math.max(longestMs, LONGEST_FIRST_SHARE_MS)));
    const known = queue.filter(({ samples }) => samples.length > 0).length / queue.length;
    // After a slow start, a further worker pays off only if it spends more time on tests than on starting.
    const shareMs = Math.max(shareOf(outlook), startupMs > SLOW_STARTUP_MS ? startupMs : 0);
    // A batch of unknown durations may turn out far too long. The square root balances that risk against the cost of
    // more starts.
    const blindMs = Math.min(shareMs * FRACTION.unknown, BLIND_FACTOR * Math.sqrt(shareMs * startupMs));
    const partMs = known * shareMs * FRACTION.known + (1 - known) * blindMs;
    if (shareMs <= MIN_STARTUPS * startupMs) return fill(queue, shareMs + startupMs / 4);
    if (!outlook.canTakeOver) return fill(queue, Math.min(partMs, longestMs));
    return fill(queue, Math.min(shareMs + startupMs / 4, Math.max(longestMs, LONGEST_SHARE_MS)));
  };
}

/** Makes short batches for a run that stops after failures, because a failure counts only when its batch has ended. */
export function shortBatches(): Batching {
  const choose = adaptive();
  return (queue, outlook) =>
    fill(choose(queue, outlook), Math.max(LONGEST_SHORT.ms, LONGEST_SHORT.startups * outlook.startupMs));
}

/** Makes few batches, for a framework whose start is costly and whose batches cannot be taken over. */
export function fewBatches(): Batching {
  const choose = adaptive();
  return (queue, outlook) => {
    const { startupMs } = outlook;
    const shareMs = shareOf(outlook);
    return shareMs <= MIN_COSTLY_STARTUPS * startupMs ? fill(queue, shareMs + startupMs / 4) : choose(queue, outlook);
  };
}

/**
 * Returns the length of a worker's first batch. The first processes divide the whole queue among themselves, because a
 * remainder would need a further start.
 */
function firstShareOf(queue: readonly Candidate[], { workers, queuedMs, runningMs }: Outlook): number {
  const roundingMs = queue.reduce((least, { expectedMs }) => Math.min(least, expectedMs), Infinity) / 2;
  return queuedMs / Math.max(workers - runningMs.length, 1) + roundingMs;
}

/** Returns how long the requesting worker has to work if the queue is divided so that all workers end together. */
function shareOf({ workers, queuedMs, runningMs }: Outlook): number {
  let sharing = Math.max(workers - runningMs.length, 1);
  let totalMs = queuedMs;
  for (const ms of runningMs.toSorted((a, b) => a - b)) {
    if (ms >= totalMs / sharing) break;
    sharing += 1;
    totalMs += ms;
  }
  return totalMs / sharing;
}

/** Fills a batch up to a time limit: with the first test, then others of its group, then those of the next groups. */
function fill<Item extends Candidate>(queue: readonly Item[], limitMs: number): readonly Item[] {
  const batch: Item[] = [];
  let leftMs = limitMs;
  for (const group of Map.groupBy(queue, ({ test }) => test.group).values()) {
    const groupMs = group.reduce((sum, { expectedMs }) => sum + expectedMs, 0);
    // Loading a group is not worth it for a small remainder.
    if (batch.length > 0 && groupMs > leftMs && leftMs < limitMs / 5) continue;
    for (const item of group) {
      if (batch.length > 0 && item.expectedMs > leftMs) continue;
      batch.push(item);
      leftMs -= item.expectedMs;
    }
  }
  return batch;
}

/** Runs each unit in a batch of its own. */
export function isolate(): Batching {
  return (queue) => queue.slice(0, 1);
}

/** Runs all tests of one suite, such as a class, in one batch. */
export function bySuite(): Batching {
  return (queue) => queue.filter(({ test }) => test.suite === queue[0]?.test.suite);
}

export interface FixedSizeOptions extends DurationEstimate {
  /** The maximum number of units in a batch. */
  readonly size: number;
  /** A batch ends with the test that makes it longer than this. */
  readonly durationMs?: number;
  /** This many tests at the end run alone. */
  readonly lastMile?: number;
}

/** Makes batches of a fixed size, which `durationMs` and `lastMile` can shorten. */
export function fixedSize({ size, durationMs = Infinity, lastMile = 0, ...estimate }: FixedSizeOptions): Batching {
  return (queue) => {
    const batch = queue.slice(0, Math.max(Math.min(size, queue.length - lastMile), 1));
    let totalMs = 0;
    const last = batch.findIndex(({ samples, expectedMs }) => {
      totalMs += durationOf(samples, estimate) ?? expectedMs;
      return totalMs > durationMs;
    });
    return last === -1 ? batch : batch.slice(0, last + 1);
  };
}
