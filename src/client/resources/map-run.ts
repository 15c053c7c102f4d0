import type { JobSpec } from '../../api/fields/job-spec.ts';
import type { BatchLine, GroupView } from '../../api/views/views.ts';
import { withResolvers } from '../../async/with-resolvers.ts';
import { LEASE_EXPIRY } from '../../jobs/group.ts';
import { FINAL_STATES, type FinalState } from '../../jobs/job.ts';
import type { CallOptions } from '../http/calls.ts';
import { ApiError, isClientError } from '../http/client-error.ts';
import { sleepBeforeRetry } from '../http/transport.ts';
import type { EventsClient } from './events-client.ts';
import { endedJobsOf, hasFailedFast, type MapGroup, type MapGroupDependencies } from './map-group.ts';
import type { EndedJob, MapLine, Mapping } from './mapping.ts';
import { NO_JOB } from './submit-batch.ts';

export interface MapDependencies extends MapGroupDependencies {
  readonly groups: MapGroupDependencies['groups'] & {
    close(id: string, options: CallOptions): Promise<unknown>;
    cancel(id: string): Promise<unknown>;
    renew(id: string, options: CallOptions): Promise<unknown>;
    keepLease(group: GroupView, options: CallOptions): Promise<void>;
    keepAlive(group: GroupView, options: CallOptions): Promise<void>;
  };
  readonly events: EventsClient;
  /** How long a submission is retried after temporary errors. */
  readonly retryForMs: number;
}

interface MapRunOptions extends MapGroup {
  readonly signal: AbortSignal;
}

/** The maximum number of jobs in one request. */
const CHUNK_JOBS = 500;
/** The maximum number of lines under one idempotency key of a batch. It equals `LIMITS.batchJobs`. */
const KEY_LINES = 1_000_000;

/** Runs the jobs of a map in one group: submits them, follows their ends and keeps the lease, all at the same time. */
export class MapRun<Item> {
  readonly #dependencies: MapDependencies;
  readonly #mapping: Mapping<Item>;
  readonly #options: MapRunOptions;
  /** Aborts when the default lease is known to have expired. The reason is the error `leaseExpired`. */
  readonly #expiry = new AbortController();
  readonly #done = new AbortController();
  readonly #signal: AbortSignal;
  /** The lines that the group has refused because its lease had expired. */
  readonly #late: MapLine<Item>[] = [];
  #acceptedJobs = 0;

  constructor(dependencies: MapDependencies, mapping: Mapping<Item>, options: MapRunOptions) {
    this.#dependencies = dependencies;
    this.#mapping = mapping;
    this.#options = options;
    this.#signal = AbortSignal.any([options.signal, this.#done.signal]);
  }

