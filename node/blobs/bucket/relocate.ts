// Copies listed blobs into new objects. A change refers to a new object only after it has been read back, because the
// old one may be deleted afterwards.
import { Fault } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { BucketObjects } from './bucket-objects.ts';
import type { CatalogChange, CatalogEntry, ObjectLocation } from './catalog-format.ts';
import { hasEnd } from './read-objects.ts';
import { writeIndex, writeLarge, writePack } from './write-objects.ts';

/** Writes verified blobs as a new pack, and returns the changes that move them there. */
export async function relocatePacked(
  objects: BucketObjects,
  round: Timestamp,
  blobs: readonly { readonly blob: CatalogEntry; readonly bytes: Uint8Array }[],
): Promise<readonly CatalogChange[]> {
  const packed = await writePack(objects, round, blobs);
  return await confirmMoves(
    objects,
    packed.map(({ blob: { blob }, location }) => ({ entry: blob, to: location })),
  );
}

/** Writes a large blob as a new object, and returns the change that moves it there, or none if the content is too short. */
export async function relocateLarge(
  objects: BucketObjects,
  round: Timestamp,
  entry: CatalogEntry,
  content: AsyncIterable<Uint8Array>,
): Promise<readonly CatalogChange[]> {
  const to = await writeLarge(objects, round, { size: entry.size, content }).catch((error: unknown) => {
    if (error instanceof Fault && error.code === 'corrupt') return null;
    throw error;
  });
  return to === null ? [] : await confirmMoves(objects, [{ entry, to }]);
}

async function confirmMoves(
  objects: BucketObjects,
  moves: readonly { readonly entry: CatalogEntry; readonly to: ObjectLocation }[],
): Promise<readonly CatalogChange[]> {
  const moved = moves.map(({ entry, to }) => ({ ...entry, ...to }));
  const last = moved.at(-1);
  if (last === undefined) return [];
  await writeIndex(objects, moved);
  if (!(await hasEnd(objects, last, 'current')))
    throw new Fault('bucketUnavailable', `the bucket has accepted the object content/${last.object}, but lacks it`);
  return moves.map(({ entry, to }) => ({ kind: 'move', name: entry.name, from: entry.object, to }));
}
