import { Rejection } from '../../../src/base/errors.ts';

const KIB = 1024;

export const CACHE_LIMITS = {
  /**
   * The maximum size of an entry's content. It is verified before its first byte is sent, and clients wait only seconds
   * for that.
   */
  cacheEntryBytes: 1024 * 1024 * KIB,
  /** The maximum size of the headers that are stored with an entry. */
  cacheHeaderBytes: KIB,
  /** Content up to this size stays in memory between its verification and the answer. Larger content is read twice. */
  bufferedBytes: 1024 * KIB,
} as const;

/** @throws Rejection `tooLarge` */
export function expectWithin(name: 'cacheEntryBytes' | 'cacheHeaderBytes', bytes: number): void {
  const value = CACHE_LIMITS[name];
  if (bytes <= value) return;
  const what = name === 'cacheEntryBytes' ? 'an entry' : 'the headers of an entry';
  throw new Rejection('tooLarge', `${what} of the build cache may have at most ${value} bytes`, {
    limit: { name, value },
  });
}
