import type { DebugCopyView, DebugRequest } from '../../api/endpoints/exec.ts';
import type { BatchJobSpec, JobSpec } from '../../api/fields/job-spec.ts';
import type { LogLinesView, LogMatchesView, LogOutlineView } from '../../api/views/log-view.ts';
import {
  type BatchLine,
  type ExplanationView,
  isFinalView,
  type JobView,
  type OutputItem,
  type OutputsView,
  type Page,
} from '../../api/views/views.ts';
import type { JobState } from '../../jobs/job.ts';
import {
  type BodyOf,
  type CallOptions,
  type Calls,
  type DownloadOptions,
  type LabelFilter,
  labelsIn,
  type PageQuery,
  type QueryOf,
  toRequest,
  type WaitOptions,
} from '../http/calls.ts';
import { randomKey } from '../http/portable.ts';
import { readJson } from '../http/read-body.ts';
import { pickOptions, refuseUnknownOptions } from '../http/unknown-options.ts';
import { type ConnectOptions, connectToJob, type JobConnection } from '../streams/connect-to-job.ts';
import { execInJob, type ExecOptions, type ExecSession } from '../streams/exec-in-job.ts';
import { followLogs, type LogChunk, type LogOptions } from '../streams/follow-logs.ts';
import { StartedWork } from './started-work.ts';
import { type BatchOptions, submitLines } from './submit-batch.ts';

/** The default `limit` of a search in a log. */
const LOG_MATCHES = 1000;

/** How long a node may take to cancel a long queue. */
const CANCEL_ALL_MS = 10 * 60_000;

/** The default of `maxOutputBytes`. */
const MAX_OUTPUT_BYTES = 16 * 1024 * 1024;

const OUTPUT_FILTERS: Readonly<Record<keyof QueryOf<'GET /v1/jobs/:id/outputs'>, true>> = {
  attempt: true,
  path: true,
  folder: true,
  format: true,
  limit: true,
  cursor: true,
  consistency: true,
};

export interface SubmitOptions extends CallOptions {
  /**
   * Submissions with the same key create one job. By default the client generates a key, so that it can repeat the
   * call.
   */
  readonly idempotencyKey?: string;
}

export interface JobSubmitOptions extends SubmitOptions {
  /**
   * The owner of the idempotency key. Default: `token`. With `group`, clients with different tokens get the same job
   * for one key. That needs an `idempotencyKey`, and a `group` in the spec.
   */
  readonly keyScope?: 'token' | 'group';
}

/** The filters of a list. A job must match all that are given. */
export interface JobQuery
  extends Omit<QueryOf<'GET /v1/jobs'>, 'state' | 'label' | 'limit' | 'cursor'>, LabelFilter, PageQuery {
  /** A job must have one of these states. */
  readonly state?: JobState | readonly JobState[] | undefined;
}

/** The jobs to cancel. */
export type CancelFilter = BodyOf<'POST /v1/jobs/cancel'>;

export interface OutputQuery extends PageQuery {
  /** The number of the attempt. Default: the last one. */
  readonly attempt?: number;
  /** Lists only the file with this path. */
  readonly path?: string;
}

export interface JobsClientOptions {
  /** A connection that follows a log is replaced when nothing has arrived for this long. */
  readonly silentMs: number;
}

export interface RunOptions extends SubmitOptions {
  /** The maximum size of stdout, and of stderr, in bytes. Default: 16 MiB. */
  readonly maxOutputBytes?: number;
}

/** A job that is final, with what its last attempt wrote. */
export interface RanJob {
  readonly job: JobView;
  readonly stdout: string;
  readonly stderr: string;
}

type BatchAnswers = AsyncGenerator<BatchLine, void>;

/** Submits and manages jobs. Each job is a command that runs on a machine with enough free resources. */
export class JobsClient {
  readonly #calls: Calls;
  readonly #silentMs: number;

  constructor(calls: Calls, { silentMs }: JobsClientOptions) {
    this.#calls = calls;
    this.#silentMs = silentMs;
  }

  /**
   * Submits a job, and resolves once a majority of the cluster has it.
   * @throws ApiError `invalidRequest`, whose problem names the `field` at fault
   */
  submit(spec: JobSpec, { idempotencyKey, keyScope, signal, ...others }: JobSubmitOptions = {}): Promise<JobView> {
    this.#calls.ignoreOptions(others, spec);
    // No key is generated for the scope `group`, because the group's other clients would not know it.
    const key =
      keyScope === 'group'
        ? { query: { keyScope }, idempotencyKey }
        : { idempotencyKey: idempotencyKey ?? randomKey() };
    return this.#calls.call('POST /v1/jobs', { body: spec, ...key, signal });
  }

