/**
 * Limits how many jobs all batches of a node submit at the same time, so that other requests wait for no more than
 * these. Chunks start in the order in which they came.
 */
export class JobWindow {
  readonly #maxJobs: number;
  readonly #waiting: { readonly jobs: number; readonly start: () => void }[] = [];
  #inFlight = 0;

  /** @param maxJobs a chunk with more jobs is submitted alone */
  constructor(maxJobs: number) {
    this.#maxJobs = maxJobs;
  }

  async run<Result>(jobs: number, submit: () => Promise<Result>): Promise<Result> {
    if (this.#waiting.length === 0 && this.#hasRoom(jobs)) this.#inFlight += jobs;
    else await new Promise<void>((start) => this.#waiting.push({ jobs, start }));
    try {
      return await submit();
    } finally {
      this.#inFlight -= jobs;
      this.#startNext();
    }
  }

  #startNext(): void {
    for (let next = this.#waiting[0]; next !== undefined && this.#hasRoom(next.jobs); next = this.#waiting[0]) {
      this.#waiting.shift();
      this.#inFlight += next.jobs;
      next.start();
    }
  }

  #hasRoom(jobs: number): boolean {
    return this.#inFlight === 0 || this.#inFlight + jobs <= this.#maxJobs;
  }
}
