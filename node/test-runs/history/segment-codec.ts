import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { pack, unpack } from 'msgpackr';
import { z } from 'zod';
import { LIMITS } from '../../../src/base/limits.ts';
import { type Segment, withoutOldestRuns } from './segment.ts';

/** Part of the name of each segment, so that no version reads or removes those of another. */
export const FORMAT = 'v1';

const UNCOMPRESSED_BYTES = 8 * LIMITS.testHistoryBytes;
/** The range of `Date`. */
const LAST_TIME = 8.64e15;

const storedSegment = z.object({
  runs: z.array(z.object({ id: z.string(), at: z.number().min(-LAST_TIME).max(LAST_TIME), pool: z.string() })),
  keys: z.array(z.string()),
  // A schema for each of millions of numbers would take longer than all the rest.
  samples: z.array(z.custom<readonly number[]>((value) => Array.isArray(value) && value.every(Number.isInteger))),
});

/** The oldest runs are left out until it fits. */
export function encodeSegment(segment: Segment, maxBytes: number = LIMITS.testHistoryBytes): Uint8Array<ArrayBuffer> {
  const { runs, series } = segment;
  const packed = pack({ runs, keys: [...series.keys()], samples: [...series.values()] });
  const bytes = zstdCompressSync(packed, { params: { [constants.ZSTD_c_checksumFlag]: 1 } });
  const fits = bytes.length <= maxBytes && packed.length <= UNCOMPRESSED_BYTES;
  return fits || runs.length === 0 ? bytes : encodeSegment(withoutOldestRuns(segment), maxBytes);
}

/** Null: it is damaged. */
export function decodeSegment(bytes: Uint8Array): Segment | null {
  try {
    const packed = zstdDecompressSync(bytes, { maxOutputLength: UNCOMPRESSED_BYTES });
    const { runs, keys, samples } = storedSegment.parse(unpack(packed));
    return { runs, series: new Map(keys.map((key, at) => [key, samples[at] ?? []])) };
  } catch {
    return null;
  }
}
