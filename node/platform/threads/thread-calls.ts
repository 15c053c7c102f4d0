import type { MessagePort } from 'node:worker_threads';
import { fromPlain, type PlainError, toPlain } from './plain-error.ts';
import { type StreamMessage, ThreadStreams } from './thread-streams.ts';

/**
 * Calls between threads over a dedicated port: one side provides an object of methods, the other side calls them.
 * Arguments and results are plain data. An `AbortSignal` as the last argument aborts the call. A result may be a stream
 * of bytes with flow control, in which every chunk must have an ArrayBuffer of its own.
 */
export type ThreadMethods<Methods> = {
  readonly [Name in keyof Methods]: Methods[Name] extends (...args: infer Args) => Promise<infer Result>
    ? (...args: Args) => Promise<Result>
    : never;
};

type ToCallee =
  | { readonly kind: 'call'; readonly id: number; readonly method: string; readonly args: readonly unknown[] }
  | { readonly kind: 'abandon'; readonly id: number }
  | StreamMessage;

type ToCaller =
  | { readonly kind: 'answer'; readonly id: number; readonly result: unknown }
  | { readonly kind: 'failed'; readonly id: number; readonly error: PlainError }
  /** The result is the stream with the same id. */
  | { readonly kind: 'opened'; readonly id: number }
  | StreamMessage;

type Bytes = AsyncIterable<Uint8Array<ArrayBuffer>>;

type Method = (...args: readonly unknown[]) => Promise<unknown>;

export function answerThread<Methods extends object>(port: MessagePort, methods: ThreadMethods<Methods>): void {
  const running = new Map<number, AbortController>();
  const named = methods as Readonly<Record<string, Method>>;
  const post = (message: ToCaller): void => port.postMessage(message);
  const streams = new ThreadStreams((message, transfer) => port.postMessage(message, transfer));
  const answer = async ({ id, method, args }: Extract<ToCallee, { kind: 'call' }>): Promise<void> => {
    const abandoned = new AbortController();
    running.set(id, abandoned);
    try {
      const result = await named[method]?.(...args, abandoned.signal);
      if (isStream(result)) {
        post({ kind: 'opened', id });
        await streams.send(id, result);
      } else post({ kind: 'answer', id, result });
    } catch (error) {
      post({ kind: 'failed', id, error: toPlain(error) });
    } finally {
      running.delete(id);
    }
  };
  port.on('message', (message: ToCallee) => {
    if (message.kind === 'call') void answer(message);
    else if (message.kind === 'abandon') running.get(message.id)?.abort();
    else {
      streams.onMessage(message);
      // The stream's source may be waiting for something that is no longer needed.
      if (message.kind === 'leave') running.get(message.stream)?.abort();
    }
  });
  port.on('close', () => {
    for (const abandoned of running.values()) abandoned.abort();
  });
}

function isStream(result: unknown): result is Bytes {
  return typeof result === 'object' && result !== null && Symbol.asyncIterator in result;
}

interface Waiting {
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: Error) => void;
}

/** @returns an object that forwards its method calls to the other thread */
export function threadCaller<Methods extends object>(port: MessagePort): ThreadMethods<Methods> {
  const waiting = new Map<number, Waiting>();
  const streams = new ThreadStreams((message, transfer) => port.postMessage(message, transfer));
  let next = 1;
  const settle = (id: number): Waiting | undefined => {
    const caller = waiting.get(id);
    waiting.delete(id);
    return caller;
  };
  port.on('message', (message: ToCaller) => {
    switch (message.kind) {
      case 'answer':
        return settle(message.id)?.resolve(message.result);
      case 'opened':
        // Must happen before the first chunk arrives.
        return settle(message.id)?.resolve(streams.receive(message.id));
      case 'failed':
        return settle(message.id)?.reject(fromPlain(message.error));
      default:
        return streams.onMessage(message);
    }
  });
  const call = async (method: string, args: readonly unknown[]): Promise<unknown> => {
    const signal = args.at(-1) instanceof AbortSignal ? (args.at(-1) as AbortSignal) : null;
    signal?.throwIfAborted();
    const id = next;
    next += 1;
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    waiting.set(id, { resolve, reject });
    port.postMessage({ kind: 'call', id, method, args: signal === null ? args : args.slice(0, -1) } satisfies ToCallee);
    const abandon = (): void => port.postMessage({ kind: 'abandon', id } satisfies ToCallee);
    signal?.addEventListener('abort', abandon);
    const release = (): void => signal?.removeEventListener('abort', abandon);
    try {
      const result = await promise;
      if (isStream(result)) return releasedAfter(result, release);
      release();
      return result;
    } catch (error) {
      release();
      throw error;
    }
  };
  const methods = {
    get:
      (_: object, method: string) =>
      (...args: readonly unknown[]) =>
        call(method, args),
  };
  return new Proxy({}, methods) as ThreadMethods<Methods>;
}

async function* releasedAfter(stream: Bytes, release: () => void): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
  try {
    yield* stream;
  } finally {
    release();
  }
}
