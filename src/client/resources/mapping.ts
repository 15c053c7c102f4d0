import type { JobView } from '../../api/views/views.ts';
import { ConditionVariable } from '../../async/wait.ts';
import type { FinalState } from '../../jobs/job.ts';

/** How a job ended. `JobsClient.get` returns everything else about it. */
export interface EndedJob extends Pick<JobView, 'id' | 'exitCode' | 'signal' | 'reason'> {
  readonly state: FinalState;
  /** The number of attempts that the job had. */
  readonly attempt: number;
  /** The runner of the last attempt, or null if there was no attempt. */
  readonly runner: string | null;
}

/** An item with the result of its job. */
export interface MappedJob<Item> {
  readonly item: Item;
  /** The position of the item, from 0. */
  readonly index: number;
  readonly job: EndedJob;
}

export interface MappingOptions {
  /** The maximum number of items that have been read but whose results have not been consumed. Default: 1000. */
  readonly ahead: number;
  /**
   * The order of the results. `finished`, the default, yields each as soon as it is known. `items` keeps the items'
   * order.
   */
  readonly order: 'finished' | 'items';
}

/** An item with its position, and the spec of its job as a line of a batch, still without the group. */
export interface MapLine<Item> {
  readonly item: Item;
  readonly index: number;
  readonly line: string;
  /** The item's job in an earlier group, which the expiry of the lease has cancelled. */
  readonly cancelled?: EndedJob;
}

/**
 * The state of one call of `GroupsClient.map`. It is shared by the tasks that read items, submit jobs, follow the jobs
 * until they end, and consume results.
 */
export class Mapping<Item> {
  readonly #options: MappingOptions;
  #unsent: MapLine<Item>[] = [];
  readonly #running = new Map<string, MapLine<Item>>();
  /** Jobs whose end was received before the answer to their submission. */
  readonly #endedEarly = new Map<string, EndedJob>();
  /** The results that were not consumed yet, by the index of their item. */
  readonly #results = new Map<number, MappedJob<Item>>();
  #pending = 0;
  #yielded = 0;
  #state: 'reading' | 'submitting' | 'submitted' | 'stopped' = 'reading';
  #failure: { readonly error: unknown } | null = null;
  #finalFailure: { readonly error: unknown } | null = null;
  readonly #changed = new ConditionVariable();

  constructor(options: MappingOptions) {
    this.#options = options;
  }

  get isClosed(): boolean {
    return this.#state !== 'reading';
  }

  /** Whether no line will be submitted any more. */
  get isSubmitted(): boolean {
    return this.#state === 'submitted' || this.#state === 'stopped';
  }

  /** The lines whose jobs are not known to have ended, by the ids of these jobs. */
  get running(): ReadonlyMap<string, MapLine<Item>> {
    return this.#running;
  }

  /** Queues a line for submission, and resolves once another item may be read. */
  async add(line: MapLine<Item>): Promise<void> {
    this.#unsent.push(line);
    this.#pending += 1;
    this.#changed.notify();
    while (this.#pending >= this.#options.ahead && !this.isClosed) await this.#changed.next();
  }

  endItems(): void {
    if (this.#state === 'reading') this.#state = 'submitting';
    this.#changed.notify();
  }

  /**
   * Waits for lines that are ready to be submitted, and removes up to `most` of them. Returns none if there will be no
   * more, or as soon as the signal aborts.
   */
  async takeLines(most: number, signal: AbortSignal): Promise<readonly MapLine<Item>[]> {
    const wake = (): void => this.#changed.notify();
    signal.addEventListener('abort', wake);
    while (this.#unsent.length === 0 && this.#state === 'reading' && !signal.aborted) await this.#changed.next();
    signal.removeEventListener('abort', wake);
    return signal.aborted || this.#state === 'stopped' ? [] : this.#unsent.splice(0, most);
  }

  /** Queues lines for submission to the next group, in the order of their items. The jobs of the old group are forgotten. */
  requeue(lines: readonly MapLine<Item>[]): void {
    this.#running.clear();
    this.#endedEarly.clear();
    this.#unsent = [...lines, ...this.#unsent].toSorted((a, b) => a.index - b.index);
    if (this.#state === 'submitted' && lines.length > 0) this.#state = 'submitting';
  }

  /** Records that a line will not be submitted. If its item had a job in an earlier group, that job is its result. */
  skip({ item, index, cancelled }: MapLine<Item>): void {
    if (cancelled !== undefined) this.#results.set(index, { item, index, job: cancelled });
    this.#changed.notify();
  }

  submitted(id: string, line: MapLine<Item>): void {
    this.#running.set(id, line);
    const job = this.#endedEarly.get(id);
    this.#endedEarly.delete(id);
    if (job !== undefined) this.ended(job);
  }

  /** Ends the submissions, and skips the lines that are still queued. */
  endSubmissions(): void {
    for (const line of this.#unsent.splice(0)) this.skip(line);
    if (this.#state !== 'stopped') this.#state = 'submitted';
    this.#changed.notify();
  }

  /**
   * Records the end of a job. A job that was already reported, or that another client put into the group, is ignored.
   */
  ended(job: EndedJob): void {
    const line = this.#running.get(job.id);
    if (line === undefined) {
      if (this.#state !== 'submitted') this.#endedEarly.set(job.id, job);
      return;
    }
    this.#running.delete(job.id);
    this.#results.set(line.index, { item: line.item, index: line.index, job });
    this.#changed.notify();
  }

  fail(error: unknown): void {
    this.#failure ??= { error };
    this.#changed.notify();
  }

  /** Ends the map with an error once all its results have been consumed. */
  failAfterResults(error: unknown): void {
    this.#finalFailure ??= { error };
  }

  stop(): void {
    this.#state = 'stopped';
    this.#changed.notify();
  }

  /**
   * Yields the results until all jobs have ended.
   * @throws the first error that was passed to `fail`, or else to `failAfterResults`
   */
  async *results(): AsyncGenerator<MappedJob<Item>, void> {
    for (;;) {
      if (this.#failure !== null) throw this.#failure.error;
      const result = this.#takeResult();
      if (result !== undefined) {
        yield result;
        continue;
      }
      if (this.#state === 'submitted' && this.#running.size === 0) break;
      await this.#changed.next();
    }
    if (this.#finalFailure !== null) throw this.#finalFailure.error;
  }

  #takeResult(): MappedJob<Item> | undefined {
    const [first] = this.#results.values();
    const result = this.#options.order === 'items' ? this.#results.get(this.#yielded) : first;
    if (result === undefined) return undefined;
    this.#results.delete(result.index);
    this.#yielded += 1;
    this.#pending -= 1;
    this.#changed.notify();
    return result;
  }
}
