import type { LogEvent, LogReadPosition } from '../../../../src/api/views/views.ts';
import { TIMED_OUT, withTimeout } from '../../../../src/async/with-timeout.ts';

/**
 * After this long without an event a comment is sent, which finds dead connections and keeps proxies from closing live
 * ones.
 */
const HEARTBEAT_MS = 15_000;

const HEARTBEAT = ': alive\n\n';

const END = 'event: end\ndata: {}\n\n';

const NO_BYTES = new Uint8Array(0);

type Stream = LogEvent['stream'];

/** `text` shows what is not UTF-8 with replacement characters; `base64` has every byte. */
export type LogEncoding = 'text' | 'base64';

export interface EventStreamOptions {
  readonly encoding: LogEncoding;
  readonly heartbeatMs?: number;
}

/**
 * Yields a log as server-sent events: `log` with `{stream, at, data}` or `{stream, at, base64}`, then `truncated` for
 * each output that was longer than is kept, and one `end`.
 */
export async function* encodeLogEvents(
  events: AsyncIterable<LogEvent>,
  signal: AbortSignal,
  { encoding, heartbeatMs = HEARTBEAT_MS }: EventStreamOptions,
): AsyncGenerator<string | Uint8Array, void> {
  const encoder = encoding === 'base64' ? new Base64Events() : new TextEvents();
  for await (const event of withHeartbeats(events, heartbeatMs)) {
    if (event === 'heartbeat') {
      yield HEARTBEAT;
      continue;
    }
    const encoded = event.truncated === true ? truncatedEvent(event) : encoder.encode(event);
    if (encoded.length > 0) yield encoded;
  }
  signal.throwIfAborted();
  yield encoder.finish() + END;
}

/** Encodes log events as text. A character that is split between two events of a stream is sent with the second one. */
class TextEvents {
  readonly #partial: Record<Stream, Uint8Array> = { stdout: NO_BYTES, stderr: NO_BYTES };
  #lastAt = '';

  encode({ stream, at, data, next }: LogEvent): string {
    this.#lastAt = at;
    const before = this.#partial[stream];
    const bytes = before.length === 0 ? data : Buffer.concat([before, data]);
    const whole = bytes.length - partialBytes(bytes);
    this.#partial[stream] = bytes.slice(whole);
    return textEvent(stream, at, decodeUtf8(bytes.subarray(0, whole)), next && this.#withoutPartial(next));
  }

  finish(): string {
    const { stdout, stderr } = this.#partial;
    return (
      textEvent('stdout', this.#lastAt, decodeUtf8(stdout)) + textEvent('stderr', this.#lastAt, decodeUtf8(stderr))
    );
  }

  /** Moves a position back by the bytes that were buffered, which a reader that reconnects has not received. */
  #withoutPartial({ attempt, stdout, stderr }: LogReadPosition): LogReadPosition {
    const { stdout: out, stderr: err } = this.#partial;
    return { attempt, stdout: Math.max(0, stdout - out.length), stderr: Math.max(0, stderr - err.length) };
  }
}

function decodeUtf8(bytes: Uint8Array): string {
  return new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
}

/** Returns how many bytes at the end belong to an incomplete UTF-8 character. */
function partialBytes(bytes: Uint8Array): number {
  for (let back = 1; back <= Math.min(3, bytes.length); back += 1) {
    const byte = bytes[bytes.length - back] ?? 0;
    if (byte < 0x80) return 0;
    if (byte < 0xc0) continue;
    return sequenceLength(byte) > back ? back : 0;
  }
  return 0;
}

/** Returns the number of bytes of a UTF-8 character, given the first of its several bytes. */
function sequenceLength(leadByte: number): number {
  if (leadByte >= 0xf0) return 4;
  return leadByte >= 0xe0 ? 3 : 2;
}

class Base64Events {
  /** All readers of one log get the same events, so each event is encoded once. */
  static readonly #encoded = new WeakMap<LogEvent, Uint8Array>();

  encode(event: LogEvent): Uint8Array {
    const known = Base64Events.#encoded.get(event);
    if (known !== undefined) return known;
    const { stream, at, data, next } = event;
    const encoded = Buffer.from(logEvent({ stream, at, base64: data.toBase64() }, next));
    Base64Events.#encoded.set(event, encoded);
    return encoded;
  }

  finish(): string {
    return '';
  }
}

function textEvent(stream: Stream, at: string, data: string, next?: LogReadPosition): string {
  return data === '' ? '' : logEvent({ stream, at, data }, next);
}

function truncatedEvent({ stream, at }: LogEvent): string {
  return `event: truncated\ndata: ${JSON.stringify({ stream, at })}\n\n`;
}

/**
 * Formats a `log` event. Its id says where to continue: `ATTEMPT.STDOUT.STDERR`, with the number of bytes of each
 * output before that position.
 */
function logEvent(fields: object, next: LogReadPosition | undefined): string {
  const id = next === undefined ? '' : `id: ${next.attempt}.${next.stdout}.${next.stderr}\n`;
  return `${id}event: log\ndata: ${JSON.stringify(fields)}\n\n`;
}

async function* withHeartbeats<Item>(
  items: AsyncIterable<Item>,
  everyMs: number,
): AsyncGenerator<Item | 'heartbeat', void> {
  const iterator = items[Symbol.asyncIterator]();
  let pending = iterator.next();
  let finished = false;
  try {
    for (;;) {
      const next = await withTimeout(pending, everyMs);
      if (next === TIMED_OUT) {
        yield 'heartbeat';
        continue;
      }
      if (next.done === true) {
        finished = true;
        return;
      }
      yield next.value;
      pending = iterator.next();
    }
  } finally {
    if (!finished) {
      // The producer may be blocked until the signal reaches it. Nothing waits for it here.
      pending.catch(() => undefined);
      // The reader has left, so there is nobody to report an error to.
      iterator.return?.().catch(() => undefined);
    }
  }
}
