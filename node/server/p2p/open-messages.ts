import { pack } from 'msgpackr';
import { z } from 'zod';
import { Fault } from '../../../src/base/errors.ts';
import { count, jobId } from '../../platform/messages/message-shapes.ts';
import { FrameDecoder, joinFrames } from '../../platform/libp2p/framing.ts';
import type { LogOffsets, LogPiece } from '../../runner/protocol/ports.ts';
import { decodeAnswer, decodeRequest, encodeVersioned, unpackMessage } from '../../platform/messages/versioned.ts';

/** How many logs of running attempts one node copies from others. */
export const MAX_COPIED_LOGS = 5000;

const offsets = z.object({ stdout: count, stderr: count });

/** Requests between members that use a separate stream (`PeerNetwork.open`). */
const request = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('snapshot') }),
  z.object({
    kind: z.literal('log'),
    job: jobId,
    attempt: z.int().positive(),
    stream: z.enum(['stdout', 'stderr', 'both']),
    follow: z.boolean(),
    /** Where in each output the answer begins. */
    from: offsets,
    /** The response may end after this many bytes although the log is longer; null for no limit. */
    maxBytes: count.nullable(),
  }),
  /** Where the last lines begin: one chunk, `LogOffsets`. */
  z.object({ kind: z.literal('logTail'), job: jobId, attempt: z.int().positive(), lines: count }),
  /** The new output of logs, in the frames of `logs/log-mirror.ts`. */
  z.object({
    kind: z.literal('logGrowth'),
    logs: z.array(z.object({ job: jobId, attempt: z.int().positive(), from: offsets })).max(MAX_COPIED_LOGS),
    maxBytes: count,
  }),
]);
export type OpenRequest = z.output<typeof request>;

export function encodeOpen(message: OpenRequest): Uint8Array {
  return encodeVersioned(message);
}

/** @throws as `decodeRequest` */
export function decodeOpen(bytes: Uint8Array): OpenRequest {
  return decodeRequest(request, bytes);
}

export function encodeLogOffsets(at: LogOffsets): Uint8Array {
  return encodeVersioned(at);
}

/** @throws as `decodeAnswer` */
export function decodeLogOffsets(bytes: Uint8Array): LogOffsets {
  return decodeAnswer(offsets, bytes);
}

/** More than a part of a log and its fields ever need. */
const LOG_PIECE_BYTES_MAX = 1024 * 1024;

const logPiece = z.tuple([z.enum(['stdout', 'stderr']), z.string(), z.instanceof(Uint8Array), count]);

/** Encodes a part of a log in a frame, because a stream may split and join its chunks. */
export function encodeLogPiece({ stream, at, data, offset }: LogPiece): Uint8Array {
  return encodeLogFrame([stream, at, data, offset]);
}

export function encodeLogFrame(fields: readonly unknown[]): Uint8Array {
  return Buffer.concat(joinFrames([pack(fields)]));
}

/** @throws as `decodeLogFrames` */
export async function* decodeLogPieces(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<LogPiece, void> {
  for await (const [stream, at, data, offset] of decodeLogFrames(logPiece, chunks)) yield { stream, at, data, offset };
}

/** @throws Fault `peerUnreachable` when the bytes are not whole frames, or one of them does not match the schema */
export async function* decodeLogFrames<Fields>(
  schema: z.ZodType<Fields>,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Fields, void> {
  const frames: Uint8Array[] = [];
  const decoder = new FrameDecoder((frame) => frames.push(frame), { maxFrameBytes: LOG_PIECE_BYTES_MAX });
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
