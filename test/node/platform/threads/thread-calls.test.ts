import { MessageChannel } from 'node:worker_threads';
import { afterEach, describe, expect, it } from 'vitest';
import { answerThread, threadCaller } from '../../../../node/platform/threads/thread-calls.ts';

interface Methods {
  count(until: number, signal: AbortSignal): Promise<AsyncIterable<Uint8Array<ArrayBuffer>>>;
}

const channels: MessageChannel[] = [];
afterEach(() => {
  for (const { port1, port2 } of channels.splice(0)) {
    port1.close();
    port2.close();
  }
});

/** Yields chunks of 256 KiB; after the last one the source waits until it is aborted. */
function useCounter() {
  const channel = new MessageChannel();
  channels.push(channel);
  const source = { args: 0, stopped: Promise.withResolvers<void>() };
  async function* numbers(until: number, signal: AbortSignal): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
    signal.addEventListener('abort', () => source.stopped.resolve());
    for (; source.args < until; source.args += 1) yield new Uint8Array(256 * 1024).fill(source.args);
    if (until === 3) return;
    await source.stopped.promise;
  }
  answerThread<Methods>(channel.port1, { count: async (until, signal) => numbers(until, signal) });
  return { source, caller: threadCaller<Methods>(channel.port2) };
}

describe('a stream between threads', () => {
  it('arrives complete and in order', async () => {
    const { caller } = useCounter();
    const read = await Array.fromAsync(await caller.count(3, new AbortController().signal), ([first]) => first);
    expect(read).toEqual([0, 1, 2]);
  });

  it('is sent no faster than it is read', async () => {
    const { caller, source } = useCounter();
    const stream = (await caller.count(1000, new AbortController().signal))[Symbol.asyncIterator]();
    await stream.next();
    // All chunks that were sent before this answer have arrived.
    await caller.count(0, AbortSignal.abort()).catch(() => undefined);
    expect(source.args).toBeLessThan(10);
    await stream.return?.();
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
