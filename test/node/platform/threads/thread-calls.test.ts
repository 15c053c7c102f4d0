import { once } from 'node:events';
import { MessageChannel } from 'node:worker_threads';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import { Thread } from '../../../../node/platform/threads/thread.ts';
import { ThreadConnection } from '../../../../node/platform/threads/thread-calls.ts';
import { Rejection } from '../../../../src/base/errors.ts';

/** Both ends serve the same methods. */
function connect<Methods extends object>(methods: Methods) {
  const { port1, port2 } = new MessageChannel();
  onTestFinished(() => port1.close());
  const near = new ThreadConnection<Methods>(port1);
  const far = new ThreadConnection<Methods>(port2);
  near.serve(methods);
  far.serve(methods);
  return { near, far };
}

async function readAll(source: AsyncIterable<Uint8Array>): Promise<number[]> {
  return (await Array.fromAsync(source)).flatMap((chunk) => Array.from(chunk));
}

/** Yields chunks of 256 KiB; after the last one the source waits until it is aborted. */
function useCounter() {
  const source = { args: 0, stopped: Promise.withResolvers<void>() };
  async function* numbers(until: number, signal: AbortSignal): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
    signal.addEventListener('abort', () => source.stopped.resolve());
    for (; source.args < until; source.args += 1) yield new Uint8Array(256 * 1024).fill(source.args);
    if (until === 3) return;
    await source.stopped.promise;
  }
  const { near } = connect({ count: async (until: number, signal: AbortSignal) => numbers(until, signal) });
  return { source, near, caller: near.remote };
}

describe('a call between threads', () => {
  it('reaches a nested method with its object, after earlier notifications', async () => {
    const list = {
      items: [1],
      async join(separator = '+') {
        return this.items.join(separator);
      },
    };
    const { near } = connect({ list, add: (item: number) => list.items.push(item) });
    near.notify('add', 2);
    expect(await (await Promise.resolve(near.remote)).list.join()).toBe('1+2');
  });

  it('passes a signal at any position', async () => {
    const { near } = connect({ wait: (signal: AbortSignal, text: string) => once(signal, 'abort').then(() => text) });
    const controller = new AbortController();
    const waiting = near.remote.wait(controller.signal, 'aborted');
    controller.abort();
    expect(await waiting).toBe('aborted');
  });

  it('fails for a method that is not served', async () => {
    await expect(connect({}).near.call('absent', [])).rejects.toThrow('absent');
  });

  it('opens lazily served methods again only after a failure', async () => {
    const methods = { ping: async () => 'pong' };
    const { near, far } = connect(methods);
    const open = vi.fn(async () => methods).mockRejectedValueOnce(new Rejection('conflict', 'locked'));
    far.serveLazily(open);
    await expect(near.remote.ping()).rejects.toMatchObject({ name: 'Rejection', code: 'conflict' });
    expect(await near.remote.ping()).toBe('pong');
    expect(await near.remote.ping()).toBe('pong');
    expect(open).toHaveBeenCalledTimes(2);
  });

  it.each([
    ['throw new Error("bug")', 'bug'],
    ['process.exit()', 'has ended'],
  ])('fails during and after %s in the thread', async (code, message) => {
    const onEnd = vi.fn();
    const thread = new Thread(new URL(`data:text/javascript,${code}`), { name: 'tests', onEnd });
    await expect(thread.call('during', [])).rejects.toThrow(message);
    await thread.stop();
    await expect(thread.call('after', [])).rejects.toThrow(message);
    expect(onEnd).toHaveBeenCalledOnce();
  });
});

describe('a stream between threads', () => {
  it('arrives complete and in order', async () => {
    const { caller } = useCounter();
    const read = await Array.fromAsync(await caller.count(3, new AbortController().signal), ([first]) => first);
    expect(read).toEqual([0, 1, 2]);
  });

  it('is not mixed up with those of calls in the other direction', async () => {
    const open = async () => ({ size: 1, stream: singleChunk(Uint8Array.of(1)) });
    const { near, far } = connect({ readAll, open });
    const { size, stream } = await near.remote.open();
    const sent = [near, far].map(({ remote }, at) => remote.readAll(singleChunk(Uint8Array.of(2 + at))));
    expect([size, ...(await Promise.all([readAll(stream), ...sent]))]).toEqual([1, [1], [2], [3]]);
  });

  it('fails, and does not end, when the connection closes', async () => {
    const { near, caller } = useCounter();
    const stream = await caller.count(1, new AbortController().signal);
    near.close(new Error('closed'));
    await expect(readAll(stream)).rejects.toThrow('closed');
  });

  it('aborts a waiting source when its reader leaves', async () => {
    const { caller, source } = useCounter();
    for await (const _ of await caller.count(1, new AbortController().signal)) break;
    await expect(source.stopped.promise).resolves.toBeUndefined();
  });

  it('is sent no faster than it is read', async () => {
    const { caller, source } = useCounter();
    const stream = (await caller.count(1000, new AbortController().signal))[Symbol.asyncIterator]();
    await stream.next();
    // All chunks that were sent before this answer have arrived.
    await caller.count(0, AbortSignal.abort()).catch(() => undefined);
    expect(source.args).toBeLessThan(10);
    await stream.return();
    await source.stopped.promise;
  });

  it('aborts a waiting source when its reader is aborted', async () => {
    const { caller, source } = useCounter();
    const reader = new AbortController();
    const stream = (await caller.count(1, reader.signal))[Symbol.asyncIterator]();
    await stream.next();
    const next = stream.next();
    reader.abort();
    await source.stopped.promise;
    expect((await next).done).toBe(true);
  });
});

it('a stream that was closed because nobody read it fails for a late reader', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const { source, caller } = useCounter();
  const stream = await caller.count(100, new AbortController().signal);
  await expect.poll(() => vi.getTimerCount()).toBeGreaterThan(0);
  vi.runAllTimers();
  await source.stopped.promise;
  await expect(Array.fromAsync(stream)).rejects.toMatchObject({ code: 'timedOut' });
});
