import type { BucketObjects } from '../../../node/blobs/bucket/bucket-objects.ts';
import { BLOCK_BYTES, type CatalogChange, type ObjectLocation } from '../../../node/blobs/bucket/catalog-format.ts';
import { isCovered, isNewUse } from '../../../node/blobs/bucket/coverage.ts';
import type { Journal } from '../../../node/blobs/bucket/journal.ts';
import type { Observations } from '../../../node/blobs/bucket/observations.ts';
import { writePack } from '../../../node/blobs/bucket/write-objects.ts';
import type { BlobLimits } from '../../../node/blobs/bytes/limits.ts';
import type { UsedBlob } from '../../../node/blobs/local/blob-index.ts';
import type { MemoryStore } from './memory-store.ts';
import { streamOfZeros, zerosOf } from './sized-bucket.ts';

export interface UploadDependencies {
  readonly disk: MemoryStore;
  readonly objects: BucketObjects;
  readonly journal: Journal;
  readonly observations: Observations;
}

/**
 * Follows `Uploader.sweep`, which cannot be used because it verifies the bytes of each file.
 * @param from no blob with an earlier last use is due
 */
export async function uploadSizes(dependencies: UploadDependencies, from: number, limits: BlobLimits): Promise<void> {
  const { disk, objects, journal, observations } = dependencies;
  const { blobs } = await disk.index.leastUsed({ limit: Infinity, after: null, from });
  const entries = await journal.findCurrent(blobs.map(({ name }) => name));
  const changes: CatalogChange[] = [...observations.drain()];
  const due: UsedBlob[] = [];
  for (const [at, blob] of blobs.entries()) {
    const { name, lastUse, account } = blob;
    const entry = entries[at] ?? null;
    if (entry === null) due.push(blob);
    else if (!isCovered(blob, entry, Date.now(), limits) || isNewUse(blob, entry, limits))
      changes.push({ kind: 'use', name, lastUse, account });
    else if (lastUse > Date.now()) disk.endRetention(blob);
  }
  const { round } = journal;
  const add = ({ name, size, lastUse, account }: UsedBlob, location: ObjectLocation): void => {
    changes.push({ kind: 'add', name, size, lastUse, account, ...location, condemnedAt: null, isDamaged: false });
  };
  const { small = [], large = [] } = Object.groupBy(due, ({ size }) => (size > BLOCK_BYTES ? 'large' : 'small'));
  const packed = small.map((blob) => ({ ...blob, bytes: zerosOf(blob.size) }));
  for (const { blob, location } of await writePack(objects, round, packed)) add(blob, location);
  for (const blob of large) {
    const object = await objects.put('content', round, streamOfZeros(blob.size));
    add(blob, { object, offset: 0, checksums: new Uint8Array() });
  }
  await journal.append(changes, round);
}
