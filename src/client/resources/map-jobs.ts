import type { JobSpec } from '../../api/fields/job-spec.ts';
import type { BatchLine, GroupView } from '../../api/views/views.ts';
import { FINAL_STATES, type FinalState } from '../../jobs/job.ts';
import type { BodyOf, CallOptions } from '../http/calls.ts';
import { ApiError, isClientError } from '../http/client-error.ts';
import { randomKey } from '../http/portable.ts';
import { sleepBeforeRetry } from '../http/transport.ts';
import { refuseUnknownOptions } from '../http/unknown-options.ts';
import type { EventsClient } from './events-client.ts';
import {
  endedJobsOf,
  type MapGroup,
  type MapGroupDependencies,
  openLeasedMapGroup,
  openMapGroup,
} from './map-group.ts';
import { type MapLine, type MappedJob, Mapping, type MappingOptions } from './mapping.ts';
import { NO_JOB } from './submit-batch.ts';

export interface MapOptions extends Omit<BodyOf<'POST /v1/groups'>, 'lease'>, Partial<MappingOptions> {
  /**
   * The jobs are cancelled when the program has been dead or blocked for this long, such as `30s`. With null, they
   * never are. Default: `5m` if the cluster supports leases, but null if there is an `idempotencyKey`.
   */
  readonly lease?: string | null | undefined;
  /**
   * Identifies the whole run. A program that starts again within a day with the same key, items and specs continues
   * where it was. Only the items whose jobs were cancelled with the loop run again.
   */
  readonly idempotencyKey?: string;
  /** Cancels all jobs that are not final when it aborts. */
  readonly signal?: AbortSignal;
}

export interface MapDependencies extends MapGroupDependencies {
  readonly groups: MapGroupDependencies['groups'] & {
    close(id: string, options: CallOptions): Promise<unknown>;
    cancel(id: string): Promise<unknown>;
    renew(id: string, options: CallOptions): Promise<unknown>;
    keepLease(group: GroupView, options: CallOptions): Promise<void>;
  };
  readonly events: EventsClient;
  /** How long a submission is retried after temporary errors. */
  readonly retryForMs: number;
}

/** The maximum number of jobs in one request. */
const CHUNK_JOBS = 500;
/** The maximum number of lines under one idempotency key of a batch. It equals `LIMITS.batchJobs`. */
const KEY_LINES = 1_000_000;
const DEFAULT_AHEAD = 1000;

type Items<Item> = Iterable<Item> | AsyncIterable<Item>;
type ToSpec<Item> = (item: Item, index: number) => JobSpec | Promise<JobSpec>;

const OPTION_NAMES: Readonly<Record<keyof MapOptions, true>> = {
  name: true,
  project: true,
  labels: true,
  maxRunning: true,
  failFast: true,
  lease: true,
  ahead: true,
  order: true,
  idempotencyKey: true,
  signal: true,
};

/**
 * Returns the options without those that are meant for other methods.
 * @throws TypeError for an unknown option
 */
export function ownMapOptions(options: MapOptions): MapOptions {
  const entries = Object.entries(options);
  const own = Object.fromEntries(entries.filter(([name]) => Object.hasOwn(OPTION_NAMES, name)));
  refuseUnknownOptions(options, own);
  return own;
}

/** Implements `GroupsClient.map`. */
export async function* mapJobs<Item>(
  dependencies: MapDependencies,
  items: Items<Item>,
  toSpec: ToSpec<Item>,
  { idempotencyKey, lease, signal, ahead = DEFAULT_AHEAD, order = 'finished', ...request }: MapOptions,
): AsyncGenerator<MappedJob<Item>, void> {
  const { groups } = dependencies;
  const open = idempotencyKey === undefined && lease === undefined ? openLeasedMapGroup : openMapGroup;
  const body = typeof lease === 'string' ? { ...request, lease } : request;
  const opened = await open(dependencies, body, idempotencyKey ?? randomKey(), { ...(signal && { signal }) });
  const { group } = opened;
  const stop = new AbortController();
  const mapping = new Mapping<Item>({ ahead: Math.max(1, ahead), order });
  const run = new MapRun(dependencies, mapping, {
    ...opened,
    signal: signal === undefined ? stop.signal : AbortSignal.any([signal, stop.signal]),
  });
  let done = false;
  try {
    const renewing = groups.keepLease(group, { signal: stop.signal });
    for (const work of [run.read(items, toSpec), run.submit(), run.follow(), renewing])
      work.catch((error) => mapping.fail(error));
    let hasCancelledJobs = false;
    for await (const result of mapping.results()) {
      hasCancelledJobs ||= result.job.state === 'cancelled';
      yield result;
    }
    done = true;
    // If this program was suspended, the lease may have expired and cancelled the jobs before any renewal noticed.
    // Renew once more, so that the caller gets the error `leaseExpired`.
    if (hasCancelledJobs && group.lease !== undefined) await groups.renew(group.id, { ...(signal && { signal }) });
  } finally {
    mapping.stop();
    stop.abort();
    // A caller that leaves early needs no further results. A failure to cancel is ignored, so that it does not replace
    // the error that ended the loop.
    if (!done) await groups.cancel(group.id).catch(() => undefined);
  }
}

interface MapRunOptions extends MapGroup {
  readonly signal: AbortSignal;
}

/** Reads items, submits jobs and follows their ends, all at the same time. */
class MapRun<Item> {
  readonly #dependencies: MapDependencies;
  readonly #mapping: Mapping<Item>;
  readonly #options: MapRunOptions;

