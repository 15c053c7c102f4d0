import { setImmediate as nextTurn } from 'node:timers/promises';
import { z } from 'zod';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import { count } from '../../platform/messages/message-shapes.ts';
import type { LogOffsets, LogPiece, LogReader } from '../../runner/protocol/ports.ts';
import { decodeLogFrames, encodeLogFrame } from '../p2p/open-messages.ts';
import { LOG_ARCHIVE_LIMITS } from './limits.ts';

/** A log that another member copies, and how much of it that member has. */
export interface GrowingLog extends AttemptKey {
  readonly from: LogOffsets;
}

/** Bytes of one log in a response, limited so that a fast log leaves room for others. */
const LOG_BYTES = 1024 * 1024;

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
  return encodeLogFrame([position, stream, at, data, offset]);
}

const growth = z.tuple([count, z.enum(['stdout', 'stderr']), z.string(), z.instanceof(Uint8Array), count]);

/** @throws as `decodeLogFrames` */
export async function* decodeGrowth(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<{ readonly position: number; readonly piece: LogPiece }, void> {
  for await (const [position, stream, at, data, offset] of decodeLogFrames(growth, chunks)) {
    yield { position, piece: { stream, at, data, offset } };
  }
}
