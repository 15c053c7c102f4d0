import { Rejection } from '../../../src/base/errors.ts';
import type { BucketRecord } from '../../../src/space/bucket.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';
import { BLOB_LIMITS } from '../bytes/limits.ts';
import { objectsWithoutMember } from './bucket-objects.ts';
import { hasContent } from './inspect-prefix.ts';
import { fenceName, pauseMarkName, markName, parseMarks } from './journal-marks.ts';
import { claimPrefix, readOwner } from './prefix-owner.ts';
import { rebuildCatalog } from './rebuild-catalog.ts';
import { writeChanges, writeParts } from './write-objects.ts';

/** The fields of a bucket's record that describe its content. */
export type AdoptedContent = Pick<BucketRecord, 'origin' | 'round' | 'movedIn' | 'position' | 'checkpoint'>;

/**
 * Gives a bucket to a cluster that is being restored from a backup of the earlier owner's state. The bucket may have
 * changed in any way since, so the catalog is rebuilt from its objects. Nothing is deleted, and the call can be repeated.
 * @param earlier the record in the backup
 * @throws Rejection `conflict` if the prefix has no content of that origin; Fault `bucketUnavailable`; the errors of the
 *   target
 */
export async function adoptBucket(
  target: StorageTarget,
  earlier: AdoptedContent & Pick<BucketRecord, 'clusterId'>,
  clusterId: string,
): Promise<AdoptedContent> {
  const { origin } = earlier;
  // A prefix that has lost its owner object is recognised by the folder of the origin.
  const inBackup = { origin, clusterId: earlier.clusterId };
  const found = (await readOwner(target)) ?? ((await hasContent(target, origin)) ? inBackup : null);
  if (found?.origin !== origin) {
    const next = 'check AWS_ENDPOINT_URL, or name its present address with --storage';
    throw new Rejection('conflict', `${target.name} does not have the content of the cluster in this backup: ${next}`);
  }
  const owner = { origin, clusterId };
  const objects = objectsWithoutMember(target, owner, BLOB_LIMITS);
  // A key that cannot list must fail before the earlier owner is fenced.
  await objects.listMarks();
  // The earlier owner checks both before each deletion. The pause also binds the new cluster, until it is verified.
  await objects.putMark(pauseMarkName('rebuilt'));
  await objects.putMark(fenceName(found.clusterId));
  await claimPrefix(target, owner);
  const round = Math.max(earlier.round, Date.now());
  const parts = await writeParts(objects, round, rebuildCatalog(objects, Date.now()), BLOB_LIMITS);
  const { object: segment } = await writeChanges(objects, round, []);
  // The checkpoint follows all that the earlier owner has committed, so its marks do not count as a second writer's.
  const marks = parseMarks(await objects.listMarks());
  const position = marks.reduce((last, mark) => Math.max(last, mark.position), earlier.position) + 1;
  await objects.putMark(markName({ position, segment: segment.id }));
  // The adoption counts as a move, because the cluster may have left other prefixes since the backup, or before it.
  return { origin, round, movedIn: round, position, checkpoint: { position, segment: segment.id, parts } };
}
