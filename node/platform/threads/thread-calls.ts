import { MessagePort, parentPort, type Transferable } from 'node:worker_threads';
import { assert, Fault } from '../../../src/base/errors.ts';
import { fromPlain, type PlainError, toPlain } from './plain-error.ts';
import { gathered, type StreamMessage, ThreadStreams } from './thread-streams.ts';

type Bytes = AsyncIterable<Uint8Array<ArrayBuffer>>;
type Arguments<Method> = Method extends (...args: infer Args) => unknown ? Args : never;

interface Call {
  readonly kind: 'call';
  readonly id: number;
  /** A name, or a path such as `uploads.begin`. */
  readonly method: string;
  readonly args: unknown[];
  /** The position of the signal among the arguments, or -1. */
  readonly signalAt: number;
  /** The position of the stream among the arguments, or -1. The stream has the id of the call. */
  readonly streamAt: number;
}

type Message =
  | Call
  | { readonly kind: 'notify'; readonly method: string; readonly args: unknown[] }
  | { readonly kind: 'abort'; readonly id: number }
  | { readonly kind: 'result'; readonly id: number; readonly result: unknown }
  /** `fields` are the other properties of the result, or null if the result is the stream itself. */
  | { readonly kind: 'streamResult'; readonly id: number; readonly stream: number; readonly fields: object | null }
  | { readonly kind: 'error'; readonly id: number; readonly error: PlainError }
  | StreamMessage;

/** A `MessagePort` or a `Worker` of Node. */
interface Port {
  postMessage(message: Message, transfer: readonly Transferable[]): void;
  on(event: 'message' | 'close', listener: (message: Message) => void): unknown;
}

interface PendingCall {
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: Error) => void;
  readonly removeAbortListener: () => void;
}

/**
 * One end of a connection between two threads, each of which can call the methods that the other serves. Calls start in
 * the order in which they were made. Rejections and faults keep their class and code.
 *
 * Arguments and results are cloned, with these exceptions:
 * - One argument may be an `AbortSignal`.
 * - One argument may be a stream of bytes. Its chunks are copied, and it is closed when the call ends.
 * - An argument that is a `MessagePort` is transferred.
 * - The result, or its property `stream`, may be a stream of bytes. Its chunks are transferred, so each must have an
 *   ArrayBuffer of its own; `gathered` ensures that.
 */
export class ThreadConnection<Remote extends object = object> {
  /** The methods that the other thread serves. */
  readonly remote = forwardCalls<Remote>((method, args) => this.call(method, args));
  readonly #port: Port;
  readonly #streams = new ThreadStreams((message, transfer) => this.#post(message, transfer));
  readonly #pending = new Map<number, PendingCall>();
  /** The running calls of the other thread that have a signal. */
  readonly #abortable = new Map<number, AbortController>();
  #methods: () => object | Promise<object> = () => ({});
  /** The last id that this end has given to one of its calls or streams. */
  #lastId = 0;
  #closeReason: Error | null = null;

