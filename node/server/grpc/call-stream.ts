import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { ACCEPTED_ENCODINGS, MessageReader } from './message-frames.ts';
import { CallStatus, status } from './status.ts';

const HEADERS = {
  ':status': 200,
  'content-type': 'application/grpc+proto',
  'grpc-accept-encoding': ACCEPTED_ENCODINGS,
};
const SUCCESS = { 'grpc-status': status.OK };

const UNIT_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };
/** A timer with a longer delay would fire at once. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

/** The headers of a call. */
export interface Metadata {
  /**
   * Returns the values of a header, as bytes if its name ends with `-bin`.
   * @param name the name in lower case
   */
  get(name: string): readonly (string | Buffer)[];
}

/** One call as a stream of HTTP/2: https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md */
export class CallStream {
  readonly metadata: Metadata;
  readonly #stream: ServerHttp2Stream;
  readonly #headers: IncomingHttpHeaders;
  readonly #onEnd: (() => void)[] = [];
  #reader: MessageReader | null = null;
  #drained: (() => void) | null = null;
  #state: 'open' | 'ended' = 'open';

  constructor(stream: ServerHttp2Stream, headers: IncomingHttpHeaders) {
    this.#stream = stream;
    this.#headers = headers;
    this.metadata = { get: (name) => readHeaderValues(name, headers[name]) };
    stream.on('close', () => this.#release());
    const timeout = headers['grpc-timeout'];
    if (timeout !== undefined) this.#endAfter(String(timeout));
  }

  /** False once the status is decided or the client has left. */
  get isOpen(): boolean {
    // A stream closes some time before it emits `close`, so check its flags too.
    if (this.#stream.closed || this.#stream.destroyed) this.#release();
    return this.#state === 'open';
  }

  /** Calls the listener once, when the call is no longer open. If the call has already ended, that is at once. */
  onEnd(listener: () => void): void {
    if (this.isOpen) this.#onEnd.push(listener);
    else listener();
  }

  /**
   * Returns the next message, or null after the last one. Nothing is read from the stream before the first call.
   * @throws CallStatus
   */
  async receive(): Promise<Buffer | null> {
    this.#expectOpen();
    this.#reader ??= new MessageReader(this.#stream, String(this.#headers['grpc-encoding'] ?? 'identity'));
    const message = await this.#reader.next();
    // The body of a stream that was reset ends like a complete one, so check again.
    this.#expectOpen();
    return message;
  }

  /** Resolves once the client has accepted enough of the earlier messages, or the call has ended. */
  async waitForDrain(): Promise<void> {
    if (!this.isOpen || !this.#stream.writableNeedDrain) return;
    await new Promise<void>((resolve) => {
      this.#drained = resolve;
      this.#stream.once('drain', resolve);
    });
  }

  /** Sends the parts of one message. Does nothing once the call has ended. */
  send(parts: readonly Uint8Array[]): void {
    if (!this.isOpen) return;
    const stream = this.#stream;
    if (!stream.headersSent) stream.respond(HEADERS, { waitForTrailers: true });
    stream.cork();
    for (const part of parts) stream.write(part);
    stream.uncork();
  }

  /**
   * Sends the status after the messages so far. Only the first status counts.
   * @param failure null for success
   */
  end(failure: CallStatus | null): void {
    if (!this.isOpen) return;
    const stream = this.#stream;
    const trailers =
      failure === null ? SUCCESS : { 'grpc-status': failure.code, 'grpc-message': encodeURI(failure.details) };
    if (stream.headersSent) {
      stream.once('wantTrailers', () => stream.sendTrailers(trailers));
      stream.end();
    } else stream.respond({ ...HEADERS, ...trailers }, { endStream: true });
    this.#release();
  }

  #expectOpen(): void {
    if (!this.isOpen) throw new CallStatus(status.CANCELLED, 'cancelled');
  }

  #endAfter(timeout: string): void {
    const [, amount, unit = ''] = /^(\d{1,15}) *([HMSmun])$/.exec(timeout) ?? [];
    const ms = Number(amount) * (UNIT_MS[unit] ?? Number.NaN);
    if (Number.isNaN(ms)) this.end(new CallStatus(status.INTERNAL, `grpc-timeout is not valid: ${timeout}`));
    else if (ms <= LONGEST_TIMER_MS) {
      const timer = setTimeout(() => this.end(new CallStatus(status.DEADLINE_EXCEEDED, 'Deadline exceeded')), ms);
      this.onEnd(() => clearTimeout(timer));
    }
  }

  #release(): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#reader?.stop();
    // A stream closes only when its request has been read, so discard the rest.
    this.#stream.resume();
    this.#drained?.();
    for (const listener of this.#onEnd) listener();
  }
}

function readHeaderValues(name: string, header: string | readonly string[] | undefined): readonly (string | Buffer)[] {
  const values = typeof header === 'string' ? [header] : (header ?? []);
  if (!name.endsWith('-bin')) return values;
  return values.flatMap((joined) => joined.split(',')).map((value) => Buffer.from(value, 'base64'));
}
