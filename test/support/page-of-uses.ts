import type { UsedBlob, UsePage, UseQuery } from '../../node/blobs/local/blob-index.ts';

type Listed = Pick<UsedBlob, 'name' | 'lastUse'>;

/** `BlobIndex.leastUsed` for blobs in memory. */
export function pageOfUses(all: Iterable<UsedBlob>, { limit, after, from = 0, where = () => true }: UseQuery): UsePage {
  const isNext = (blob: UsedBlob): boolean => (after === null ? blob.lastUse >= from : byUse(blob, after) > 0);
  const examined = [...all].filter(isNext).sort(byUse).slice(0, limit);
  return { blobs: examined.filter(where), last: examined.length < limit ? null : (examined.at(-1) ?? null) };
}

export function byName({ name: left }: Listed, { name: right }: Listed): number {
  return Number(left.hash > right.hash) - Number(left.hash < right.hash);
}

function byUse(left: Listed, right: Listed): number {
  return left.lastUse - right.lastUse || byName(left, right);
}