  /**
   * Resolves only if the default lease expires, once the group has finished and the lines that have to run in the next
   * group are queued again.
   * @throws the first error of a request, or the reason of the signal
   */
  async run(): Promise<void> {
    const { groups } = this.#dependencies;
    const { group, leaseKind } = this.#options;
    const call = { signal: this.#signal };
    const expired = withResolvers<void>();
    this.#expiry.signal.addEventListener('abort', () => expired.resolve());
    try {
      const submitting = this.#submit();
      const renewing = leaseKind === 'default' ? groups.keepAlive(group, call) : groups.keepLease(group, call);
      for (const work of [submitting, this.#follow(), renewing]) {
        work.catch((error: unknown) => (this.#isExpiry(error) ? this.#expiry.abort(error) : expired.reject(error)));
      }
      await expired.promise;
      // The answers to a submission in progress say which of its lines became jobs.
      await submitting;
      // An item must not run again while its earlier job is still stopping.
      const finished = await groups.wait(group.id, call);
      this.#requeue(finished, await this.#readCancelledJobs());
    } finally {
      this.#done.abort();
    }
  }

  #isExpiry(error: unknown): boolean {
    return this.#options.leaseKind === 'default' && error instanceof ApiError && error.code === 'leaseExpired';
  }

  async #submit(): Promise<void> {
    const { groups } = this.#dependencies;
    const { group, key } = this.#options;
    const expiry = this.#expiry.signal;
    // The lines are numbered for each group. In the first group of a map, the number is the index of the item.
    for (let first = 0; ;) {
      const lines = await this.#mapping.takeLines(Math.min(CHUNK_JOBS, KEY_LINES - (first % KEY_LINES)), expiry);
      if (lines.length === 0) break;
      const open = await this.#takeEarlierResults(lines, first);
      const texts = lines.map((line) => (open.has(line) ? inGroup(line.line, group.id) : NO_JOB));
      const answers = open.size === 0 ? [] : await this.#submitChunk(texts, first, key);
      for (const [position, answer] of answers.entries()) {
        const line = lines[position];
        if (line !== undefined && open.has(line)) this.#answered(line, answer);
      }
      first += lines.length;
    }
    if (expiry.aborted) return;
    await groups.close(group.id, { signal: this.#signal });
    this.#mapping.endSubmissions();
  }

  /**
   * Handles the answer to a line. A refusal is expected only after the default lease has expired, and with `failFast`,
   * where the first failed job closes the group.
   * @throws ApiError for any other refusal
   */
  #answered(line: MapLine<Item>, answer: BatchLine): void {
    if ('id' in answer) {
      this.#acceptedJobs += 1;
      return this.#mapping.submitted(answer.id, line);
    }
    const error = new ApiError(answer.error, '/v1/jobs/batch');
    if (this.#isExpiry(error)) {
      this.#late.push(line);
      return this.#expiry.abort(error);
    }
    if (error.code !== 'groupClosed' || !this.#options.group.failFast) throw error;
    this.#mapping.skip(line);
    this.#mapping.endItems();
  }

  async #follow(): Promise<void> {
    const { events } = this.#dependencies;
    const { group } = this.#options;
    // A group from an earlier start of the program may have jobs that have already ended, so list those first.
    if (Object.values(group.counts).some((count) => count > 0)) await this.#readAgain();
    const wanted = {
      group: group.id,
      kinds: ['job'],
      states: FINAL_STATES,
      after: String(group.index),
      signal: this.#signal,
    } as const;
    for await (const change of events.follow(wanted)) {
      if (change.kind === 'gap') await this.#readAgain();
      else if (change.event.kind === 'job' && change.event.job !== null) {
        const { id, state, exitCode, signal: by, reason, attempt, runner } = change.event.job;
        await this.#ended({ id, state: state as FinalState, exitCode, signal: by, reason, attempt, runner });
      }
    }
  }

  async #readAgain(): Promise<void> {
    const jobs = endedJobsOf(this.#dependencies.jobs, this.#options.group.id, { signal: this.#signal });
    for await (const job of jobs) await this.#ended(job);
  }

  /**
   * Reports the end of a job, unless the expiry of the default lease has cancelled it.
   * @throws ApiError `leaseExpired` in that case
   */
  async #ended(job: EndedJob): Promise<void> {
    const { group, leaseKind } = this.#options;
    if (leaseKind === 'chosen' || !isCancelledByExpiry(job)) return this.#mapping.ended(job);
    // The next renewal may be a minute away, so renew at once to get the error.
    await this.#dependencies.groups.keepLease(group, { signal: this.#signal });
  }

  /** Returns the jobs of the finished group that the expiry has cancelled, by their ids. It reports the others. */
  async #readCancelledJobs(): Promise<ReadonlyMap<string, EndedJob>> {
    const unread = new Set(this.#mapping.running.keys());
    const cancelled = new Map<string, EndedJob>();
    for await (const job of endedJobsOf(this.#dependencies.jobs, this.#options.group.id, { signal: this.#signal })) {
      if (unread.size === 0) break;
      if (!unread.delete(job.id)) continue;
      if (isCancelledByExpiry(job)) cancelled.set(job.id, job);
      else this.#mapping.ended(job);
    }
    return cancelled;
  }

  /**
   * Queues the lines again that the expiry has cancelled or refused. A job that may start only once, and has had an
   * attempt, keeps its result.
   * @throws ApiError `leaseExpired` if it is no longer known what became of a line
   */
  #requeue(finished: GroupView, cancelledJobs: ReadonlyMap<string, EndedJob>): void {
    const expiry: unknown = this.#expiry.signal.reason;
    // A line whose answer was lost is refused although it became a job, if its idempotency key has expired since.
    const hasUnknownJobs = Object.values(finished.counts).reduce((sum, count) => sum + count) > this.#acceptedJobs;
    if (hasUnknownJobs && this.#late.some(startsAtMostOnce)) throw expiry;
    const lines = [...this.#late];
    for (const [id, line] of this.#mapping.running) {
      const cancelled = cancelledJobs.get(id);
      if (cancelled === undefined) {
        // The retention of the job has passed, so it is unknown whether the job has started.
        if (startsAtMostOnce(line) || hasFailedFast(finished)) throw expiry;
        lines.push(line);
      } else if (cancelled.attempt > 0 && startsAtMostOnce(line)) {
        this.#mapping.failAfterResults(expiry);
        this.#mapping.ended(cancelled);
      } else lines.push({ ...line, cancelled });
    }
    this.#mapping.requeue(lines);
    if (hasFailedFast(finished)) this.#mapping.endSubmissions();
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
    const signal = this.#signal;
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
}

function isCancelledByExpiry({ state, reason }: EndedJob): boolean {
  return state === 'cancelled' && reason === `cancelled by ${LEASE_EXPIRY}`;
}

/** Returns whether the job of a line must not be repeated after an interruption, such as the loss of its machine. */
function startsAtMostOnce({ line }: MapLine<unknown>): boolean {
  const { retry } = JSON.parse(line) as JobSpec;
  return retry === 'never' || retry?.lostMax === 0;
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
