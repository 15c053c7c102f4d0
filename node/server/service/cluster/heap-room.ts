import { getHeapStatistics } from 'node:v8';
import { Fault } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { withRemedies } from '../../../../src/base/limit-guide.ts';
import type { ProjectAmount, Shares } from '../../../../src/base/shares.ts';
import { DEFAULT_NAME } from '../../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import type { LimitFill } from '../../../../src/state/index.ts';

/**
 * The used share of the heap from which submissions are refused. V8 collects garbage at the latest when the used memory
 * is halfway between the live size and the heap limit. So above this share at least 70 % of the limit is live, and the
 * node needs the rest to keep working.
 */
const FULL = 0.85;
const LIVE_WHEN_FULL = 2 * FULL - 1;
/** Between `FULL` and this share of the heap, projects that own few of the unfinished jobs may still submit. */
const FULL_FOR_ALL = 0.9;
/**
 * The fraction of the unfinished jobs that is passed to `Shares.hasRoom` as the limit. With this value, a project may
 * submit while it owns less than a quarter of the jobs.
 */
const CROWDED = 0.85;
/**
 * The size of V8's young generation on 64-bit systems. The heap limit includes it, but the process dies as soon as the
 * old generation fills the rest.
 */
const YOUNG_BYTES = 96 * 2 ** 20;
const RECENT_MS = 20;

export interface HeapUse {
  readonly node: NodeId;
  /** The used part of the heap that the process may use, from 0 to 1. */
  readonly share: number;
}

/** Returns the used fraction of this process's heap, including garbage. */
export function heapShare(): number {
  const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics();
  return used / Math.max(1, limit - YOUNG_BYTES);
}

/** Returns the used bytes of the heap, including garbage, and the live bytes from which submissions may be refused. */
export function heapFill(): LimitFill {
  const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics();
  return { used, max: Math.floor(Math.max(1, limit - YOUNG_BYTES) * LIVE_WHEN_FULL) };
}

/** Returns a `heapShare` for frequent callers, which repeats its last value for a moment. */
export function recentHeapShare(): () => number {
  let share = 0;
  let measuredAt = -Infinity;
  return () => {
    const now = performance.now();
    if (now - measuredAt < RECENT_MS) return share;
    measuredAt = now;
    return (share = heapShare());
  };
}

/**
 * Refuses submissions while any replica has no room for more. Every replica keeps all unfinished jobs in memory, and a
 * process that runs out of memory dies, and dies again at each start.
 */
export class HeapRoom {
  readonly #heaps: () => Iterable<HeapUse>;
  readonly #liveJobs: () => Shares;

  /** @param heaps the use of this node, and of others as far as it is known */
  constructor(heaps: () => Iterable<HeapUse>, liveJobs: () => Shares) {
    this.#heaps = heaps;
    this.#liveJobs = liveJobs;
  }

  /**
   * Checks that every heap has room for new jobs.
   * @param specs the specs of the new jobs, if they are known
   * @throws Fault `overloaded`
   */
  expectRoom(specs?: readonly Pick<JobSpec, 'project'>[]): void {
    for (const { node, share } of this.#heaps()) {
      if (share < FULL || (share < FULL_FOR_ALL && specs !== undefined && this.#areFew(specs))) continue;
      const full = `${describeUse({ node, share })}: it accepts jobs again when others have ended`;
      throw new Fault('overloaded', withRemedies(full, 'heap'));
    }
  }

  /**
   * Checks that every heap has room for more history, because the limits on history alone do not protect a small heap.
   * Nothing is refused while there are at least as many unfinished jobs as history records, because those jobs must
   * store their results to end.
   * @param records how many groups, test runs, builds and names the state has
   * @throws Fault `overloaded`
   */
  expectRoomForHistory(records: number): void {
    if (records <= this.#liveJobs().total) return;
    for (const { node, share } of this.#heaps()) {
      if (share < FULL_FOR_ALL) continue;
      throw new Fault(
        'overloaded',
        `${describeUse({ node, share })}: it stores no further groups, pipelines, test runs, builds or names; delete names or images, or give the members more memory`,
      );
    }
  }

  #areFew(specs: readonly Pick<JobSpec, 'project'>[]): boolean {
    const jobs = this.#liveJobs();
    const wanted = specs.map(({ project = DEFAULT_NAME }): ProjectAmount => [project, 1]);
    return jobs.hasRoom(Math.ceil(jobs.total * CROWDED), wanted);
  }
}

function describeUse({ node, share }: HeapUse): string {
  return `the node ${node} uses ${Math.round(share * 100)} % of its memory limit`;
}
