import { Fault } from '../../../src/base/errors.ts';
import { parseName } from '../../../src/content/cas/digest.ts';
import type { LogLocationRecord } from '../../../src/state/member.ts';
import type { BlobStore } from '../../blobs/index.ts';
import { parseMarks, type OutputStream } from '../../platform/attempts/output-times.ts';
import { partsInOrder } from '../../platform/attempts/parts-in-order.ts';
import { ByteReader } from '../../platform/streams/byte-reader.ts';
import type { LogOffsets, LogPiece, AttemptLogQuery } from '../../runner/index.ts';
import { findTail } from '../../worker/index.ts';

const PIECE_BYTES = 64 * 1024;

export interface ArchivedLogQuery {
  readonly stream: AttemptLogQuery['stream'];
  readonly from: LogOffsets;
  /** The response may end after this many bytes; null for no limit. */
  readonly maxBytes: number | null;
}

/** Reads logs from the archives that `log-archives.ts` writes, on any member. */
export class ArchivedLogs {
  readonly #blobs: Pick<BlobStore, 'open'>;

  constructor(blobs: Pick<BlobStore, 'open'>) {
    this.#blobs = blobs;
  }

  /**
   * Yields the same pieces as the machine that ran the job would.
   * @throws Rejection `notFound` if the blob is missing; Fault
   */
  async *read(log: LogLocationRecord, query: ArchivedLogQuery, signal: AbortSignal): AsyncGenerator<LogPiece, void> {
    const { stream: wanted, from, maxBytes } = query;
    const streams: OutputStream[] = wanted === 'both' ? ['stdout', 'stderr'] : [wanted];
    const extents = streams
      .map((stream) => ({ stream, from: from[stream], size: log[stream], writtenAt: 0 }))
      .filter(({ from: start, size }) => start < size);
    if (extents.length === 0) return;
    const marks = parseMarks(Buffer.from(await this.#bytes(log, log.at, log.at + log.times)).toString('latin1'));
    const offsets = new Map(extents.map(({ stream, from: start }) => [stream, start]));
    const readers = new Map(
      extents.map(({ stream, from: start }) => [stream, new ByteReader(this.#output(log, stream, start, maxBytes))]),
    );
    let bytesLeft = maxBytes ?? Infinity;
    try {
      for (const { stream, end, at } of partsInOrder(extents, marks)) {
        const writtenAt = new Date(at).toISOString();
        for (let offset = offsets.get(stream) ?? end; offset < end;) {
          const data = await readers.get(stream)?.read(Math.min(end - offset, PIECE_BYTES));
          if (data === null) throw new Fault('corrupt', 'a blob is shorter than the logs that it contains');
          if (data === undefined || signal.aborted) return;
          yield { stream, at: writtenAt, data, offset };
          offset += data.length;
          bytesLeft -= data.length;
          offsets.set(stream, offset);
          if (bytesLeft <= 0) return;
        }
      }
    } finally {
      for (const reader of readers.values()) await reader.close();
    }
  }

  /**
   * Returns the offsets at which the last lines of each output begin.
   * @throws as `read`
   */
  async tail(log: LogLocationRecord, lines: number): Promise<LogOffsets> {
    const find = async (stream: OutputStream): Promise<number> => {
      const base = outputOffset(log, stream);
      return await findTail((start, end) => this.#bytes(log, base + start, base + end), log[stream], lines);
    };
    return { stdout: await find('stdout'), stderr: await find('stderr') };
  }

  /** Opens the blob of an output when it is needed, and reads at most as much as the response may hold. */
  async *#output(
    log: LogLocationRecord,
    stream: OutputStream,
    from: number,
    maxBytes: number | null,
  ): AsyncGenerator<Uint8Array, void> {
    const base = outputOffset(log, stream);
    const end = Math.min(log[stream], from + (maxBytes ?? Infinity) + PIECE_BYTES);
    yield* this.#range(log, base + from, base + end);
  }

  async #bytes(log: LogLocationRecord, start: number, end: number): Promise<Uint8Array> {
    return Buffer.concat(await Array.fromAsync(this.#range(log, start, end)));
  }

  async *#range(log: LogLocationRecord, start: number, end: number): AsyncGenerator<Uint8Array, void> {
    if ('bytes' in log) yield Uint8Array.fromBase64(log.bytes).subarray(start, end);
    else yield* (await this.#blobs.open(parseName(log.blob), { start, end })).stream;
  }
}

/** Returns the offset of an output in the archive, where a log is stored as its times, stdout and stderr. */
function outputOffset({ at, times, stdout }: LogLocationRecord, stream: OutputStream): number {
  return at + times + (stream === 'stdout' ? 0 : stdout);
}
