import { errorMessage, Fault } from '../../../src/base/errors.ts';
import type { BackupDependencies } from '../engine/copy-content.ts';
import { type BackupOptions, expectExport, type MadeBackup, makeBackup } from '../engine/make-backup.ts';
import { MANIFESTS } from '../format/layout.ts';
import { prepareRepository } from '../format/repository.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';
import { CLEAN_UP_MS, Lock, LOCK_TIMES, type LockTimes } from './lock.ts';
import { type BackupRemoval, removeOld } from './remove-old.ts';

export interface BackUpOptions extends BackupOptions {
  /** The number of backups to keep, or null to keep all. */
  readonly keep: number | null;
  readonly signal: AbortSignal;
  /** Called if the backup has to wait for the removal of old backups by another process. */
  readonly onWait?: () => void;
  readonly times?: LockTimes;
}

export interface BackedUp extends MadeBackup {
  /** The outcome of removing old backups, or null without `keep`. The new backup is complete in every case. */
  readonly removal: BackupRemoval | { readonly kind: 'failed'; readonly error: string } | null;
}

/**
 * Makes a backup under a lock, and then removes old ones.
 * @throws the errors of `expectExport` and `makeBackup`
 */
export async function backUp(dependencies: BackupDependencies, options: BackUpOptions): Promise<BackedUp> {
  const { keep, signal, times = LOCK_TIMES } = options;
  const made = await makeLocked(dependencies, options);
  if (keep === null) return { ...made, removal: null };
  try {
    return { ...made, removal: await removeOld(dependencies.target, { newest: made.backup, keep, times, signal }) };
  } catch (cause) {
    const error = `the backup ${made.backup.id} is complete, but removing old ones failed: ${errorMessage(cause)}`;
    return { ...made, removal: { kind: 'failed', error } };
  }
}

async function makeLocked(dependencies: BackupDependencies, options: BackUpOptions): Promise<MadeBackup> {
  const { target } = dependencies;
  const { times = LOCK_TIMES, onWait = () => {} } = options;
  await expectExport(dependencies.client, options.signal);
  // The target is checked first, so that not even a lock is written to one that has other files.
  await prepareRepository(target.until(options.signal));
  await using lock = await Lock.announce(target, 'backup', times, options.signal);
  const signal = AbortSignal.any([options.signal, lock.signal]);
  await lock.waitForRemovals(signal, onWait);
  const written: string[] = [];
  const beforeManifest = async (id: string): Promise<void> => {
    await lock.confirm(signal);
    written.push(id);
  };
  try {
    const made = await makeBackup(dependencies, { ...options, signal, beforeManifest });
    await lock.confirm(signal);
    return made;
  } catch (error) {
    // A failed write may still have stored the manifest, and if the lock was lost, a removal may have deleted the
    // backup's data. So the manifest is deleted.
    for (const id of written) await withdraw(target, id, error);
    throw error;
  }
}

async function withdraw(target: StorageTarget, id: string, cause: unknown): Promise<void> {
  try {
    await target.until(AbortSignal.timeout(CLEAN_UP_MS)).delete(`${MANIFESTS}${id}`);
  } catch {
    const advice = `if the backup ${id} is listed, verify it before you rely on it`;
    throw new Fault('corrupt', `${errorMessage(cause)}; ${advice}`, { cause });
  }
}
