import type { BatchLine, Problem } from '../../api/views/views.ts';
import { ConditionVariable } from '../../async/wait.ts';
import { BatchNames } from './batch-names.ts';
import { toRequest } from '../http/calls.ts';
import { ApiError, isClientError, ProtocolError, UnreachableError } from '../http/client-error.ts';
import { readLines } from '../streams/event-stream.ts';
import { failureOf } from '../http/network-failure.ts';
import { randomKey } from '../http/portable.ts';
import { readChunks } from '../http/read-body.ts';
import { sleepBeforeRetry, type Transport } from '../http/transport.ts';

export interface BatchOptions {
  /**
   * Each line is accepted only once under one key, however often it is sent. By default the client generates a key, so
   * that it can continue after a lost connection.
   */
  readonly idempotencyKey?: string;
  /** The number of the first line, for a batch that is submitted in parts under one key. Default: 1. */
  readonly from?: number;
  readonly signal?: AbortSignal;
}

/**
 * The maximum number of jobs in one request. Only one request is in progress at a time, which keeps the jobs in order.
 */
const REQUEST_JOBS = 8192;
const REQUEST_CHARACTERS = 8 * 1024 * 1024;
const ANSWER_LINE_CHARACTERS = 64 * 1024;

/**
 * Submits lines of JSON, one job each, in requests of bounded size, and yields one answer for each in order. Lines are
 * sent as soon as no request is in progress, so the jobs of a slow source do not wait for more.
 *
 * Lines whose answers were lost with the connection are sent again under the same key. If that does not help, the
 * remaining lines of the request are answered with the code `outcomeUnknown`, because they may have been accepted. A
 * line that depends by `ref` on such a line is refused.
 * @param stop ends the generator while it waits for the source
 * @throws ApiError if a node refuses a whole request, UnreachableError, or the signal's reason; earlier answers stay
 * valid
 */
export async function* submitLines(
  transport: Transport,
  lines: AsyncIterable<string>,
  { idempotencyKey: key = randomKey(), from: first = 1, signal }: BatchOptions = {},
  stop?: AbortSignal,
): AsyncGenerator<BatchLine, void> {
  const queue = new LineQueue(lines);
  stop?.addEventListener('abort', () => queue.stop());
  const names = new BatchNames();
  try {
    for (let from = first; ;) {
      const taken = await queue.take();
      if (taken.length === 0) return;
      yield* submitNamed(transport, taken, { from, key, signal }, names);
      from += taken.length;
    }
  } finally {
    queue.stop();
  }
}

interface BatchRequest {
  /** The number of the first line. */
  readonly from: number;
  readonly key: string;
  readonly signal: AbortSignal | undefined;
}

/** A placeholder that nodes refuse. It replaces a line that must not become a job, to keep the line numbers. */
export const NO_JOB = 'null';

async function* submitNamed(
  transport: Transport,
  texts: readonly string[],
  request: BatchRequest,
  names: BatchNames,
): AsyncGenerator<BatchLine, void> {
  let prepared = texts.map((text) => names.prepare(text));
  const linesAfter = (answered: number): string[] => {
    // The node that gets the rest does not know the refs of the answered lines, so replace those refs by job ids.
    if (answered > 0) prepared = prepared.map((line, i) => (i < answered ? line : names.prepareAgain(line)));
    return prepared.slice(answered).map((line) => (line.kind === 'send' ? line.text : NO_JOB));
  };
  let index = 0;
  for await (const answer of submitRequest(transport, request, { count: texts.length, linesAfter })) {
    const line = prepared[index];
    index += 1;
    if (line?.kind === 'send' && line.ref !== null) names.note(line.ref, answer);
    yield line?.kind === 'refused' ? { error: line.error } : answer;
  }
}

/** How often the rest of a request is sent again without getting a further answer. */
const STALLED_RETRIES_MAX = 3;
/** The errors of a line that concern its node, so that another node may accept the line. */
const NODE_FAILURES: readonly string[] = ['noLeader', 'timedOut', 'stopping'];

