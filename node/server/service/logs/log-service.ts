import { isWorkerId } from '../../../../src/access/worker-credential.ts';
import type { LogEvent, LogReadPosition } from '../../../../src/api/views/views.ts';
import { assert, Fault, Rejection } from '../../../../src/base/errors.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import { type EndedAttempt, isFinal, type Job, type LiveAttempt } from '../../../../src/jobs/job.ts';
import { isLive } from '../../../../src/state/index.ts';
import type { BlobStore } from '../../../blobs/index.ts';
import type { OutputStream } from '../../../platform/attempts/output-times.ts';
import type { LogOffsets, LogPiece, LogReader } from '../../../runner/index.ts';
import { ArchivedLogs } from '../../logs/archived-logs.ts';
import type { Member } from '../../member/member.ts';
import type { JobStore } from '../jobs/job-store.ts';
import type { JobWatch } from '../jobs/job-watch.ts';
import { LogSources } from './log-sources.ts';
import { type LogName, SharedLogs } from './shared-logs.ts';

export interface JobLogQuery {
  readonly stream: 'stdout' | 'stderr' | 'both';
  /** Whether reading continues until the attempt has ended. */
  readonly follow: boolean;
  /** The number of last lines to read, or null for all. */
  readonly tail: number | null;
  /** The number of the attempt, or null for the last one. */
  readonly attempt: number | null;
  /** The position to continue from. With it, `tail` is ignored. */
  readonly from?: LogReadPosition;
}

export interface LogServiceDependencies {
  readonly jobs: JobStore;
  readonly watch: JobWatch;
  readonly reader: LogReader;
  readonly blobs: Pick<BlobStore, 'open'>;
}

type Attempt = LiveAttempt | EndedAttempt;

/** Reads the output of jobs, at whichever node it is. */
export class LogService {
  readonly #member: Member;
  readonly #dependencies: LogServiceDependencies;
  readonly #sources: LogSources;
  readonly #shared: SharedLogs;

  constructor(member: Member, dependencies: LogServiceDependencies) {
    this.#member = member;
    this.#dependencies = dependencies;
    const { blobs, jobs, reader } = dependencies;
    const archive = new ArchivedLogs(blobs);
    this.#sources = new LogSources(member, {
      reader,
      archive,
      findLog: (job, attempt) => jobs.findLog(job, attempt),
      holderOf: async ({ job: id, attempt }) => {
        const job = await jobs.find(id);
        return job === null ? undefined : findAttempt(job, attempt)?.via;
      },
      isGivenUp: async ({ job: id, attempt, runner }) => {
        const end = (await jobs.find(id))?.past.find((past) => past.attempt === attempt);
        return end !== undefined && (end.outcome === 'lost' || !member.replica.state.nodes.has(runner));
      },
    });
    this.#shared = new SharedLogs({ open: (name, range, signal) => this.#sources.open(name, range, signal) });
  }

  /**
   * Returns the events of a log. It rejects before the first event if possible, so that the error can still be answered
   * with a status. If the query names no attempt, following continues through retries until the job is final.
   */
  async read(id: JobId, query: JobLogQuery, signal: AbortSignal): Promise<AsyncIterable<LogEvent>> {
    await this.#member.replica.barrier();
    const job = await this.#dependencies.jobs.get(id);
    const wanted = query.from?.attempt ?? query.attempt ?? (lastAttempt(job)?.attempt || 1);
    const attempt = findAttempt(job, wanted);
    if (attempt === null && query.attempt !== null && (isFinal(job) || !query.follow)) {
      throw new Rejection('notFound', `the job has no attempt ${query.attempt}`, { field: 'attempt' });
    }
    if (query.follow) return this.#follow(id, wanted, query, signal);
    if (attempt === null || !hasOutput(attempt)) return nothing();
    return begin(this.#readOnce(job.id, attempt, query, signal));
  }

  /**
   * Returns the log of an attempt as it is now, for reading parts of it.
   * @param number null for the last attempt
   */
  async find(id: JobId, number: number | null, signal: AbortSignal): Promise<AttemptLog> {
    await this.#member.replica.barrier();
    const job = await this.#dependencies.jobs.get(id);
    const wanted = number ?? (lastAttempt(job)?.attempt || 1);
    const attempt = findAttempt(job, wanted);
    if (attempt === null && number !== null) {
      throw new Rejection('notFound', `the job has no attempt ${number}`, { field: 'attempt' });
    }
    return {
      job: job.id,
      attempt: wanted,
      hasEnded: attempt === null ? isFinal(job) : attempt.state === 'ended',
      isArchived: attempt?.state === 'ended' && (await this.#dependencies.jobs.findWholeLog(id, wanted)) !== null,
      hasOutput: attempt !== null && hasOutput(attempt),
      truncated: attempt?.state === 'ended' ? (attempt.cut ?? []) : [],
      read: (stream, range) => {
        assert(attempt !== null, 'only a log with output is read');
        expectNotLost(attempt);
        return this.#sources.open(
          { ...logLocationOf(attempt), job: id, attempt: wanted, stream, follow: false },
          range,
          signal,
        );
      },
    };
  }

  async *#readOnce(id: JobId, attempt: Attempt, query: JobLogQuery, signal: AbortSignal): AsyncIterable<LogEvent> {
    yield* this.#open(id, attempt, query, signal);
    yield* cutsOf(attempt, query);
  }

  async *#follow(id: JobId, first: number, query: JobLogQuery, signal: AbortSignal): AsyncIterable<LogEvent> {
    for (let number = first; !signal.aborted; number += 1) {
      const started = await this.#waitFor(id, number, signal, ({ state }) => state === 'running');
      if (started === null) return;
      // If there is no output yet, all later output is new to this reader, so we ignore `tail`.
      const isEmpty = started.state === 'running' && awaitsOutput(started);
      const attempt = isEmpty ? await this.#waitFor(id, number, signal, hasOutput) : started;
      if (attempt === null) return;
      try {
        if (hasOutput(attempt)) yield* this.#open(id, attempt, isEmpty ? { ...query, tail: null } : query, signal);
      } catch (error) {
        // The log was lost with its machine. If the job has a later attempt, reading continues there.
        const isLost = error instanceof Fault && error.code === 'logUnavailable' && query.attempt === null;
        if (!isLost || (await this.#waitFor(id, number + 1, signal, () => true)) === null) throw error;
        continue;
      }
      const over = await this.#waitFor(id, number, signal, (shown) => shown.state === 'ended');
      if (over === null) return;
      yield* cutsOf(over, query);
      if (query.attempt !== null) return;
    }
  }

  /** Returns the attempt once it has the wanted state or has ended; null when it never will, or the reader left. */
  async #waitFor(
    id: JobId,
    number: number,
    signal: AbortSignal,
    isReady: (attempt: Attempt) => boolean,
  ): Promise<Attempt | null> {
    const found = await this.#dependencies.watch.until<Attempt | 'never'>(id, signal, async (changed) => {
      const job = changed ?? (await this.#dependencies.jobs.get(id));
      const attempt = findAttempt(job, number);
      if (attempt !== null && (attempt.state === 'ended' || isReady(attempt))) return attempt;
      return isFinal(job) ? 'never' : undefined;
    });
    return found === 'never' ? null : found;
  }

  async *#open(id: JobId, attempt: Attempt, query: JobLogQuery, signal: AbortSignal): AsyncIterable<LogEvent> {
    expectNotLost(attempt);
    const { stream, follow, tail, from: position } = query;
    const name: LogName = { ...logLocationOf(attempt), job: id, attempt: attempt.attempt, stream, follow };
    const isResumed = position?.attempt === attempt.attempt;
    const last = tail === null || isResumed ? BEGINNING : await this.#sources.tail(name, tail, signal);
    const from = isResumed ? position : last;
    // Reading a running attempt without `follow` ends at a different point for each reader, so it cannot use
    // `SharedLogs`.
    if (follow || attempt.state === 'ended') yield* this.#shared.read(name, from, signal);
    else yield* this.#sources.open(name, { from, maxBytes: null }, signal);
  }
}

