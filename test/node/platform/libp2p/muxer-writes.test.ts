import { setImmediate as nextTurn } from 'node:timers/promises';
import type { MessageStream } from '@libp2p/interface';
import { describe, expect, it } from 'vitest';
import {
  combineWindowUpdates,
  DELAYED_BYTES_MAX,
  DELAYED_STREAMS_MAX,
  JOINED_BYTES_MAX,
  joinFramesOfTurn,
} from '../../../../node/platform/libp2p/muxer-writes.ts';

/** @param start the version, the type and the flags */
function header(stream: number, length: number, start = '00010000'): string {
  return start + [stream, length].map((value) => value.toString(16).padStart(8, '0')).join('');
}

function sendAll(frames: readonly string[]): string[] {
  const sent: string[] = [];
  const send: MessageStream['send'] = (bytes) => sent.push(Buffer.from(bytes.subarray()).toString('hex')) > 0;
  const combining = combineWindowUpdates(send);
  for (const frame of frames) combining(Buffer.from(frame, 'hex'));
  return sent;
}

describe('combineWindowUpdates', () => {
  it('gives each stream exactly the sum of its updates', () => {
    const updates = [header(1, 10), header(3, 5), header(1, DELAYED_BYTES_MAX - 15)];
    const combined = header(1, DELAYED_BYTES_MAX - 5) + header(3, 5);
    expect(sendAll([...updates, ...updates, header(1, 7)])).toEqual([combined, combined]);
  });

  it('remembers a limited number of streams', () => {
    const updates = Array.from({ length: DELAYED_STREAMS_MAX }, (_, stream) => header(stream, 1));
    expect(sendAll(updates)).toEqual([updates.join('')]);
  });

  it('passes on at once what opens, accepts, closes or resets a stream, and all other frames', () => {
    const starts = ['00010001', '00010002', '00010004', '00010008', '00020001', '00030000'];
    const frames = [...starts.map((start) => header(1, 0, start)), header(1, 12, '00000000') + header(1, 1)];
    expect(sendAll(frames)).toEqual(frames);
  });
});

describe('joinFramesOfTurn', () => {
  const data = (stream: number, bytes = 1): string => header(stream, bytes, '00000000') + 'ab'.repeat(bytes);

  function setUp() {
    const sent: string[] = [];
    const connection = {
      status: 'open' as MessageStream['status'],
      writableNeedsDrain: false,
      send(bytes: Parameters<MessageStream['send']>[0]): boolean {
        if (this.status !== 'open') throw new Error('closed');
        return sent.push(Buffer.from(bytes.subarray()).toString('hex')) > 0;
      },
    };
    const joining = joinFramesOfTurn(connection);
    return { sent, connection, send: (frame: string) => joining(Buffer.from(frame, 'hex')) };
  }

  it('writes the first frame of a turn at once, and the others together', async () => {
    const { sent, send } = setUp();
    for (const frame of [data(1), header(3, 5), data(3)]) send(frame);
    await nextTurn();
    send(data(5));
    expect(sent).toEqual([data(1), header(3, 5) + data(3), data(5)]);
  });

  it.each([
    ['closes a stream', header(1, 0, '00010004')],
    ['closes the connection', header(0, 0, '00030000')],
    ['is large', data(1, JOINED_BYTES_MAX)],
  ])('sends a frame that %s at once, after the earlier ones', (_, frame) => {
    const { sent, send } = setUp();
    for (const one of [data(1), data(3), frame]) send(one);
    expect(sent).toEqual([data(1), data(3), frame]);
  });

  it('limits what waits', () => {
    const { sent, send } = setUp();
    const frames = [1, 3, 5].map((stream) => data(stream, JOINED_BYTES_MAX / 2));
    for (const frame of frames) send(frame);
    expect(sent).toEqual(frames.slice(0, 2));
  });

  it('reports a full or closed connection', async () => {
    const { sent, connection, send } = setUp();
    expect(send(data(1))).toBe(true);
    connection.writableNeedsDrain = true;
    expect(send(data(1))).toBe(false);
    connection.status = 'closed';
    await nextTurn();
    expect(sent).toEqual([data(1)]);
    expect(() => send(data(1))).toThrow('closed');
  });
});
