import { hash32 } from '../../../src/base/hash.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Verdict } from '../../../src/testing/report.ts';
import type { Attachment } from '../../../src/testing/test.ts';
import { VERDICTS } from './test-run.ts';

/**
 * The results of a test run are one tree of files:
 *
 *     cases/VERDICT-NUMBER   a chunk: one case per line as JSON, at most `testRunChunkBytes`. Empty lines are skipped
 *     index                  the chunks in which to look for a name
 *     files/…                reports and attachments
 */
export const RESULTS_TREE = { cases: 'cases', index: 'index', files: 'files' } as const;

/** Identifies a chunk of cases within a results tree. */
export interface ChunkId {
  readonly verdict: Verdict;
  /** The position among the chunks of the verdict, counted from 0. */
  readonly number: number;
}

const NUMBER_DIGITS = 6;
/**
 * The size of an entry of the index. It has, in big endian, the hash of a name in 4 bytes, the position of the verdict
 * in `VERDICTS` in 1 byte, and the number of the chunk in 3 bytes.
 */
const INDEX_ENTRY_BYTES = 8;
/** The largest index that is read. It has room for four entries per test, because a test may have several cases. */
export const INDEX_BYTES_MAX = 4 * LIMITS.tests * INDEX_ENTRY_BYTES;

/** The media types of formats that cannot contain scripts, by extension. HTML and SVG are therefore missing. */
const INERT_TYPES: Readonly<Record<string, string>> = {
  '.png': 'image/png',
  '.jpg': 'image/jpeg',
  '.jpeg': 'image/jpeg',
  '.gif': 'image/gif',
  '.webp': 'image/webp',
  '.webm': 'video/webm',
  '.mp4': 'video/mp4',
  '.json': 'application/json',
  '.txt': 'text/plain',
  '.log': 'text/plain',
  '.md': 'text/plain',
};

export function chunkName({ verdict, number }: ChunkId): string {
  return `${verdict}-${String(number).padStart(NUMBER_DIGITS, '0')}`;
}

/**
 * Returns the content of the file `index`.
 * @param entries the qualified name of each case, with its chunk
 */
export function encodeIndex(entries: readonly (readonly [string, ChunkId])[]): Uint8Array<ArrayBuffer> {
  const view = new DataView(new ArrayBuffer(entries.length * INDEX_ENTRY_BYTES));
  for (const [at, [name, { verdict, number }]] of entries.entries()) {
    view.setUint32(at * INDEX_ENTRY_BYTES, hash32(name));
    view.setUint32(at * INDEX_ENTRY_BYTES + 4, (VERDICTS.indexOf(verdict) << 24) | number);
  }
  return new Uint8Array(view.buffer);
}

/** Returns the names of the first `limit` chunks that may contain a case with this qualified name. */
export function findInIndex(index: Uint8Array, name: string, limit: number): ReadonlySet<string> {
  const view = new DataView(index.buffer, index.byteOffset, index.length);
  const wanted = hash32(name);
  const places = new Set<number>();
  for (let at = 0; at + INDEX_ENTRY_BYTES <= index.length && places.size < limit; at += INDEX_ENTRY_BYTES) {
    if (view.getUint32(at) === wanted) places.add(view.getUint32(at + 4));
  }
  return new Set(
    places.values().flatMap((place) => {
      const verdict = VERDICTS[place >>> 24];
      return verdict === undefined ? [] : [chunkName({ verdict, number: place & 0xff_ffff })];
    }),
  );
}

/**
 * Returns the media type with which a browser can safely show the file, or null if it must be offered as a download.
 */
export function inertMediaType({ path }: Pick<Attachment, 'path'>): string | null {
  return INERT_TYPES[path.slice(path.lastIndexOf('.')).toLowerCase()] ?? null;
}
