// Each write of a yamux muxer is encrypted and sent by itself, and wakes the peer. That costs far more than its bytes,
// so this module turns the muxer's writes into fewer ones. The frames on the wire stay those of the specification.
import type { MessageStream } from '@libp2p/interface';

type Send = MessageStream['send'];
type Connection = Pick<MessageStream, 'send' | 'status' | 'writableNeedsDrain'>;

/** The header of a frame in the yamux specification: version u8, type u8, flags u16, stream u32, length u32. */
const HEADER = { bytes: 12, stream: 4, length: 8 } as const;
/** The first four bytes of frames without flags, which neither open nor close their stream. */
const PLAIN_DATA = 0x00_00_00_00;
const PLAIN_WINDOW_UPDATE = 0x00_01_00_00;

/**
 * Delayed window updates are sent once they add up to this many bytes. Every window has at least 256 KiB, so a sender
 * whose bytes were all read can always send more.
 */
export const DELAYED_BYTES_MAX = 32 * 1024;
/**
 * Delayed window updates are also sent once this many streams have one. This bounds the memory for closed streams.
 */
export const DELAYED_STREAMS_MAX = 64;
/** Frames are joined up to this size. A larger frame is worth its own write, and is not copied. */
export const JOINED_BYTES_MAX = 32 * 1024;

/** Returns the connection for a yamux muxer, which must send one frame per call. */
export function withFewerWrites(connection: MessageStream): MessageStream {
  const send = combineWindowUpdates(joinFramesOfTurn(connection));
  return new Proxy(connection, {
    get(target, name): unknown {
      if (name === 'send') return send;
      const value: unknown = Reflect.get(target, name);
      // Methods are bound because they use private fields, which a proxy lacks. A bound `log` would lose its fields.
      return typeof value === 'function' && name !== 'log' ? value.bind(target) : value;
    },
  });
}

/**
 * Adds up window updates and sends them together. The library answers every frame with one, which doubles the packets
 * of small messages. Without this, a submission at a follower takes about a fifth longer.
 */
export function combineWindowUpdates(send: Send): Send {
  const delayed = new Map<number, number>();
  let delayedBytes = 0;
  return (frame) => {
    const header = frame.byteLength === HEADER.bytes ? Buffer.from(frame.subarray()) : null;
    if (header?.readUInt32BE() !== PLAIN_WINDOW_UPDATE) return send(frame);
    const stream = header.readUInt32BE(HEADER.stream);
    const bytes = header.readUInt32BE(HEADER.length);
    delayed.set(stream, (delayed.get(stream) ?? 0) + bytes);
    delayedBytes += bytes;
    if (delayedBytes < DELAYED_BYTES_MAX && delayed.size < DELAYED_STREAMS_MAX) return true;
    const updates = Buffer.concat(Array.from(delayed, encodeWindowUpdate));
    delayed.clear();
    delayedBytes = 0;
    return send(updates);
  };
}

/**
 * Sends the first frame of a turn of the event loop at once, so that the peer works while this thread does, and the
 * other small frames in one write at the end of the turn. Any frame that may close a stream or the connection is sent at
 * once too, after those that wait, so closing loses nothing.
 */
export function joinFramesOfTurn(connection: Connection): Send {
  let waiting: Uint8Array[] = [];
  let waitingBytes = 0;
  let hasSentInTurn = false;

  const flush = (): void => {
    const frames = waiting;
    waiting = [];
    waitingBytes = 0;
    if (frames.length > 0) connection.send(Buffer.concat(frames));
  };
  const endTurn = (): void => {
    hasSentInTurn = false;
    try {
      flush();
    } catch {
      // The connection has closed or has aborted itself, which its streams learn from its events.
    }
  };

  return (frame) => {
    if (!hasSentInTurn) {
      hasSentInTurn = true;
      setImmediate(endTurn);
      return connection.send(frame);
    }
    const bytes = frame.byteLength <= JOINED_BYTES_MAX ? frame.subarray() : null;
    const mayWait = bytes !== null && isPlain(bytes) && connection.status === 'open';
    if (!mayWait || waitingBytes + frame.byteLength > JOINED_BYTES_MAX) flush();
    if (!mayWait) return connection.send(frame);
    waiting.push(bytes);
    waitingBytes += bytes.length;
    return !connection.writableNeedsDrain;
  };
}

function isPlain(frame: Uint8Array): boolean {
  const start = Buffer.from(frame.buffer, frame.byteOffset, frame.byteLength).readUInt32BE();
  return start === PLAIN_DATA || start === PLAIN_WINDOW_UPDATE;
}

function encodeWindowUpdate([stream, bytes]: readonly [number, number]): Buffer {
  const header = Buffer.alloc(HEADER.bytes);
  header.writeUInt32BE(PLAIN_WINDOW_UPDATE);
  header.writeUInt32BE(stream, HEADER.stream);
  header.writeUInt32BE(bytes, HEADER.length);
  return header;
}
