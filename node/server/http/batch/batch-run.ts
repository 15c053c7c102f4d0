import type { Problem } from '../../../../src/api/views/views.ts';
import { ConditionVariable } from '../../../../src/async/wait.ts';
import { TIMED_OUT, withTimeout } from '../../../../src/async/with-timeout.ts';
import { toUtf8 } from '../../../../src/base/decode-text.ts';
import { assert, Rejection, unreachable } from '../../../../src/base/errors.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { parseJson } from '../../../../src/base/parse-json.ts';
import { refOfLine } from '../../../../src/jobs/batch-line.ts';
import { checkBatchLine } from '../../../../src/jobs/check-spec.ts';
import type { BatchKey } from '../../../../src/state/member.ts';
import type { SubmitItem, SubmitResult } from '../../service/jobs/submitter.ts';
import { createProblem, problemOf } from '../requests/problem.ts';
import { type ChunkLine, type LineNames, type NamedLine, settleLine, submitChunk } from './batch-chunk.ts';
import { type BatchText, type LineError, splitBatch } from './batch-splitter.ts';
import { type AnswerMemory, UnreadAnswers } from './unread-answers.ts';

/**
 * The maximum number of undecided chunks of one batch, which is enough to keep the log busy while the batch is read.
 */
const CHUNKS_IN_FLIGHT = 4;
/** When the buffer for answers is full, a batch ends if its client reads nothing for this long. */
const UNREAD_MS = 20_000;

export interface BatchDependencies {
  /**
   * Returns the identity of a line.
   * @param line the number of the line, counted from 1 over all requests of the batch
   */
  readonly identify: (line: number) => LineIdentity;
  readonly names: LineNames;
  readonly answerMemory: AnswerMemory;
  readonly submit: (items: readonly SubmitItem[]) => Promise<readonly SubmitResult[]>;
  /** Called for each chunk with the number of accepted and refused lines. */
  readonly onAnswered: (accepted: number, refused: number) => void;
  /** Called with an internal error, of which the client gets only the id of the request. */
  readonly onError: (error: unknown) => void;
}

/** The id of a line's job, and the key under which it may be repeated, if there is one. */
export interface LineIdentity {
  readonly id: JobId;
  readonly batch?: BatchKey;
}

export interface BatchRunOptions {
  /** The number of the first line. */
  readonly from: number;
  readonly requestId: string;
  readonly unreadMs?: number;
  readonly signal: AbortSignal;
}

/**
 * Reads jobs, proposes them in chunks and yields the answers in order while it reads. It pauses reading while too many
 * chunks are undecided. It keeps the answers that the client has not read, as far as there is memory for them.
 */
export async function* runBatch(
  dependencies: BatchDependencies,
  input: AsyncIterable<Buffer>,
  options: BatchRunOptions,
): AsyncGenerator<Uint8Array, void> {
  const splitter = splitBatch(LIMITS.batchLineBytes);
  const { names } = dependencies;
  const changed = new ConditionVariable();
  const answers: Promise<Uint8Array>[] = [];
  const unread = new UnreadAnswers(dependencies.answerMemory);
  let chunk: ChunkLine[] = [];
  /** Settles when every proposed line has its outcome. */
  let decided: Promise<unknown> = Promise.resolve();
  let jobs = options.from - 1;
  let inFlight = 0;
  let reading: 'on' | 'ended' | 'stopped' = 'on';

  function propose(): void {
    if (chunk.length === 0 || reading === 'stopped') return;
    const proposed = chunk;
    chunk = [];
    inFlight += 1;
    const submitted = submitChunk(proposed, decided, {
      names,
      submit: dependencies.submit,
      problemOf(error) {
        dependencies.onError(error);
        return problemOf(error, options.requestId);
      },
    });
    decided = Promise.all([decided, submitted]);
    answers.push(
      submitted.then(() => {
        const lines = Buffer.from(answerOf(proposed, dependencies));
        inFlight -= 1;
        if (reading !== 'stopped') unread.add(lines.length);
        // Lines that arrived meanwhile are proposed at once instead of waiting for a full chunk.
        if (inFlight === 0) propose();
        changed.notify();
        return lines;
      }),
    );
    changed.notify();
  }

  async function readTexts(): Promise<void> {
    for (let text = splitter.next(); text !== null && reading === 'on'; text = splitter.next()) {
      jobs += 1;
      if (chunk.length === 0 && unread.full && !(await hasRoom())) text = UNREAD;
      if (jobs > LIMITS.batchJobs) text = TOO_MANY;
      chunk.push(readLine(text, names, dependencies.identify(Math.min(jobs, LIMITS.batchJobs))));
      if (typeof text !== 'string' && text.kind === 'broken') reading = 'ended';
      if (chunk.length < LIMITS.batchChunkJobs) continue;
      propose();
      while (reading === 'on' && inFlight >= CHUNKS_IN_FLIGHT) await changed.next();
    }
  }

  /** Waits for room for further answers, as long as the client reads. */
  async function hasRoom(): Promise<boolean> {
    let moved = true;
    while (reading === 'on' && unread.full && moved)
      moved = (await withTimeout(changed.next(), options.unreadMs ?? UNREAD_MS)) !== TIMED_OUT;
    return moved || !unread.full;
  }

  async function read(): Promise<void> {
    for await (const { buffer, byteOffset, length } of toUtf8(input, 'the batch')) {
      splitter.push(Buffer.from(buffer, byteOffset, length));
      await readTexts();
      if (reading !== 'on') break;
      if (inFlight === 0) propose();
    }
    splitter.end();
    await readTexts();
  }

  function finishReading(): void {
    propose();
    if (reading === 'on') reading = 'ended';
    changed.notify();
  }

  function stop(): void {
    reading = 'stopped';
    changed.notify();
  }

  options.signal.addEventListener('abort', stop, { once: true });
  const readToEnd = read().then(
    () => {
      finishReading();
      return null;
    },
    (error: unknown) => {
      finishReading();
      return { error };
    },
  );
  try {
    for (;;) {
      const next = answers.shift();
      if (next !== undefined) {
        const lines = await next;
        yield lines;
        unread.add(-lines.length);
        changed.notify();
      } else if (reading === 'on' || (reading === 'ended' && chunk.length > 0)) {
        await changed.next();
      } else {
        break;
      }
    }
  } finally {
    stop();
    options.signal.removeEventListener('abort', stop);
    names.release();
    unread.release();
  }
  // After an abort, the reader may be blocked until the connection ends, so throw before waiting for it.
  options.signal.throwIfAborted();
  const failure = await readToEnd;
  if (failure !== null) throw failure.error;
}

