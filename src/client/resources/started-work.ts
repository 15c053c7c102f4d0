import { LIMITS } from '../../base/limits.ts';

export interface WorkReports<Result> {
  /** The name of the work in warnings, such as `a batch`. */
  readonly name: string;
  /** Returns a description if a result means that work was not done, and null otherwise. */
  readonly failureOf?: (result: Result) => string | null;
  readonly warn: (message: string) => void;
}

/** The work pauses when this many results wait for a reader, which is enough for a whole batch. */
const UNREAD_RESULTS_MAX = LIMITS.batchJobs;

/**
 * Eagerly runs a generator that submits jobs, because a generator by itself does nothing until it is iterated. Its
 * results are buffered until a reader arrives. From then on, the reader sets the pace.
 */
export class StartedWork<Result> {
  /** The generator for the reader. */
  readonly results: AsyncGenerator<Result, void>;
  readonly #next: () => Promise<IteratorResult<Result, void>>;
  readonly #reports: WorkReports<Result>;
  readonly #timer: ReturnType<typeof setTimeout>;
  readonly #stop = new AbortController();
  #steps: Promise<IteratorResult<Result, void>>[] = [];
  #readSteps = 0;
  #hasReader = false;
  #hasWarned = false;
  #isAwaited = false;
  #advancing: Promise<void> | null = null;

  /**
   * @param work creates the generator. It must stop waiting when `stop` aborts, because a generator cannot be ended
   * during a step
   */
  constructor(work: (stop: AbortSignal) => AsyncGenerator<Result, void>, reports: WorkReports<Result>) {
    const generator = work(this.#stop.signal);
    const end = generator.return.bind(generator);
    const fail = generator.throw.bind(generator);
    this.#next = generator.next.bind(generator);
    this.#reports = reports;
    // Start on a timer, so that a caller that iterates at once becomes the reader first and nothing is buffered.
    this.#timer = setTimeout(() => void this.#finish().catch((error: unknown) => this.#warn(String(error))), 0);
    this.results = Object.assign(generator, {
      next: () => this.#read(),
      return: (value: void | PromiseLike<void>) => {
        this.#abandon();
        return end(value);
      },
      throw: (error: unknown) => {
        this.#abandon();
        return fail(error);
      },
    });
  }

  /** Returns `results` in a form that can also be awaited. Awaiting it gives `results` once the work has ended. */
  awaitable(): AsyncGenerator<Result, void> & PromiseLike<AsyncGenerator<Result, void>> {
    const then: PromiseLike<AsyncGenerator<Result, void>>['then'] = (resolve, reject) => {
      this.#isAwaited = true;
      // Remove `then`, because a promise cannot resolve to a thenable.
      Reflect.deleteProperty(this.results, 'then');
      return this.#finish()
        .then(() => this.results)
        .then(resolve, reject);
    };
    // oxlint-disable-next-line unicorn/no-thenable -- An `await` would otherwise return before any job is submitted.
    return Object.assign(this.results, { then });
  }

  /**
   * Resolves when the work has ended or a reader has arrived.
   * @throws whatever the work throws
   */
  #finish(): Promise<void> {
    clearTimeout(this.#timer);
    this.#advancing ??= this.#advance();
    return this.#advancing;
  }

  async #advance(): Promise<void> {
    while (!this.#hasReader) {
      if (this.#steps.length > UNREAD_RESULTS_MAX) return this.#warn(`it pauses after ${UNREAD_RESULTS_MAX} results`);
      const step = this.#next();
      this.#steps.push(step);
      const { done, value } = await step;
      if (done === true) return;
      const failure = this.#reports.failureOf?.(value) ?? null;
      if (failure !== null) this.#warn(failure);
    }
  }

  #read(): Promise<IteratorResult<Result, void>> {
    this.#hasReader = true;
    clearTimeout(this.#timer);
    const step = this.#steps[this.#readSteps];
    if (step === undefined) return this.#next();
    this.#readSteps += 1;
    if (this.#readSteps === this.#steps.length) this.#steps = [];
    return step;
  }

  #abandon(): void {
    this.#hasReader = true;
    clearTimeout(this.#timer);
    this.#steps = [];
    if (this.#advancing !== null) this.#stop.abort();
  }

  /**
   * Warns once about a problem, unless a reader arrives. An error becomes a warning and not an unhandled rejection,
   * because a reader may still arrive and handle it.
   */
  #warn(problem: string): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const warnUnlessRead = (): void => {
      if (!this.#hasReader) this.#reports.warn(`nothing reads the results of ${this.#reports.name}: ${problem}`);
    };
    // A caller that awaits the work can read only after the work has ended, so delay the warning until then.
    const readable = this.#isAwaited ? this.#finish() : Promise.resolve();
    // An error of the work is ignored here, because it reaches the caller that awaits the work.
    void readable.catch(() => undefined).then(() => setTimeout(warnUnlessRead, 0));
  }
}
