import { setImmediate as nextTurn } from 'node:timers/promises';
import { pack } from 'msgpackr';
import { z } from 'zod';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import { Fault } from '../../../src/base/errors.ts';
import { count } from '../../platform/messages/message-shapes.ts';
import { FrameDecoder, joinFrames } from '../../platform/libp2p/framing.ts';
import type { LogOffsets, LogPiece, LogReader } from '../../runner/protocol/ports.ts';
import { unpackMessage } from '../../platform/messages/versioned.ts';
import { LOG_ARCHIVE_LIMITS } from './limits.ts';

/** A log that another member copies, and how much of it that member has. */
export interface GrowingLog extends AttemptKey {
  readonly from: LogOffsets;
}

/** Bytes of one log in a response, limited so that a fast log leaves room for others. */
const LOG_BYTES = 1024 * 1024;
/** More than a part of a log and its fields ever need. */
const FRAME_BYTES_MAX = 1024 * 1024;

/** Returns the new output of these logs, in frames. Each frame contains the position of its log in the list. */
export async function* growthOf(
  reader: LogReader,
  logs: readonly GrowingLog[],
  maxBytes: number,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void> {
  let bytesLeft = maxBytes;
  for (const [position, { job, attempt, from }] of logs.entries()) {
    // Most logs have not grown, but checking that needs the disk.
    if ((position + 1) % LOG_ARCHIVE_LIMITS.jobsPerTurn === 0) await nextTurn();
    const sizes = reader.sizes({ job, attempt });
    if (sizes.stdout === from.stdout && sizes.stderr === from.stderr) continue;
    const query = { stream: 'both', follow: false, tail: null, from } as const;
    let ofLog = 0;
    for await (const piece of reader.read({ job, attempt }, query, signal)) {
      yield encodeGrowth(position, piece);
      ofLog += piece.data.length;
      if (ofLog >= LOG_BYTES) break;
    }
    bytesLeft -= ofLog;
    if (bytesLeft <= 0) return;
  }
}

function encodeGrowth(position: number, { stream, at, data, offset }: LogPiece): Uint8Array {
  return Buffer.concat(joinFrames([pack([position, stream, at, data, offset])]));
}

const growth = z.tuple([count, z.enum(['stdout', 'stderr']), z.string(), z.instanceof(Uint8Array), count]);

/** @throws Fault `peerUnreachable` when the bytes are not whole frames, or one of them is not a part of a log */
export async function* decodeGrowth(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<{ readonly position: number; readonly piece: LogPiece }, void> {
  let frames: Uint8Array[] = [];
  const decoder = new FrameDecoder((frame) => frames.push(frame), { maxFrameBytes: FRAME_BYTES_MAX });
  for await (const chunk of chunks) {
    decoder.push(chunk);
    const whole = frames;
    frames = [];
    for (const frame of whole) {
      const read = growth.safeParse(unpackMessage(frame));
      if (!read.success) throw new Fault('peerUnreachable', 'the member sent a part of a log that cannot be read');
      const [position, stream, at, data, offset] = read.data;
      yield { position, piece: { stream, at, data, offset } };
    }
  }
}