  /**
   * Submits a job, waits until it ends, and returns it with its output. A failed job is a result too. An error or the
   * signal cancels the job.
   * @throws RangeError if the job writes more than `maxOutputBytes`
   */
  async run(spec: JobSpec, { maxOutputBytes = MAX_OUTPUT_BYTES, ...options }: RunOptions = {}): Promise<RanJob> {
    if ('timeoutMs' in options)
      this.#calls.notify('jobs.run ignores timeoutMs: give the job a timeout, or pass a signal');
    const { id } = await this.submit(spec, options);
    const follow = options.signal === undefined ? {} : { signal: options.signal };
    try {
      let output = { stdout: new BoundedText(maxOutputBytes), stderr: new BoundedText(maxOutputBytes) };
      let last = 0;
      for await (const { stream, data, attempt } of this.logs(id, { follow: true, ...follow })) {
        if (attempt !== last)
          output = { stdout: new BoundedText(maxOutputBytes), stderr: new BoundedText(maxOutputBytes) };
        last = attempt;
        output[stream].add(data);
      }
      const job = await this.wait(id, follow);
      return { job, stdout: output.stdout.end(), stderr: output.stderr.end() };
    } catch (error) {
      // Cancel the job, because nothing waits for it any more. That fails if the job is final or no node is reachable,
      // and the original error matters more.
      await this.cancel(id).catch(() => undefined);
      throw error;
    }
  }

  /**
   * Submits a list of jobs, and yields their answers in order. Awaiting the result waits until all jobs are submitted,
   * and gives the same answers.
   */
  submitAll(specs: readonly BatchJobSpec[], options?: BatchOptions): BatchAnswers & PromiseLike<BatchAnswers>;
  /**
   * Submits any number of jobs, even if nothing iterates. The answers come in order while jobs are still being sent.
   */
  submitAll(specs: AsyncIterable<BatchJobSpec>, options?: BatchOptions): BatchAnswers;
  submitAll(specs: readonly BatchJobSpec[] | AsyncIterable<BatchJobSpec>, options: BatchOptions = {}): BatchAnswers {
    const work = this.#startBatch(toLines(specs), options);
    // Only the result for an array is awaitable. Returning a thenable from an async function awaits it, which would
    // hang if the source is endless.
    return Array.isArray(specs) ? work.awaitable() : work.results;
  }

  /** Works like `submitAll` for specs that are already JSON, one per line. The node validates them. */
  submitLines(lines: AsyncIterable<string>, options: BatchOptions = {}): AsyncGenerator<BatchLine, void> {
    return this.#startBatch(lines, options).results;
  }

