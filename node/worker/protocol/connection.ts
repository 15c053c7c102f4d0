import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { decodeError, encodeError } from '../../platform/libp2p/error-codec.ts';
import type {
  CallDeclaration,
  NotificationDeclaration,
  StreamDeclaration,
} from '../../platform/messages/declarations.ts';
import { RateLimiter } from '../../platform/rate-limiter.ts';
import { ByteStream, type StreamLink } from './byte-stream.ts';
import { decodeFrame, encodeFrame, type SessionFrame } from './frames.ts';
import { checkSessionMessage, type SessionHandlers } from './handlers.ts';

export const SESSION_PATH = '/v1/workers/session';
/** The subprotocol of the WebSocket. It names the format of frames; `hello` carries the version of the messages. */
export const SESSION_PROTOCOL = 'quorate.worker.v1';
/** The largest message that each side accepts: the `maxPayload` of its WebSocket. */
export const MESSAGE_BYTES_MAX = { member: 1024 * 1024, worker: 256 * 1024 * 1024 } as const;

/** The limits on the calls that one side handles at the same time, and on the open streams of a connection. */
const CALLS_MAX = 256;
const STREAMS_MAX = 256;
/** With more than this unsent, the other side is considered to have stopped reading. */
const UNSENT_BYTES_MAX = 16 * 1024 * 1024;
/**
 * The number of bytes that a member reads from one worker per second. Each message counts as at least
 * `MESSAGE_COST_BYTES`.
 */
const READ_BYTES_PER_SECOND = 8 * 1024 * 1024;
const MESSAGE_COST_BYTES = 8 * 1024;
/**
 * The time spent handling a message counts against the worker's rate limit, multiplied by `factor`. The cost is capped,
 * because the process may have been paused.
 */
const HANDLING_COST = { factor: 10, maxMs: 500 } as const;
/** The limit on the keys, values and list items in one message of a worker. */
const MESSAGE_VALUES_MAX = 20_000;
const CALL_MS = 30_000;
/** How long the other side has to read why the connection ends. */
const CLOSE_MS = 2_000;

export type SessionFailure = Rejection | Fault;

export interface ConnectionDependencies<Peer> {
  /** A WebSocket that is already open. */
  readonly socket: WebSocket;
  readonly handlers: SessionHandlers<Peer>;
  /** The value that is passed to each handler. */
  readonly peer: Peer;
  /**
   * Called before each handler.
   * @throws Rejection to refuse the message
   */
  readonly admit?: (name: string) => void;
  /** Called with each error of a handler, and for calls that are refused before they reach one. */
  readonly failed?: (name: string, error: unknown) => void;
  /** Called when reading pauses because the worker sends too much. */
  readonly throttled?: () => void;
}