async function* submitRequest(
  transport: Transport,
  { from, key, signal }: BatchRequest,
  { count, linesAfter }: { readonly count: number; readonly linesAfter: (answered: number) => readonly string[] },
): AsyncGenerator<BatchLine, void> {
  let answered = 0;
  let lost: Problem | null = null;
  for (let stalledRetries = 0; answered < count && stalledRetries <= STALLED_RETRIES_MAX;) {
    if (stalledRetries > 0) await sleepBeforeRetry(stalledRetries, signal);
    const before = answered;
    try {
      const left = { from: from + answered, key, signal };
      for await (const answer of sendLines(transport, linesAfter(answered), left)) {
        if (isNodeFailure(answer) && stalledRetries < STALLED_RETRIES_MAX) break;
        yield answer;
        answered += 1;
      }
      if (answered < count) lost = outcomeUnknown('the response ended early');
    } catch (error) {
      signal?.throwIfAborted();
      if (error instanceof ProtocolError || (error instanceof ApiError && !error.retryable)) throw error;
      if ((error instanceof UnreachableError || error instanceof ApiError) && lost === null) throw error;
      lost = outcomeUnknown(isClientError(error) ? error.message : failureOf(error).reason);
    }
    stalledRetries = answered > before ? 0 : stalledRetries + 1;
  }
  for (; answered < count; answered += 1) yield { error: lost ?? outcomeUnknown('no response was received') };
}

async function* sendLines(
  transport: Transport,
  lines: readonly string[],
  { from, key, signal }: BatchRequest,
): AsyncGenerator<BatchLine, void> {
  const response = await transport.send(
    {
      ...toRequest('POST /v1/jobs/batch', { query: { from }, repeat: 'unsent', signal }),
      body: () => `${lines.join('\n')}\n`,
      headers: {
        'content-type': 'application/x-ndjson',
        accept: 'application/x-ndjson',
        'idempotency-key': key,
      },
    },
    (answer) => answer,
  );
  let answered = 0;
  for await (const line of readLines(readChunks(response), ANSWER_LINE_CHARACTERS, 'ndjson')) {
    if (answered === lines.length)
      throw new ProtocolError('the response to a batch has more lines than the batch has jobs');
    const answer = parseAnswer(line);
    if (isNodeFailure(answer)) transport.leave(response.url);
    yield answer;
    answered += 1;
  }
}

function isNodeFailure(answer: BatchLine): boolean {
  return 'error' in answer && NODE_FAILURES.includes(answer.error.code);
}

function outcomeUnknown(why: string): Problem {
  const detail = `${why}; the job may or may not have been accepted`;
  return { type: 'about:blank', title: 'Outcome unknown', status: 0, code: 'outcomeUnknown', detail };
}

function parseAnswer(text: string): BatchLine {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === 'object' && value !== null && ('id' in value || 'error' in value)) return value as BatchLine;
  } catch (error) {
    if (isClientError(error)) throw error;
  }
  throw new ProtocolError('a line of the response to a batch is malformed');
}

/** Reads ahead, up to the size of one request, and skips empty lines. */
class LineQueue {
  readonly #source: AsyncIterator<string>;
  readonly #reading: Promise<void>;
  #lines: string[] = [];
  #characters = 0;
  #state: 'reading' | 'ended' | 'stopped' = 'reading';
  #failure: { readonly error: unknown } | null = null;
  readonly #changed = new ConditionVariable();

  constructor(source: AsyncIterable<string>) {
    this.#source = source[Symbol.asyncIterator]();
    this.#reading = this.#read();
  }

  /**
   * Waits for a line, and then removes and returns all that are ready. Returns none once the source has ended.
   * @throws whatever the source threw, once its earlier lines have been returned
   */
  async take(): Promise<readonly string[]> {
    while (this.#lines.length === 0 && this.#state === 'reading') await this.#changed.next();
    if (this.#state === 'stopped') return [];
    if (this.#lines.length === 0) {
      await this.#reading;
      if (this.#failure !== null) throw this.#failure.error;
    }
    const lines = this.#lines;
    this.#lines = [];
    this.#characters = 0;
    this.#changed.notify();
    return lines;
  }

  stop(): void {
    if (this.#state === 'stopped') return;
    this.#state = 'stopped';
    this.#changed.notify();
    // Nobody reads from a stopped queue, so an error while closing its source has no receiver.
    this.#source.return?.().catch(() => undefined);
  }

  async #read(): Promise<void> {
    try {
      while (this.#state === 'reading') {
        const next = await this.#source.next();
        if (next.done === true) break;
        if (next.value.trim() === '') continue;
        // Each job must be on one line. JSON allows newlines only between tokens, so a space can replace them.
        this.#lines.push(next.value.replaceAll('\n', ' '));
        this.#characters += next.value.length + 1;
        this.#changed.notify();
        while (this.#isFull() && this.#state === 'reading') await this.#changed.next();
      }
    } catch (error) {
      this.#failure = { error };
    } finally {
      if (this.#state === 'reading') this.#state = 'ended';
      this.#changed.notify();
    }
  }

  #isFull(): boolean {
    return this.#lines.length >= REQUEST_JOBS || this.#characters >= REQUEST_CHARACTERS;
  }
}
