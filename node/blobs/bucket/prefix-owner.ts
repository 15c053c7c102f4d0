// One object at the top of a prefix names the cluster that may write and delete there.
import { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { readObject, type StorageTarget } from '../../platform/object-storage/target.ts';

export const OWNER_KEY = 'quorate-storage.json';
const OWNER_BYTES_MAX = 4096;

const ownerSchema = z.object({ origin: z.string(), clusterId: z.string() });

/** The cluster that owns a prefix. The fields have the same meaning as in `BucketSettings`. */
export type PrefixOwner = Readonly<z.output<typeof ownerSchema>>;

/**
 * Makes a cluster the owner of a prefix that has none, or whose owner has the same origin, as after a recovery. It is
 * safe to repeat.
 * @throws Rejection `conflict`; the errors of the target
 */
export async function claimPrefix(target: StorageTarget, { origin, clusterId }: PrefixOwner): Promise<void> {
  const bytes = Buffer.from(`${JSON.stringify({ origin, clusterId })}\n`);
  // Some services ignore the condition of `create`, so the owner is read first.
  let found = await readOwner(target);
  if (found === null) {
    const isCreated = await target.create(OWNER_KEY, bytes);
    if (!isCreated) found = await readOwner(target);
  }
  if (found !== null && found.origin !== origin)
    throw new Rejection('conflict', `${target.name} belongs to the cluster ${found.clusterId}: choose another prefix`);
  // This write also shows that changed credentials may write.
  if (found !== null) await target.put(OWNER_KEY, bytes);
}

/**
 * Returns the owner of a prefix, or null if it has none.
 * @throws Rejection `conflict` if the owner's object is not valid; the errors of the target
 */
export async function readOwner(target: StorageTarget): Promise<PrefixOwner | null> {
  const damaged = (): Rejection =>
    new Rejection('conflict', `${OWNER_KEY} in ${target.name} is damaged, or was not written by Quorate`);
  const bytes = await readObject(target, OWNER_KEY, OWNER_BYTES_MAX).catch((error: unknown) => {
    throw error instanceof Fault && error.code === 'corrupt' ? damaged() : error;
  });
  if (bytes === null) return null;
  try {
    return ownerSchema.parse(JSON.parse(bytes.toString()));
  } catch {
    // The error of the parser would only quote the object.
    throw damaged();
  }
}
