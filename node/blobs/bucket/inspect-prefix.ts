// What the main thread asks of a prefix before it makes the cluster use it, or leave it.
import type { StorageTarget } from '../../platform/object-storage/target.ts';
import { BUCKET_HOLDS } from '../api/bucket.ts';
import { objectKey } from './bucket-objects.ts';
import { holdName } from './journal-marks.ts';

export async function hasJournalObject(target: StorageTarget, origin: string, id: string): Promise<boolean> {
  return await exists(target, objectKey(origin, 'catalog', id));
}

export async function hasHold(target: StorageTarget, origin: string): Promise<boolean> {
  const found = await Promise.all(
    BUCKET_HOLDS.map((hold) => exists(target, objectKey(origin, 'marks', holdName(hold)))),
  );
  return found.includes(true);
}

async function exists(target: StorageTarget, key: string): Promise<boolean> {
  const stream = await target.get(key, { offset: 0, length: 1 });
  if (stream !== null) await Array.fromAsync(stream);
  return stream !== null;
}
