import { Rejection } from '../../../src/base/errors.ts';
import { DATA_PREFIXES } from '../format/layout.ts';
import { neededObjects } from '../format/manifest.ts';
import {
  describeClusters,
  damagedObjectFault,
  expectRepository,
  findBackups,
  listBackupIds,
  readManifest,
} from '../format/repository.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';
import { hasRecentLock, Lock, LOCK_TIMES } from './lock.ts';
import {
  backupsOfCluster,
  type RemovalGuard,
  lockRemovalGuard,
  selectOldBackups,
  type OldBackups,
  removeBackups,
} from './remove-old.ts';

export interface PruneOptions {
  /** The number of backups to keep. If it is absent, all are kept and only unused data is deleted. */
  readonly keep?: number | undefined;
  /** The ID of the cluster, which is required if the target has backups of several clusters. */
  readonly cluster?: string | undefined;
  readonly signal: AbortSignal;
}

export interface Pruned extends OldBackups {
  readonly bytes: number;
}

/**
 * Removes old backups like `removeOld`, but without making a new backup first.
 * @throws Rejection `conflict` while the target is in use; the errors of `findBackups`
 */
export async function prune(all: StorageTarget, options: PruneOptions): Promise<Pruned> {
  const { signal } = options;
  await expectRepository(all.until(signal));
  await using lock = await Lock.announce(all, 'removal', LOCK_TIMES, signal);
  // Pruning is refused during a backup too, because that backup may fail and delete the newest manifest again.
  if ((await lock.excludedBy(signal)).size > 0) throw inUse(all);
  const target = all.until(AbortSignal.any([signal, lock.signal]));
  return await pruneWith(target, lockRemovalGuard(lock, target, signal), options);
}

/**
 * Prunes a target that refuses every write, and so cannot be locked. A backup that begins meanwhile may be damaged.
 * @throws the errors of `prune`
 */
export async function pruneWithoutLock(all: StorageTarget, options: PruneOptions): Promise<Pruned> {
  const target = all.until(options.signal);
  const beforeStep = async (): Promise<void> => {
    if (await hasRecentLock(target, LOCK_TIMES)) throw inUse(target);
  };
  await expectRepository(target);
  await beforeStep();
  return await pruneWith(target, { beforeStep, beforeChange() {}, async retire() {} }, options);
}

async function pruneWith(target: StorageTarget, guard: RemovalGuard, options: PruneOptions): Promise<Pruned> {
  const ids = await listBackupIds(target);
  const old = await chooseOld(target, ids, options);
  return { ...old, bytes: await removeBackups(target, guard, ids, old.backups) };
}

async function chooseOld(
  target: StorageTarget,
  ids: readonly string[],
  { keep, cluster }: PruneOptions,
): Promise<OldBackups> {
  if (keep === undefined || ids.length === 0) return { backups: [] };
  const found = await findBackups(target, { cluster });
  if (found.length > 1) {
    throw new Rejection(
      'conflict',
      `${target.name} has backups of the clusters ${describeClusters(found)}: choose one with --cluster ID`,
    );
  }
  const [newest] = found;
  const own = await backupsOfCluster(target, ids, newest);
  const { id } = own[0] ?? newest;
  await expectObjects(target, id);
  return selectOldBackups(own, { certain: id, keep, uncertain: 1 });
}

async function expectObjects(target: StorageTarget, id: string): Promise<void> {
  const absent = new Set(neededObjects(await readManifest(target, id)));
  for (const prefix of DATA_PREFIXES) for await (const { key } of target.list(prefix)) absent.delete(key);
  const [key] = absent;
  if (key !== undefined)
    throw damagedObjectFault(target, key, `is missing from the last backup, ${id}, so nothing was deleted`);
}

function inUse({ name }: StorageTarget): Rejection {
  const when = `when it has ended, or ${LOCK_TIMES.expiryMs / 60_000} minutes after it was killed`;
  return new Rejection('conflict', `another process has locked ${name}: try again ${when}`);
}