  constructor(dependencies: MapDependencies, mapping: Mapping<Item>, options: MapRunOptions) {
    this.#dependencies = dependencies;
    this.#mapping = mapping;
    this.#options = options;
  }

  async read(items: Items<Item>, toSpec: ToSpec<Item>): Promise<void> {
    const group = this.#options.group.id;
    let index = 0;
    for await (const item of items) {
      if (this.#mapping.isClosed) return;
      const line = JSON.stringify({ ...(await toSpec(item, index)), group });
      await this.#mapping.add({ item, index, line });
      index += 1;
    }
    this.#mapping.endItems();
  }

  async submit(): Promise<void> {
    const { groups } = this.#dependencies;
    const { group, key, signal } = this.#options;
    for (;;) {
      const lines = await this.#mapping.takeLines((first) => Math.min(CHUNK_JOBS, KEY_LINES - (first % KEY_LINES)));
      const [first] = lines;
      if (first === undefined) break;
      const open = await this.#takeEarlierResults(lines, first.index);
      if (open.size === 0) continue;
      const texts = lines.map((line) => (open.has(line) ? line.line : NO_JOB));
      const answers = await this.#submitChunk(texts, first.index, key);
      for (const [position, answer] of answers.entries()) {
        const line = lines[position];
        if (line === undefined || !open.has(line)) continue;
        if ('id' in answer) this.#mapping.submitted(answer.id, line);
        else this.#refused(answer.error);
      }
    }
    await groups.close(group.id, { signal });
    this.#mapping.endSubmissions();
  }

  async follow(): Promise<void> {
    const { events } = this.#dependencies;
    const { group, signal } = this.#options;
    // A group from an earlier start of the program may have jobs that have already ended, so list those first.
    if (Object.values(group.counts).some((count) => count > 0)) await this.#readAgain();
    const wanted = {
      group: group.id,
      kinds: ['job'],
      states: FINAL_STATES,
      after: String(group.index),
      signal,
    } as const;
    for await (const change of events.follow(wanted)) {
      if (change.kind === 'gap') await this.#readAgain();
      else if (change.event.kind === 'job' && change.event.job !== null) {
        const { id, state, exitCode, signal: by, reason, attempt, runner } = change.event.job;
        this.#mapping.ended({ id, state: state as FinalState, exitCode, signal: by, reason, attempt, runner });
      }
    }
  }

  async #readAgain(): Promise<void> {
    const { group, signal } = this.#options;
    for await (const job of endedJobsOf(this.#dependencies.jobs, group.id, { signal })) this.#mapping.ended(job);
  }

  /**
   * Reuses the results of interrupted groups, and returns the lines that still have to run. An interrupted group is
   * closed, so resending a line to it creates no job, but returns the id of the line's earlier job.
   */
  async #takeEarlierResults(lines: readonly MapLine<Item>[], first: number): Promise<ReadonlySet<MapLine<Item>>> {
    const open = new Set(lines);
    for (const { group, key, results } of this.#options.interrupted) {
      if (results.size === 0 || open.size === 0) continue;
      const texts = lines.map((line) => (open.has(line) ? inGroup(line.line, group.id) : NO_JOB));
      for (const [position, answer] of (await this.#submitChunk(texts, first, key)).entries()) {
        const line = lines[position];
        if (line === undefined || !open.has(line)) continue;
        if ('error' in answer && !['groupClosed', 'leaseExpired'].includes(answer.error.code))
          throw new ApiError(answer.error, '/v1/jobs/batch');
        const job = 'id' in answer ? results.get(answer.id) : undefined;
        if (job === undefined) continue;
        open.delete(line);
        this.#mapping.submitted(job.id, line);
        this.#mapping.ended(job);
      }
    }
    return open;
  }

  /**
   * Submits lines, and sends all of them again while any has a temporary error. That is safe, because a line is
   * accepted only once under its key and number.
   */
  async #submitChunk(lines: readonly string[], first: number, key: string): Promise<readonly BatchLine[]> {
    const { signal } = this.#options;
    const part = { idempotencyKey: `${key}.${Math.floor(first / KEY_LINES)}`, from: (first % KEY_LINES) + 1, signal };
    const startedAt = performance.now();
    for (let tries = 1; ; tries += 1) {
      const isLast = performance.now() - startedAt > this.#dependencies.retryForMs;
      const answers: BatchLine[] = [];
      try {
        for await (const answer of this.#dependencies.jobs.submitLines(toAsync(lines), part)) answers.push(answer);
        if (isLast || !answers.some(isRetryable)) return answers;
      } catch (error) {
        const isPermanent = !isClientError(error) || (error instanceof ApiError && !error.retryable);
        if (isLast || isPermanent) throw error;
      }
      await sleepBeforeRetry(tries, signal);
    }
  }

  /**
   * Handles a refused line. A refusal is expected only with `failFast`, where the first failed job closes the group.
   * @throws ApiError for any other refusal
   */
  #refused(problem: ApiError['problem']): void {
    if (problem.code !== 'groupClosed' || !this.#options.group.failFast) throw new ApiError(problem, '/v1/jobs/batch');
    this.#mapping.endItems();
  }
}

function inGroup(line: string, group: string): string {
  return JSON.stringify({ ...(JSON.parse(line) as JobSpec), group });
}

/** Returns whether a line should be sent again. Status 0 means that it is unknown whether the job was accepted. */
function isRetryable(answer: BatchLine): boolean {
  return 'error' in answer && [0, 429, 502, 503, 504].includes(answer.error.status);
}

async function* toAsync(lines: readonly string[]): AsyncGenerator<string, void> {
  yield* lines;
}
