/** Fewer failures than this say nothing about a worker. */
const MIN_FAILURES = 3;
/** A worker is suspect if its share of failures is more than this many times that of the best one. */
const SUSPECT_RATIO = 2;
/** A worker that fails a larger share of its runs is worse for a retry than one in which the test has failed. */
const MOST_RUNS = 1 / 2;

interface Tally {
  runs: number;
  failures: number;
}

/**
 * Finds the workers that may be broken, as when their database is down. Workers are compared with each other, because
 * failing and flaky tests fail in sound workers too.
 */
export class SuspectWorkers {
  readonly #tallies = new Map<string, Tally>();
  #joined: readonly string[] = [];
  #awaitsWorker = false;

  /** Sets the workers to compare with. One that is about to join counts as one without failures. */
  setPool(joined: readonly string[], awaitsWorker: boolean): void {
    this.#joined = joined;
    this.#awaitsWorker = awaitsWorker;
  }

  recordRun(workerId: string, hasFailed: boolean): void {
    const tally = this.#tallies.getOrInsert(workerId, { runs: 0, failures: 0 });
    tally.runs += 1;
    if (hasFailed) tally.failures += 1;
  }

  find(): ReadonlySet<string> {
    const lowest = this.#awaitsWorker ? 0 : Math.min(...this.#joined.map((id) => this.#failedShare(id)));
    const suspects = this.#tallies.keys().filter((id) => this.#failedShare(id) > SUSPECT_RATIO * lowest);
    return new Set(suspects);
  }

  failsMostly(workerId: string): boolean {
    return this.#failedShare(workerId) > MOST_RUNS;
  }

  #failedShare(workerId: string): number {
    const tally = this.#tallies.get(workerId);
    return tally === undefined || tally.failures < MIN_FAILURES ? 0 : tally.failures / tally.runs;
  }
}
