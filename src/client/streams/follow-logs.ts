import type { JobView, LogEvent } from '../../api/views/views.ts';
import { isFinalView } from '../../api/views/views.ts';
import { toRequest } from '../http/calls.ts';
import { ApiError, OutcomeUnknownError, ProtocolError } from '../http/client-error.ts';
import { CONNECTION_TRIES, type EventSource, LostConnection, parseObject, readConnection } from './event-connection.ts';
import { decodeBase64 } from '../http/portable.ts';
import { sleepBeforeRetry } from '../http/transport.ts';

export interface LogOptions {
  readonly stream?: 'stdout' | 'stderr' | 'both';
  /** Keeps streaming until the job is final, through its retries unless `attempt` names one. */
  readonly follow?: boolean;
  /** Starts with this number of lines from the end. */
  readonly tail?: number;
  /** The number of the attempt. Default: the last one. */
  readonly attempt?: number;
  /** The attempt to start with, if `attempt` is left out. It saves a request for a job that was just submitted. */
  readonly fromAttempt?: number;
  /** Receives the final job if following the log has fetched it, which saves the request of `wait`. */
  readonly onFinal?: (job: JobView) => void;
  readonly signal?: AbortSignal;
}

/** Part of a job's output, with the attempt that wrote it. */
export interface LogChunk extends LogEvent {
  readonly attempt: number;
}

export interface LogSource extends EventSource {
  readonly job: () => Promise<JobView>;
}

/**
 * Reads the output of a job, each byte once, over as many connections as needed. When the log of an attempt was lost
 * with its machine and the job has a later attempt, reading continues there. It fails only if the last log is lost.
 */
export async function* followLogs(source: LogSource, id: string, options: LogOptions): AsyncGenerator<LogChunk, void> {
  const first = options.attempt ?? options.fromAttempt ?? Math.max(1, (await source.job()).attempts.length);
  const followsRetries = options.follow === true && options.attempt === undefined;
  let missing: { readonly attempt: number; readonly error: ApiError } | null = null;
  for (let attempt = first; ; attempt += 1) {
    // `tail` is for the first attempt only: everything that a retry writes is new.
    const tail = attempt === first ? options.tail : undefined;
    try {
      yield* followAttempt(source, id, attempt, { ...options, tail });
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      // `notFound` for a later attempt means that the job ended without that attempt, so there is nothing more to read.
      const isOver = attempt > first && error.code === 'notFound';
      if (isOver && missing?.attempt === attempt - 1) throw missing.error;
      if (isOver) return;
      if (error.code !== 'logUnavailable' || !followsRetries) throw error;
      missing = { attempt, error };
    }
    if (!followsRetries) return;
    const job = await source.job();
    if (!isFinalView(job) || job.attempts.length > attempt) continue;
    if (missing?.attempt === job.attempts.length) throw missing.error;
    options.onFinal?.(job);
    return;
  }
}

type AttemptOptions = Omit<LogOptions, 'tail'> & { readonly tail: number | undefined };

async function* followAttempt(
  source: LogSource,
  id: string,
  attempt: number,
  options: AttemptOptions,
): AsyncGenerator<LogChunk, void> {
  const seen = { stdout: 0, stderr: 0 };
  let lastId = '';
  let idleTries = 0;
  for (;;) {
    // A server that sends no event ids starts from the beginning again, so skip the bytes that were already yielded.
    const skip = lastId === '' ? { ...seen } : { stdout: 0, stderr: 0 };
    let progressed = false;
    try {
      for await (const { event, id: eventId } of readAttempt(source, { id, attempt, lastId }, options)) {
        lastId = eventId;
        const { stream } = event;
        const data = event.data.subarray(Math.min(skip[stream], event.data.length));
        skip[stream] -= event.data.length - data.length;
        if (data.length === 0 && event.truncated !== true) continue;
        progressed = true;
        seen[stream] += data.length;
        yield { ...event, data, attempt };
      }
      return;
    } catch (error) {
      if (!(error instanceof LostConnection)) throw error;
      options.signal?.throwIfAborted();
      // Without an event id, a new request for the `tail` may start at another line, so its rest cannot be separated
      // from what was already yielded.
      const resumable = lastId !== '' || options.tail === undefined || seen.stdout + seen.stderr === 0;
      idleTries = progressed || error.wasStable ? 0 : idleTries + 1;
      if (!resumable || idleTries > CONNECTION_TRIES) {
        throw new OutcomeUnknownError('the log', error.message, { cause: error });
      }
      await sleepBeforeRetry(Math.max(1, idleTries), options.signal);
    }
  }
}

async function* readAttempt(
  source: LogSource,
  { id, attempt, lastId }: { readonly id: string; readonly attempt: number; readonly lastId: string },
  { stream, follow, tail, signal }: AttemptOptions,
): AsyncGenerator<{ readonly event: LogEvent; readonly id: string }, void> {
  const query = { stream: stream ?? 'both', attempt, follow: follow === true ? 'true' : undefined, tail } as const;
  const { path } = toRequest('GET /v1/jobs/:id/logs', { params: { id }, query });
  const accept = 'text/event-stream; encoding=base64';
  const headers: Record<string, string> = lastId === '' ? {} : { 'last-event-id': lastId };
  for await (const { event, data, id: eventId } of readConnection(source, { path, accept, headers, follow, signal })) {
    if (event === 'end') return;
    if (event === 'log') yield { event: parseLogEvent(data), id: eventId };
    if (event === 'truncated') yield { event: parseTruncation(data), id: eventId };
  }
}

function parseLogEvent(text: string): LogEvent {
  const { stream, at, data, base64 } = parseObject(text) as {
    readonly stream: unknown;
    readonly at: unknown;
    /** Text, from a server that does not send the bytes themselves. */
    readonly data?: unknown;
    readonly base64?: unknown;
  };
  if ((stream !== 'stdout' && stream !== 'stderr') || typeof at !== 'string') throw badEvent();
  if (typeof base64 === 'string') return { stream, at, data: decodeBase64(base64) };
  if (typeof data === 'string') return { stream, at, data: new TextEncoder().encode(data) };
  throw badEvent();
}

function parseTruncation(text: string): LogEvent {
  const { stream, at } = parseObject(text) as { readonly stream: unknown; readonly at: unknown };
  if ((stream !== 'stdout' && stream !== 'stderr') || typeof at !== 'string') throw badEvent();
  return { stream, at, data: new Uint8Array(0), truncated: true };
}

function badEvent(): ProtocolError {
  return new ProtocolError('a log event is malformed');
}
