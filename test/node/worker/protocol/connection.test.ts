import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pack } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defineCall, defineNotification, defineStream } from '../../../../node/platform/messages/declarations.ts';
import { WINDOW_BYTES } from '../../../../node/worker/protocol/byte-stream.ts';
import { Connection } from '../../../../node/worker/protocol/connection.ts';
import { decodeFrame, encodeFrame } from '../../../../node/worker/protocol/frames.ts';
import { SessionHandlers } from '../../../../node/worker/protocol/handlers.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { socketPair } from './socket-pair.ts';

const double = defineCall('double', z.object({ n: z.int() }), z.int());
const never = defineCall('never', z.null(), z.null());
const note = defineNotification('note', z.unknown());
const pipe = defineStream('pipe', z.enum(['echo', 'hold', 'refuse', 'brief']));

async function setUp() {
  const sockets = await socketPair();
  const handlers = new SessionHandlers<null>();
  const held: Duplex[] = [];
  const throttling = Promise.withResolvers<void>();
  handlers.onCall(double, ({ n }) => 2 * n);
  handlers.onCall(never, () => new Promise<null>(() => {}));
  handlers.onStream(pipe, (mode, stream) => {
    if (mode === 'refuse') throw new Rejection('forbidden', 'not this');
    if (mode === 'echo') stream.pipe(stream);
    else if (mode === 'brief') stream.end('all', () => stream.destroy());
    else held.push(stream);
  });
  const parts = { handlers, peer: null, throttled: throttling.resolve };
  const member = new Connection({ ...parts, socket: sockets.member }, { side: 'member' });
  const worker = new Connection({ ...parts, socket: sockets.worker }, { side: 'worker' });
  return { member, worker, sockets, held, throttled: throttling.promise };
}

describe('a connection', () => {
  it('answers calls in both directions, and refuses invalid ones', async () => {
    const { member, worker } = await setUp();
    expect(await worker.call(double, { n: 2 })).toBe(4);
    expect(await member.call(double, { n: 3 })).toBe(6);
    await expect(worker.call(double, { n: 0.5 })).rejects.toMatchObject({ details: { field: 'double.n' } });
  });

  it('tolerates the frames, calls, notifications and fields of a later version', async () => {
    const { worker, sockets } = await setUp();
    sockets.worker.send(pack({ kind: 'later' }));
    worker.notify(note, 1);
    await expect(worker.call({ ...double, name: 'later' }, { n: 1 })).rejects.toMatchObject({ code: 'notSupported' });
    expect(await worker.call(double, { n: 1, later: true } as { n: number })).toBe(2);
  });

  it('passes on why it was closed, and fails what is in progress', async () => {
    const { member, worker } = await setUp();
    const call = worker.call(never, null).catch((error: unknown) => error);
    const read = buffer(worker.open(pipe, 'hold')).catch((error: unknown) => error);
    member.close(new Rejection('conflict', 'replaced'));
    expect(await worker.closed).toMatchObject({ code: 'conflict', message: 'replaced' });
    expect(await call).toMatchObject({ code: 'peerUnreachable' });
    expect(await read).toMatchObject({ code: 'peerUnreachable' });
  });

  it('limits the calls in progress', async () => {
    const { worker } = await setUp();
    const calls = Array.from({ length: 257 }, () => worker.call(never, null));
    await expect(Promise.race(calls)).rejects.toMatchObject({ code: 'overloaded' });
  });

  it('reads more slowly from a worker that sends without end', async () => {
    const { worker, sockets, throttled } = await setUp();
    while (!sockets.member.isPaused) {
      for (let n = 0; n < 500; n++) worker.notify(note, n);
      await Promise.race([throttled, worker.call(double, { n: 1 }).catch(() => 0)]);
    }
    expect(await worker.call(double, { n: 1 })).toBe(2);
  });

  it('ends when the other side does not read', async () => {
    const { member, sockets } = await setUp();
    sockets.worker.pause();
    for (let n = 0; n < 64; n++) member.notify(note, Buffer.alloc(1024 * 1024));
    expect(member.signal.reason).toMatchObject({ code: 'overloaded' });
  });

  it('ends when a ping is not answered before the next', async () => {
    const { member, sockets } = await setUp();
    member.ping();
    await once(sockets.member, 'pong');
    member.ping();
    expect(member.signal.aborted).toBe(false);
    member.ping();
    expect(member.signal.reason).toMatchObject({ code: 'timedOut' });
  });

  it.each([
    ['an extension', pack({ kind: 'notify', name: 'note', body: new Date() })],
    ['too many values', encodeFrame({ kind: 'notify', name: 'note', body: Array.from({ length: 30_000 }, () => 0) })],
    ['text', Buffer.from('hello')],
  ])('ends at a message with %s', async (_, message) => {
    const { worker, sockets } = await setUp();
    sockets.worker.send(message);
    expect(await worker.closed).toMatchObject({ code: 'invalidRequest' });
  });

  it('carries every plain value', () => {
    const numbers = [0, -1, -200, -40_000, 300, 70_000, 2 ** 40, -(2 ** 40), 0.1];
    const texts = [0, 40, 300, 70_000].flatMap((length) => ['é'.repeat(length), Buffer.alloc(length)]);
    const frame = { kind: 'answer', id: 1, body: [null, undefined, true, { numbers }, ...numbers, ...texts] } as const;
    expect(decodeFrame(encodeFrame(frame), 100)).toEqual(frame);
  });
});

describe('a stream', () => {
  it('carries more than its window in both directions', async () => {
    const { member } = await setUp();
    const data = randomBytes(4 * WINDOW_BYTES + 1);
    expect((await buffer(member.open(pipe, 'echo').end(data))).equals(data)).toBe(true);
  });

  it('delays only its own writer while it is not read', async () => {
    const { worker, held } = await setUp();
    const stream = worker.open(pipe, 'hold').end(Buffer.alloc(3 * WINDOW_BYTES));
    while (held[0]?.readableLength !== WINDOW_BYTES) await worker.call(double, { n: 1 });
    expect(stream.writableFinished).toBe(false);
    expect(await buffer(held[0])).toHaveLength(3 * WINDOW_BYTES);
  });

  it('ends the connection when more is sent than was allowed', async () => {
    const { worker, sockets } = await setUp();
    sockets.worker.send(encodeFrame({ kind: 'open', id: 1, name: 'pipe', body: 'hold' }));
    sockets.worker.send(encodeFrame({ kind: 'data', id: 1, data: Buffer.alloc(WINDOW_BYTES + 1) }));
    expect(await worker.closed).toMatchObject({ code: 'tooLarge' });
  });

  it('fails with the refusal of its handler', async () => {
    const { worker } = await setUp();
    await expect(buffer(worker.open(pipe, 'refuse'))).rejects.toMatchObject({ code: 'forbidden' });
  });

  it('can be read to its end after the other side has closed it, and fails if that was too early', async () => {
    const { worker, held } = await setUp();
    const whole = worker.open(pipe, 'brief');
    const cut = worker.open(pipe, 'hold');
    await worker.call(double, { n: 1 });
    held[0]?.destroy();
    await expect(buffer(cut)).rejects.toMatchObject({ code: 'peerUnreachable' });
    expect(String(await buffer(whole))).toBe('all');
  });
});