  #startBatch(lines: AsyncIterable<string>, options: BatchOptions): StartedWork<BatchLine> {
    const { from: _from, ...others } = options;
    this.#calls.ignoreOptions(others, {});
    return new StartedWork((stop) => submitLines(this.#calls.transport, lines, options, stop), {
      name: 'a batch',
      failureOf: (answer) => ('error' in answer ? `a job was refused: ${answer.error.detail}` : null),
      warn: this.#calls.warn,
    });
  }

  /**
   * Returns a job. Final jobs are kept for their `retention`.
   * @throws ApiError `notFound` if there is no such job
   */
  get(id: string, { signal, ...others }: CallOptions = {}): Promise<JobView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('GET /v1/jobs/:id', { params: { id }, signal });
  }

  /** Returns one page of jobs, newest first. */
  list(query: JobQuery = {}, { signal, ...others }: CallOptions = {}): Promise<Page<JobView>> {
    this.#calls.ignoreOptions(others, query);
    const { labels, label, ...filter } = query;
    // A query cannot express an empty list, and without the filter all jobs would match.
    if (Array.isArray(filter.state) && filter.state.length === 0) {
      throw new TypeError('state must name at least one state');
    }
    return this.#calls.call('GET /v1/jobs', { query: { ...filter, label: labelsIn(labels, label) }, signal });
  }

  /** Yields the jobs of all pages, newest first. `limit` is the size of each page. */
  async *all(query: JobQuery = {}, options: CallOptions = {}): AsyncGenerator<JobView, void> {
    let cursor: string | null = query.cursor ?? null;
    do {
      const page: Page<JobView> = await this.list({ ...query, ...(cursor === null ? {} : { cursor }) }, options);
      yield* page.items;
      cursor = page.nextCursor;
    } while (cursor !== null);
  }

  /** Waits until the job is final, and returns it. At the timeout, returns it as it is. */
  wait(id: string, options: WaitOptions = {}): Promise<JobView> {
    return this.#calls.poll('GET /v1/jobs/:id/wait', id, isFinalView, options);
  }

  /**
   * Cancels a job. A running job becomes final some time after the answer. With `mode: 'queued'`, the job is cancelled
   * only if it is still waiting or queued.
   * @throws ApiError `alreadyFinal` if the job has ended
   */
  cancel(
    id: string,
    { mode = 'any', signal, ...others }: CallOptions & { readonly mode?: 'any' | 'queued' } = {},
  ): Promise<JobView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/jobs/:id/cancel', { params: { id }, query: { mode }, repeat: 'always', signal });
  }

  /**
   * Cancels the unfinished jobs that have all the `labels`, and returns their number. At least one label is required.
   */
  async cancelAll(filter: CancelFilter, { signal, ...others }: CallOptions = {}): Promise<number> {
    refuseUnknownOptions(others, filter);
    // JSON would omit a label whose value is undefined, and the remaining labels would match more jobs.
    const [unset] = Object.entries<unknown>(filter.labels ?? {}).find(([, value]) => typeof value !== 'string') ?? [];
    if (unset !== undefined) throw new TypeError(`the value of the label ${unset} must be a string`);
    const request = { body: filter, repeat: 'always', waitsMs: CANCEL_ALL_MS, signal } as const;
    return (await this.#calls.call('POST /v1/jobs/cancel', request)).cancelled;
  }

  /** Gives a job that ended without success another attempt. */
  retry(id: string, { signal, ...others }: CallOptions = {}): Promise<JobView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/jobs/:id/retry', { params: { id }, signal });
  }

  /** Submits a copy of a final job for debugging. Start the returned `command` in it with `exec` and the role `job`. */
  debug(id: string, { shell, signal, ...others }: DebugRequest & CallOptions = {}): Promise<DebugCopyView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/jobs/:id/debug', { params: { id }, body: { shell }, signal });
  }

  /** Deletes a final job, so that its outputs and logs no longer count for its project. */
  async delete(id: string, { signal, ...others }: CallOptions = {}): Promise<void> {
    this.#calls.ignoreOptions(others);
    await this.#calls.call('DELETE /v1/jobs/:id', { params: { id }, signal });
  }

  /** Explains why a job is in its current state. */
  explain(id: string, { signal, ...others }: CallOptions = {}): Promise<ExplanationView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('GET /v1/jobs/:id/explain', { params: { id }, signal });
  }

  /** Returns one page of the output files of a job. */
  outputs(id: string, query: OutputQuery = {}, { signal, ...others }: CallOptions = {}): Promise<OutputsView> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/jobs/:id/outputs', { params: { id }, query, signal });
  }

  /** Yields all output files of a job, each folder before its contents. */
  async *allOutputs(
    id: string,
    { attempt, ...fields }: OutputQuery = {},
    options: CallOptions = {},
  ): AsyncGenerator<OutputItem, void> {
    const filter = pickOptions(fields, OUTPUT_FILTERS);
    this.#calls.ignoreOptions(fields, filter);
    let cursor: string | null = null;
    do {
      const query: OutputQuery = { ...filter, ...(attempt && { attempt }), ...(cursor === null ? {} : { cursor }) };
      const page: OutputsView = await this.outputs(id, query, options);
      yield* page.items;
      cursor = page.nextCursor;
    } while (cursor !== null);
  }

  /**
   * Downloads one output file, and returns its bytes as they arrive.
   * @throws UnreachableError if the connection breaks
   */
  output(
    id: string,
    path: string,
    { attempt, path: _path, limit: _limit, cursor: _cursor, ...otherFields }: OutputQuery = {},
    { signal, offset = 0, ...others }: DownloadOptions = {},
  ): Promise<AsyncGenerator<Uint8Array, void>> {
    this.#calls.ignoreOptions(otherFields);
    this.#calls.ignoreOptions(others, { attempt });
    return this.#calls.bytesFrom(offset, 'GET /v1/jobs/:id/outputs/*', {
      params: { id, '*': path },
      query: { attempt },
      signal,
    });
  }

  /**
   * Starts a command in a running job. The command ends with the job, or when the connection is closed. This needs a
   * runtime with WebSocket: a browser, Node 22, or Node 20 with `--experimental-websocket`.
   */
  exec(id: string, options: ExecOptions): Promise<ExecSession> {
    const { command: _command, terminal: _terminal, role: _role, resume: _resume, ...others } = options;
    this.#calls.ignoreOptions(others);
    return execInJob(this.#calls.transport, id, options);
  }

  /**
   * Opens a TCP connection to a port on the loopback interface of a running job. This needs the same rights and runtime
   * as `exec`.
   * @throws ApiError `wrongState` if the job has not started, or nothing listens on the port
   */
  connect(id: string, options: ConnectOptions): Promise<JobConnection> {
    const { port: _port, ...others } = options;
    refuseUnknownOptions(others);
    return connectToJob(this.#calls.transport, id, options);
  }

  /** Yields the log of a job: each byte once, in order within its stream, over as many connections as needed. */
  logs(id: string, options: LogOptions = {}): AsyncGenerator<LogChunk, void> {
    const { stream: _stream, tail: _tail, fromAttempt: _fromAttempt, onFinal: _onFinal, ...others } = options;
    this.#calls.ignoreOptions(others);
    const { transport, reconnectMs } = this.#calls;
    const request = toRequest('GET /v1/jobs/:id', { params: { id }, signal: options.signal });
    const job = () => {
      const awaitsQuorumUntil = options.follow === true ? transport.followsUntil : undefined;
      return transport.send({ ...request, unreachableMs: reconnectMs, awaitsQuorumUntil }, readJson<JobView>);
    };
    return followLogs({ transport, job, reconnectMs, silentMs: this.#silentMs }, id, options);
  }

  /** Returns lines of the log by their numbers. A negative `from` counts from the end. */
  logLines(
    id: string,
    query: QueryOf<'GET /v1/jobs/:id/logs/lines'> = {},
    { signal, ...others }: CallOptions = {},
  ): Promise<LogLinesView> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/jobs/:id/logs/lines', { params: { id }, query, signal });
  }

  /** Returns the number of lines, the sections and the first error of the log. */
  logOutline(
    id: string,
    query: QueryOf<'GET /v1/jobs/:id/logs/outline'> = {},
    { signal, ...others }: CallOptions = {},
  ): Promise<LogOutlineView> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/jobs/:id/logs/outline', { params: { id }, query, signal });
  }

  /** Returns the numbers of the lines that contain a text. It searches until it has `limit` lines or the log ends. */
  async searchLog(
    id: string,
    query: QueryOf<'GET /v1/jobs/:id/logs/search'>,
    { signal, ...others }: CallOptions = {},
  ): Promise<LogMatchesView> {
    this.#calls.ignoreOptions(others, query);
    const search = (part: typeof query): Promise<LogMatchesView> =>
      this.#calls.call('GET /v1/jobs/:id/logs/search', { params: { id }, query: part, signal });
    const limit = Number(query.limit ?? LOG_MATCHES);
    let found = await search({ ...query, limit });
    while (found.next !== null && found.lines.length < limit) {
      const more = await search({
        ...query,
        attempt: found.attempt,
        from: found.next,
        limit: limit - found.lines.length,
      });
      found = { ...more, lines: [...found.lines, ...more.lines] };
    }
    return found;
  }
}

async function* toLines(specs: readonly BatchJobSpec[] | AsyncIterable<BatchJobSpec>): AsyncGenerator<string, void> {
  for await (const spec of specs) yield JSON.stringify(spec);
}

/** Collects UTF-8 as text, up to a number of bytes. */
class BoundedText {
  readonly #decoder = new TextDecoder();
  readonly #maxBytes: number;
  #bytes = 0;
  #text = '';

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** @throws RangeError if the text exceeds its limit */
  add(data: Uint8Array): void {
    this.#bytes += data.length;
    if (this.#bytes > this.#maxBytes) {
      throw new RangeError(`the job wrote more than ${this.#maxBytes} bytes: raise maxOutputBytes, or follow its logs`);
    }
    this.#text += this.#decoder.decode(data, { stream: true });
  }

  end(): string {
    return this.#text + this.#decoder.decode();
  }
}