const TOO_MANY: LineError = {
  kind: 'broken',
  detail: `a batch may have at most ${LIMITS.batchJobs} jobs; this job and the following ones were not submitted`,
};

const UNREAD: LineError = {
  kind: 'broken',
  detail:
    'the client has not read the responses, and this node has no memory for more; this job and the following ones were not submitted: read while sending, or send smaller batches',
};

/**
 * Parses and checks a line. The name of an invalid line is kept too, so that lines that refer to it are refused with
 * the reason.
 */
function readLine(text: BatchText, names: LineNames, identity: LineIdentity): ChunkLine {
  if (typeof text !== 'string') return refusedLine(identity, null, problemOfLineError(text));
  let name: NamedLine | null = null;
  try {
    const value = parseJson(text);
    const given = refOfLine(value);
    if (given !== null) name = names.add(given, identity.id);
    const spec = checkBatchLine(value);
    names.check(spec, name);
    return { ...identity, spec, name, outcome: null };
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    return refusedLine(identity, name, createProblem(error.code, error.message, error.details));
  }
}

function refusedLine(identity: LineIdentity, name: NamedLine | null, error: Problem): ChunkLine {
  const line: ChunkLine = { ...identity, spec: null, name, outcome: null };
  settleLine(line, { kind: 'refused', error });
  return line;
}

function problemOfLineError(error: LineError): Problem {
  switch (error.kind) {
    case 'oversized':
      return createProblem('tooLarge', `the job is larger than ${LIMITS.batchLineBytes} bytes`, {
        limit: { name: 'batchLineBytes', value: LIMITS.batchLineBytes },
      });
    case 'notUtf8':
      return createProblem('invalidRequest', 'the job is not UTF-8: save the file as UTF-8');
    case 'broken':
      if (error === TOO_MANY) {
        return createProblem('tooLarge', error.detail, { limit: { name: 'batchJobs', value: LIMITS.batchJobs } });
      }
      if (error === UNREAD) {
        const limit = { name: 'batchUnreadBytes', value: LIMITS.batchUnreadBytes };
        return createProblem('tooManyRequests', error.detail, { limit });
      }
      return createProblem('invalidRequest', error.detail);
    default:
      return unreachable(error);
  }
}

function answerOf(lines: readonly ChunkLine[], { onAnswered }: BatchDependencies): string {
  let text = '';
  let accepted = 0;
  for (const { outcome } of lines) {
    assert(outcome !== null, 'each line of a chunk has an outcome');
    if (outcome.kind === 'accepted') {
      accepted += 1;
      text += `{"id":"${outcome.id}"}\n`;
    } else text += errorLine(outcome.error);
  }
  onAnswered(accepted, lines.length - accepted);
  return text;
}

/** Formats the answer to a refused line, which is also the form of the last line of a batch whose reading failed. */
export function errorLine(problem: Problem): string {
  return `${JSON.stringify({ error: problem })}\n`;
}