/** Calls, notifications and byte streams in both directions over one WebSocket. It has no timer while it is idle. */
export class Connection<Peer = unknown> {
  /** Resolves with the reason once the connection has ended. A `Rejection` is a decision of one side. */
  readonly closed: Promise<SessionFailure>;
  readonly #dependencies: Omit<ConnectionDependencies<never>, 'peer' | 'handlers'>;
  readonly #handlers: SessionHandlers<unknown>;
  readonly #peer: unknown;
  readonly #side: 'member' | 'worker';
  readonly #ended = new AbortController();
  readonly #resolveClosed: (reason: SessionFailure) => void;
  readonly #waiting = new Map<number, PromiseWithResolvers<unknown>>();
  readonly #streams = new Map<number, ByteStream>();
  readonly #link: StreamLink = {
    send: (frame, written) => this.#send(frame, written),
    closed: (id) => this.#streams.delete(id),
  };
  /** The ids of a member are even, those of a worker odd. */
  #nextId: number;
  #activeCalls = 0;
  #heardAt = performance.now();
  /** Limits the rate of reading, with costs in milliseconds. It allows a burst of one second's worth. */
  readonly #readCost = new RateLimiter(() => performance.now(), { everyMs: 1, burst: 1000 });
  #wasClosedByPeer = false;
  #pinged: 'no' | 'waiting' = 'no';

  constructor(dependencies: ConnectionDependencies<Peer>, { side }: { readonly side: 'member' | 'worker' }) {
    const { promise, resolve } = Promise.withResolvers<SessionFailure>();
    this.closed = promise;
    this.#resolveClosed = resolve;
    this.#dependencies = dependencies;
    this.#handlers = dependencies.handlers as SessionHandlers<unknown>;
    this.#peer = dependencies.peer;
    this.#side = side;
    this.#nextId = side === 'member' ? 0 : 1;
    const { socket } = dependencies;
    socket.on('message', (message: Buffer) => this.#receive(message));
    socket.on('ping', () => this.#noteReceived(0));
    socket.on('pong', () => {
      this.#pinged = 'no';
      this.#noteReceived(0);
    });
    socket.on('error', (error) => this.close(new Fault('peerUnreachable', `the connection failed: ${error.message}`)));
    socket.on('close', (code) => this.#end(new Fault('peerUnreachable', `the connection was closed (${code})`)));
  }

  /** Aborted, with the reason, when the connection ends. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** Whether the other side has closed the connection, and sent the reason. */
  get wasClosedByPeer(): boolean {
    return this.#wasClosedByPeer;
  }

  /** The time since anything arrived. */
  get silentMs(): number {
    return performance.now() - this.#heardAt;
  }

  /**
   * Calls a handler of the other side, and returns its answer.
   * @throws what the handler threw; Rejection `notSupported` if the other side does not know the call; Fault `timedOut`
   * or `peerUnreachable` if the outcome is unknown
   */
  async call<Request, Answer>(
    { name, answer }: CallDeclaration<Request, Answer>,
    body: NoInfer<Request>,
    { timeoutMs = CALL_MS }: { readonly timeoutMs?: number } = {},
  ): Promise<Answer> {
    if (this.signal.aborted) throw this.#endedFault();
    const id = this.#newId();
    const waiting = Promise.withResolvers<unknown>();
    this.#waiting.set(id, waiting);
    try {
      this.#send({ kind: 'call', id, name, body });
      const value = await withTimeout(waiting.promise, timeoutMs);
      if (value === TIMED_OUT) throw new Fault('timedOut', `the call ${name} was not answered in time`);
      return checkSessionMessage(name, answer, value);
    } finally {
      this.#waiting.delete(id);
    }
  }

  /** Sends a notification. It is lost if the connection has ended, and ignored by a version that does not know it. */
  notify<Body>({ name }: NotificationDeclaration<Body>, body: NoInfer<Body>): void {
    this.#send({ kind: 'notify', name, body });
  }

  /**
   * Opens a stream, without waiting for the other side. The boundaries of writes are not kept. A refusal, or the end of
   * the connection, destroys the stream with a `Rejection` or `Fault`.
   */
  open<Request>({ name }: StreamDeclaration<Request>, body: NoInfer<Request>): Duplex {
    const id = this.#newId();
    const stream = new ByteStream(this.#link, id);
    if (this.signal.aborted) stream.abandon(this.#endedFault());
    else if (this.#streams.size >= STREAMS_MAX) stream.abandon(tooMany('streams', STREAMS_MAX));
    else {
      this.#streams.set(id, stream);
      this.#send({ kind: 'open', id, name, body });
    }
    return stream;
  }

  /** Sends a ping, or ends the connection if the previous one was not answered. Call it at intervals. */
  ping(): void {
    if (this.signal.aborted) return;
    if (this.#pinged === 'waiting') return this.close(new Fault('timedOut', 'a ping was not answered'));
    this.#pinged = 'waiting';
    this.#dependencies.socket.ping();
  }

  /** Ends the connection. The other side's `closed` resolves with the same reason, if it still reads. */
  close(reason: SessionFailure): void {
    if (this.signal.aborted) return;
    this.#dependencies.socket.send(encodeFrame({ kind: 'close', error: encodeError(reason) }), () => {});
    this.#end(reason);
  }

  #end(reason: SessionFailure): void {
    if (this.signal.aborted) return;
    const { socket } = this.#dependencies;
    this.#ended.abort(reason);
    this.#resolveClosed(reason);
    const error = this.#endedFault();
    for (const { reject } of this.#waiting.values()) reject(error);
    for (const stream of this.#streams.values()) stream.abandon(error, 'afterReading');
    if (socket.readyState === socket.CLOSED) return;
    socket.close();
    setTimeout(() => socket.terminate(), CLOSE_MS).unref();
  }

  #endedFault(): Fault {
    return new Fault('peerUnreachable', `the session has ended: ${(this.signal.reason as SessionFailure).message}`);
  }

  #newId(): number {
    return (this.#nextId += 2);
  }

  #send(frame: SessionFrame, written?: () => void): void {
    if (this.signal.aborted) return;
    const { socket } = this.#dependencies;
    if (socket.bufferedAmount > UNSENT_BYTES_MAX) return this.#endAsStalled();
    const message = encodeFrame(frame);
    if (this.#side === 'worker' && message.length > MESSAGE_BYTES_MAX.member)
      throw new Rejection('tooLarge', `a message to a member may have at most ${MESSAGE_BYTES_MAX.member} bytes`);
    socket.send(message, written);
  }

  #endAsStalled(): void {
    this.#end(new Fault('overloaded', 'the other side does not read what is sent to it'));
    this.#dependencies.socket.terminate();
  }

  /**
   * Notes that something has arrived, and charges its cost. A worker that sends too much is read more slowly, so that
   * nothing is lost and only that worker waits.
   */
  #noteReceived(bytes: number, handlingMs = 0): void {
    this.#heardAt = performance.now();
    if (this.#side === 'worker' || this.signal.aborted) return;
    const { socket, throttled } = this.#dependencies;
    // The library answers pings by itself, so unsent data can grow without passing the check in `#send`.
    if (socket.bufferedAmount > 2 * UNSENT_BYTES_MAX) return this.#endAsStalled();
    const costMs = Math.max(
      (1000 * Math.max(bytes, MESSAGE_COST_BYTES)) / READ_BYTES_PER_SECOND,
      Math.min(handlingMs * HANDLING_COST.factor, HANDLING_COST.maxMs),
    );
    this.#readCost.reserve(costMs);
    if (this.#readCost.delayMs() === 0 || socket.isPaused) return;
    socket.pause();
    throttled?.();
    this.#resumeWhenPaid();
  }

  #resumeWhenPaid(): void {
    const leftMs = this.#readCost.delayMs();
    if (leftMs <= 0) this.#dependencies.socket.resume();
    else setTimeout(() => this.#resumeWhenPaid(), leftMs).unref();
  }

  #receive(message: Buffer): void {
    if (this.signal.aborted) return;
    const began = performance.now();
    try {
      const frame = decodeFrame(message, this.#side === 'member' ? MESSAGE_VALUES_MAX : Infinity);
      if (frame !== null) this.#dispatch(frame);
    } catch (error) {
      this.#dependencies.failed?.('frame', error);
      this.close(decodeError(encodeError(error)));
    }
    this.#noteReceived(message.length, performance.now() - began);
  }

  #dispatch(frame: SessionFrame): void {
    switch (frame.kind) {
      case 'call':
        return void this.#answer(frame);
      case 'answer':
        return this.#waiting.get(frame.id)?.resolve(frame.body);
      case 'failure':
        return this.#waiting.get(frame.id)?.reject(decodeError(frame.error));
      case 'notify':
        this.#dependencies.admit?.(frame.name);
        return this.#handlers.notifications.get(frame.name)?.(frame.body, this.#peer);
      case 'open':
        if (frame.id % 2 === this.#nextId % 2 || this.#streams.has(frame.id))
          throw new Rejection('invalidRequest', 'a stream was opened with an id that is not free');
        return void this.#accept(frame);
      case 'close':
        this.#wasClosedByPeer = true;
        return this.#end(decodeError(frame.error));
      case 'data':
      case 'credit':
      case 'end':
      case 'reset':
        return this.#streams.get(frame.id)?.receive(frame);
    }
  }

  async #answer({ id, name, body }: Extract<SessionFrame, { kind: 'call' }>): Promise<void> {
    const handler = this.#handlers.calls.get(name);
    this.#activeCalls++;
    try {
      if (handler === undefined) throw unknown(name);
      this.#dependencies.admit?.(name);
      if (this.#activeCalls > CALLS_MAX) throw tooMany('calls', CALLS_MAX);
      this.#send({ kind: 'answer', id, body: await handler(body, this.#peer, this.signal) });
    } catch (error) {
      this.#dependencies.failed?.(handler === undefined ? 'unknown' : name, error);
      this.#send({ kind: 'failure', id, error: encodeError(error) });
    } finally {
      this.#activeCalls--;
    }
  }

  async #accept({ id, name, body }: Extract<SessionFrame, { kind: 'open' }>): Promise<void> {
    const handler = this.#handlers.streams.get(name);
    const stream = new ByteStream(this.#link, id);
    try {
      if (handler === undefined) throw unknown(name);
      this.#dependencies.admit?.(name);
      if (this.#streams.size >= STREAMS_MAX) throw tooMany('streams', STREAMS_MAX);
      this.#streams.set(id, stream);
      await handler(body, stream, this.#peer);
    } catch (error) {
      this.#dependencies.failed?.(handler === undefined ? 'unknown' : name, error);
      stream.destroy(decodeError(encodeError(error)));
    }
  }
}

function unknown(name: string): Rejection {
  return new Rejection('notSupported', `the other side does not know the message ${name}; upgrade it`);
}

function tooMany(what: string, max: number): Fault {
  return new Fault('overloaded', `a session may have at most ${max} ${what} at the same time`);
}
