import { pack } from 'msgpackr';
import { z } from 'zod';
import { Fault } from '../../../src/base/errors.ts';
import { PeerFrameDecoder, prefixLength } from '../../platform/libp2p/framing.ts';
import {
  attemptKey,
  bytes,
  count,
  defineCall,
  defineStream,
  logOffsets,
  noFields,
} from '../../platform/messages/declarations.ts';
import { MemberProtocol, unpackMessage } from '../../platform/messages/member-protocol.ts';
import type { LogPiece } from '../../runner/index.ts';

/** How many logs of running attempts one node copies from others. */
export const MAX_COPIED_LOGS = 5000;

/** Requests between members that use a separate stream (`PeerNetwork.open`). */
export const OPEN = new MemberProtocol([
  defineStream('snapshot', noFields),
  defineStream(
    'log',
    z.object({
      ...attemptKey,
      stream: z.enum(['stdout', 'stderr', 'both']),
      follow: z.boolean(),
      /** Where in each output the answer begins. */
      from: logOffsets,
      /** The response may end after this many bytes although the log is longer; null for no limit. */
      maxBytes: count.nullable(),
    }),
  ),
  /** Asks for the offsets at which the last lines of each output begin. */
  defineCall('logTail', z.object({ ...attemptKey, lines: count }), logOffsets),
  /** Streams the new output of logs, in the frames of `logs/log-mirror.ts`. */
  defineStream(
    'logGrowth',
    z.object({
      logs: z.array(z.object({ ...attemptKey, from: logOffsets })).max(MAX_COPIED_LOGS),
      maxBytes: count,
    }),
  ),
]);

/** The maximum size of a frame in bytes. A piece of a log and its fields always fit. */
const LOG_PIECE_BYTES_MAX = 1024 * 1024;

const logPiece = z.tuple([z.enum(['stdout', 'stderr']), z.string(), bytes, count]);

/** Encodes a part of a log in a frame, because a stream may split and join its chunks. */
export function encodeLogPiece({ stream, at, data, offset }: LogPiece): Uint8Array {
  return encodeLogFrame([stream, at, data, offset]);
}

export function encodeLogFrame(fields: readonly unknown[]): Uint8Array {
  return prefixLength(pack(fields));
}

/**
 * Decodes the frames of `encodeLogPiece`.
 * @throws as `decodeLogFrames`
 */
export async function* decodeLogPieces(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<LogPiece, void> {
  for await (const [stream, at, data, offset] of decodeLogFrames(logPiece, chunks)) yield { stream, at, data, offset };
}

/**
 * Splits a stream into frames, and yields the fields of each.
 * @throws Fault `peerUnreachable` when the bytes are not whole frames, or one of them does not match the schema
 */
export async function* decodeLogFrames<Fields>(
  schema: z.ZodType<Fields>,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Fields, void> {
  const frames: Uint8Array[] = [];
  const decoder = new PeerFrameDecoder((frame) => frames.push(frame), { maxFrameBytes: LOG_PIECE_BYTES_MAX });
  for await (const chunk of chunks) {
    try {
      decoder.push(chunk);
    } catch (error) {
      throw new Fault('peerUnreachable', 'the member sent a log that cannot be read', { cause: error });
    }
    for (const frame of frames.splice(0)) {
      const fields = schema.safeParse(unpackMessage(frame));
      if (!fields.success) throw new Fault('peerUnreachable', 'the member sent a part of a log that cannot be read');
      yield fields.data;
    }
  }
  if (decoder.partialBytes > 0)
    throw new Fault('peerUnreachable', 'the member closed the stream in the middle of a part of a log');
}