  constructor(port: Port) {
    this.#port = port;
    port.on('message', (message) => this.#receive(message));
    port.on('close', () => this.close(new Fault('stopping', 'the other thread has ended')));
  }

  get isClosed(): boolean {
    return this.#closeReason !== null;
  }

  /**
   * Sets the methods that the other thread can call. Call this before the first message arrives, so in the same turn as
   * the constructor.
   */
  serve<Methods extends object>(methods: Methods): void {
    this.#methods = () => methods;
  }

  /**
   * Serves methods like `serve`, but opens them at the first call. If that fails, so does the call, and the next one
   * tries again.
   */
  serveLazily<Methods extends object>(open: () => Promise<Methods>): void {
    let opening: Promise<Methods> | null = null;
    this.#methods = () =>
      (opening ??= open().catch((error: unknown) => {
        opening = null;
        throw error;
      }));
  }

  /** Calls a method of the other thread by its name. This is the untyped form of `remote`. */
  async call(method: string, given: readonly unknown[]): Promise<unknown> {
    if (this.#closeReason !== null) throw this.#closeReason;
    const signalAt = given.findIndex((arg) => arg instanceof AbortSignal);
    const streamAt = given.findIndex(isStream);
    const signal = given[signalAt] as AbortSignal | undefined;
    signal?.throwIfAborted();
    const id = (this.#lastId += 1);
    const args = given.map((arg, at) => (at === signalAt || at === streamAt ? null : arg));
    const ports = given.filter((arg) => arg instanceof MessagePort);
    this.#post({ kind: 'call', id, method, args, signalAt, streamAt }, ports);

    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const abort = (): void => this.#post({ kind: 'abort', id });
    signal?.addEventListener('abort', abort);
    this.#pending.set(id, { resolve, reject, removeAbortListener: () => signal?.removeEventListener('abort', abort) });
    return await (streamAt < 0 ? promise : this.#sendUntil(promise, id, given[streamAt] as Bytes));
  }

  /** Makes a call with plain arguments that gets no answer, which saves a message. The method must not fail. */
  notify<Name extends keyof Remote & string>(method: Name, ...args: Arguments<Remote[Name]>): void {
    this.#post({ kind: 'notify', method, args });
  }

  /** Fails all pending and later calls and streams with this reason, and aborts the calls of the other thread. */
  close(reason: Error): void {
    if (this.#closeReason !== null) return;
    this.#closeReason = reason;
    this.#streams.fail(reason);
    for (const id of this.#pending.keys()) this.#endCall(id)?.reject(reason);
    for (const controller of this.#abortable.values()) controller.abort();
  }

  #post(message: Message, transfer: readonly Transferable[] = []): void {
    if (!this.isClosed) this.#port.postMessage(message, transfer);
  }

  #receive(message: Message): void {
    // The last notifications of a thread that has crashed are still delivered: they may be log lines.
    if (this.isClosed && message.kind !== 'notify') return;
    switch (message.kind) {
      case 'call':
        return void this.#answer(message);
      case 'notify':
        return void this.#invoke(message);
      case 'abort':
        return this.#abortable.get(message.id)?.abort();
      case 'result':
        return this.#endCall(message.id)?.resolve(message.result);
      case 'streamResult': {
        const { id, fields } = message;
        const call = this.#pending.get(id);
        this.#pending.delete(id);
        const stream = this.#streams.receive(message.stream, call?.removeAbortListener);
        return call?.resolve(fields === null ? stream : { ...fields, stream });
      }
      case 'error':
        return this.#endCall(message.id)?.reject(fromPlain(message.error));
      default:
        return this.#streams.onMessage(message);
    }
  }

  #endCall(id: number): PendingCall | undefined {
    const call = this.#pending.get(id);
    this.#pending.delete(id);
    call?.removeAbortListener();
    return call;
  }

  /** Sends the stream argument of a call until its answer arrives. */
  async #sendUntil(answer: Promise<unknown>, id: number, source: Bytes): Promise<unknown> {
    let sourceError: unknown = null;
    void this.#streams.send(id, gathered(source)).then((error) => (sourceError = error));
    try {
      return await answer;
    } catch (error) {
      // The caller gets the original error of its source, not the copy that came back.
      throw sourceError ?? error;
    } finally {
      // This does not wait for the source, which may never yield again.
      this.#streams.stopSending(id);
    }
  }

  async #answer(call: Call): Promise<void> {
    const { id, args, signalAt, streamAt } = call;
    if (signalAt >= 0) args[signalAt] = this.#abortable.getOrInsert(id, new AbortController()).signal;
    try {
      const result = await (streamAt < 0 ? this.#invoke(call) : this.#invokeWithStream(call));
      if (isStream(result)) await this.#answerWithStream(id, result, null);
      else if (hasStream(result)) await this.#answerWithStream(id, result.stream, { ...result, stream: null });
      else this.#post({ kind: 'result', id, result });
    } catch (error) {
      this.#post({ kind: 'error', id, error: toPlain(error) });
    } finally {
      this.#abortable.delete(id);
    }
  }

  async #answerWithStream(id: number, source: Bytes, fields: object | null): Promise<void> {
    const stream = (this.#lastId += 1);
    this.#post({ kind: 'streamResult', id, stream, fields });
    // A source that waits for its next chunk learns from the signal that the reader has left.
    await this.#streams.send(stream, source, () => this.#abortable.get(id)?.abort());
  }

  async #invokeWithStream({ id, method, args, streamAt }: Call): Promise<unknown> {
    const source = this.#streams.receive(id);
    try {
      return await this.#invoke({ method, args: args.with(streamAt, source) });
    } finally {
      // The method may have read only a part of the stream, or nothing.
      await source.return();
      this.#streams.leave(id);
    }
  }

  async #invoke({ method, args }: Pick<Call, 'method' | 'args'>): Promise<unknown> {
    let owner: unknown;
    let member: unknown = await this.#methods();
    for (const name of method.split('.')) {
      owner = member;
      member = (owner as Record<string, unknown>)[name];
    }
    assert(typeof member === 'function', `the thread serves ${method}`);
    return await member.apply(owner, args);
  }
}

/** Returns the connection to the parent thread. The entry file of a `Thread` calls this. */
export function connectToParent<Remote extends object = object>(): ThreadConnection<Remote> {
  assert(parentPort !== null, 'this module is the entry file of a thread');
  return new ThreadConnection(parentPort);
}

/**
 * Returns an object that turns `object.a.b(1)` into `send('a.b', [1])`.
 * @param local methods that are not forwarded
 */
export function forwardCalls<Methods extends object>(
  send: (method: string, args: readonly unknown[]) => Promise<unknown>,
  local: Partial<Methods> = {},
): Methods {
  const forward = (target: object, prefix: string): object =>
    new Proxy(target, {
      get(_, name) {
        // With a method `then`, `await` would mistake the object for a promise.
        if (typeof name === 'symbol' || name === 'then' || name in target) return Reflect.get(target, name) as unknown;
        return forward((...args: unknown[]) => send(prefix + name, args), `${prefix}${name}.`);
      },
    });
  return forward(local, '') as Methods;
}

function isStream(value: unknown): value is Bytes {
  return typeof value === 'object' && value !== null && Symbol.asyncIterator in value;
}

function hasStream(value: unknown): value is { readonly stream: Bytes } {
  return typeof value === 'object' && value !== null && 'stream' in value && isStream(value.stream);
}
