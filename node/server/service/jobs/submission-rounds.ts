import { ConditionVariable } from '../../../../src/async/wait.ts';

/**
 * While fewer submissions than this are in flight, a new one starts at once. With more in flight, batching saves more
 * than the wait costs.
 */
export const UNBATCHED_SUBMISSIONS = 4;
/** The maximum time that batching delays a submission. It matters when commits are slow, as between distant members. */
export const ROUND_WAIT_MS = 25;

/**
 * Lets concurrent submissions begin together, so that they share an entry of the log, its messages and its syncs, which
 * cost much more than a job. A submission waits only while several others are in flight. Submissions begin in
 * the order of the calls. Without this, 128 clients submit 32 % fewer jobs per second.
 */
export class SubmissionRounds {
  /** The number of submissions that have begun and have no result yet. */
  #inFlight = 0;
  #waiting = 0;
  readonly #begun = new ConditionVariable();
  #timer: NodeJS.Timeout | undefined;

  /**
   * Calls `submit` when the next round begins.
   * @param jobs how many jobs are submitted; a batch does not wait, and ends the wait of the submissions before it
   */
  async run<Result>(jobs: number, submit: () => Promise<Result>): Promise<Result> {
    const begun = this.#begun.next();
    this.#waiting += 1;
    if (jobs > 1 || this.#inFlight < UNBATCHED_SUBMISSIONS) this.#begin();
    else this.#timer ??= setTimeout(() => this.#begin(), ROUND_WAIT_MS);
    await begun;
    try {
      return await submit();
    } finally {
      this.#inFlight -= 1;
      if (this.#inFlight < UNBATCHED_SUBMISSIONS) this.#begin();
    }
  }

  #begin(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#inFlight += this.#waiting;
    this.#waiting = 0;
    this.#begun.notify();
  }
}
