import type { MessageStream } from '@libp2p/interface';

/** The header of a frame in the yamux specification: version u8, type u8, flags u16, stream u32, length u32. */
const HEADER = { bytes: 12, stream: 4, length: 8 } as const;
/** The first four bytes of a window update without flags, which neither opens nor closes its stream. */
const PLAIN_WINDOW_UPDATE = 0x00_01_00_00;

/**
 * Delayed window updates are sent once they add up to this many bytes. Every window has at least 256 KiB, so a sender
 * whose bytes were all read can always send more.
 */
export const HELD_BYTES_MAX = 32 * 1024;
/**
 * Delayed window updates are also sent once this many streams have one. This bounds the memory for closed streams.
 */
export const HELD_STREAMS_MAX = 64;

/**
 * Returns the connection for a yamux muxer, which must send one frame per call. The library answers every frame with a
 * window update, which doubles the packets of small messages. Here the updates are added up and sent together.
 * Without this, a submission at a follower takes about a fifth longer.
 */
export function combineWindowUpdates(connection: MessageStream): MessageStream {
  const held = new Map<number, number>();
  let heldBytes = 0;
  const send: MessageStream['send'] = (frame) => {
    const header = frame.byteLength === HEADER.bytes ? Buffer.from(frame.subarray()) : null;
    if (header?.readUInt32BE() !== PLAIN_WINDOW_UPDATE) return connection.send(frame);
    const stream = header.readUInt32BE(HEADER.stream);
    const bytes = header.readUInt32BE(HEADER.length);
    held.set(stream, (held.get(stream) ?? 0) + bytes);
    heldBytes += bytes;
    if (heldBytes < HELD_BYTES_MAX && held.size < HELD_STREAMS_MAX) return true;
    const updates = Buffer.concat(Array.from(held, encodeWindowUpdate));
    held.clear();
    heldBytes = 0;
    return connection.send(updates);
  };
  return new Proxy(connection, {
    get(target, name): unknown {
      if (name === 'send') return send;
      const value: unknown = Reflect.get(target, name);
      // Methods are bound because they use private fields, which a proxy lacks. A bound `log` would lose its fields.
      return typeof value === 'function' && name !== 'log' ? value.bind(target) : value;
    },
  });
}

function encodeWindowUpdate([stream, bytes]: readonly [number, number]): Buffer {
  const header = Buffer.alloc(HEADER.bytes);
  header.writeUInt32BE(PLAIN_WINDOW_UPDATE);
  header.writeUInt32BE(stream, HEADER.stream);
  header.writeUInt32BE(bytes, HEADER.length);
  return header;
}