const BEGINNING: LogOffsets = { stdout: 0, stderr: 0 };

function logLocationOf({ runner, via }: Attempt): Pick<LogName, 'runner' | 'canMove'> {
  return via === undefined ? { runner } : { runner: via, canMove: true };
}

function expectNotLost(attempt: Attempt): void {
  if (attempt.state === 'ended' && attempt.logLost === true)
    throw new Fault('logUnavailable', 'this log was not in the restored backup');
}

function lastAttempt(job: Job): Attempt | undefined {
  return isLive(job) ? job.current : job.past.at(-1);
}

function findAttempt(job: Job, number: number): Attempt | null {
  if (isLive(job) && job.current.attempt === number) return job.current;
  return job.past.find((attempt) => attempt.attempt === number) ?? null;
}

/**
 * Whether this is a worker's attempt without a log yet. A member creates that log only when the first output arrives.
 */
function awaitsOutput({ runner, via }: Attempt): boolean {
  return via === undefined && isWorkerId(runner);
}

/** Whether the attempt may have a log to read. An attempt that ended before it started wrote nothing. */
function hasOutput(attempt: Attempt): boolean {
  if (awaitsOutput(attempt)) return false;
  if (attempt.state !== 'ended') return attempt.state === 'running';
  return attempt.startedAt !== null && attempt.silent !== true;
}

/** Reports requested output that was not kept. */
function cutsOf(attempt: Attempt, { stream: wanted }: JobLogQuery): readonly LogEvent[] {
  if (attempt.state !== 'ended') return [];
  const at = new Date(attempt.endedAt).toISOString();
  const cut = (attempt.cut ?? []).filter((stream) => wanted === 'both' || wanted === stream);
  return cut.map((stream) => ({ stream, at, data: new Uint8Array(0), truncated: true }));
}

async function* nothing(): AsyncIterable<LogEvent> {}

/** Waits for the first event, so that an error before it can still be answered with a status. */
async function begin(events: AsyncIterable<LogEvent>): Promise<AsyncIterable<LogEvent>> {
  const iterator = events[Symbol.asyncIterator]();
  let first: IteratorResult<LogEvent> | null = await iterator.next();
  return {
    [Symbol.asyncIterator]: () => ({
      next: async () => {
        const result = first ?? (await iterator.next());
        first = null;
        return result;
      },
      return: async () => (await iterator.return?.()) ?? { done: true, value: undefined },
    }),
  };
}

/** The log of one attempt at the time of a request, wherever it is stored. */
export interface AttemptLog {
  readonly job: JobId;
  readonly attempt: number;
  readonly hasEnded: boolean;
  /**
   * Whether the attempt's machine has archived the log. Until then, only the part that was copied from a lost machine
   * may be readable.
   */
  readonly isArchived: boolean;
  /** Whether there is output. If not, `read` must not be called. */
  readonly hasOutput: boolean;
  readonly truncated: readonly OutputStream[];
  /**
   * Yields the pieces of the log, which may exceed `maxBytes`. It ends early when the request is aborted.
   * @throws Fault `logUnavailable`
   */
  read(
    stream: OutputStream | 'both',
    range: { readonly from: LogOffsets; readonly maxBytes: number | null },
  ): AsyncIterable<LogPiece>;
}
