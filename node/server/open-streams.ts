import { unreachable } from '../../src/base/errors.ts';
import type { LogReader } from '../runner/protocol/ports.ts';
import { readGrowth } from './logs/log-mirror.ts';
import { encodeLogPiece, OPEN } from './p2p/open-messages.ts';
import type { Replica } from './replica/replica.ts';

/** Responds to a member that opens a stream: with a log, or with a snapshot for a follower. */
export async function* answerOpen(
  parts: { readonly replica: Replica; readonly reader: LogReader },
  body: Uint8Array,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> {
  const request = OPEN.decode(body);
  switch (request.kind) {
    case 'snapshot':
      yield* parts.replica.snapshotBytes();
      return;
    case 'log': {
      const { job, attempt, stream, follow, from } = request;
      let bytesLeft = request.maxBytes ?? Infinity;
      for await (const piece of parts.reader.read({ job, attempt }, { stream, follow, tail: null, from }, signal)) {
        yield encodeLogPiece(piece);
        bytesLeft -= piece.data.length;
        if (bytesLeft <= 0) return;
      }
      return;
    }
    case 'logTail': {
      const { job, attempt, lines } = request;
      yield OPEN.encodeAnswer('logTail', await parts.reader.tail({ job, attempt }, lines));
      return;
    }
    case 'logGrowth':
      yield* readGrowth(parts.reader, request.logs, request.maxBytes, signal);
      return;
    default:
      return unreachable(request);
  }
}
