import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { Fault } from '../../../src/base/errors.ts';
import { DATA_PREFIXES, INDEXES, MANIFESTS, OBJECT_ID, PACKS, RETIRED } from '../format/layout.ts';
import { type Backup, BACKUP_ID, neededObjects } from '../format/manifest.ts';
import { listBackupIds, readManifest, retirePack } from '../format/repository.ts';
import type { StoredObject, StorageTarget } from '../../platform/object-storage/target.ts';
import { Lock, type LockTimes } from './lock.ts';

const CHANGES_AT_ONCE = 8;

export interface OldBackups {
  readonly backups: readonly string[];
  /** The backups that stay only because newer ones have no secrets. It is absent if there are none. */
  readonly keptForSecrets?: readonly string[];
}

export type BackupRemoval =
  | (OldBackups & { readonly kind: 'done'; readonly bytes: number })
  /** Another process uses the target, or did until it was killed. No space was freed. */
  | (OldBackups & { readonly kind: 'postponed' });

export interface RemovalOptions {
  /** The new backup, which is always kept. Backups of other clusters than its own are kept too. */
  readonly newest: Pick<Backup, 'id' | 'clusterId'>;
  readonly keep: number;
  readonly times: LockTimes;
  readonly signal: AbortSignal;
}

/**
 * Deletes old backups, and then the objects that no backup needs. An interruption at any point leaves every listed
 * backup complete. Nothing is deleted unless every manifest can be read.
 */
export async function removeOld(
  all: StorageTarget,
  { newest, keep, times, signal }: RemovalOptions,
): Promise<BackupRemoval> {
  await using lock = await Lock.announce(all, 'removal', times, signal);
  const target = all.until(AbortSignal.any([signal, lock.signal]));
  const others = await lock.excludedBy(signal);
  if (others.has('removal')) return { kind: 'postponed', backups: [] };
  const guard = lockRemovalGuard(lock, target, signal);
  const ids = await listBackupIds(target);
  if (!ids.includes(newest.id)) throw new Fault('corrupt', `${target.name} does not list the backup ${newest.id}`);
  const own = await backupsOfCluster(target, ids, newest);
  const old = selectOldBackups(own, { certain: newest.id, keep, uncertain: others.has('backup') ? Infinity : 1 });
  if (!others.has('backup'))
    return { kind: 'done', ...old, bytes: await removeBackups(target, guard, ids, old.backups) };
  // A running backup may reuse any pack but needs no old manifest, so only the manifests are deleted.
  await step(guard, old.backups, (id) => target.delete(`${MANIFESTS}${id}`));
  return { kind: 'postponed', ...old };
}

/**
 * Keeps a removal from deleting what another process uses. `beforeStep` and `beforeChange` throw if the removal must
 * stop.
 */
export interface RemovalGuard {
  beforeStep(): Promise<void>;
  beforeChange(): void;
  retire(pack: string): Promise<void>;
}

export function lockRemovalGuard(lock: Lock, target: StorageTarget, signal: AbortSignal): RemovalGuard {
  return {
    beforeStep: () => lock.confirm(signal),
    beforeChange: () => lock.expectHeld(),
    retire: (pack) => retirePack(target, pack),
  };
}

/**
 * Selects the backups to delete: all but the first `keep`, except `certain` and the newest backups with secrets. The
 * latter stay so that omitting the passphrase from later backups does not delete the only backup of the secrets.
 * @param certain the ID of the only backup that is certain to stay
 * @param uncertain the number of listed backups that may still fail and delete their manifests: any running backups,
 * and one that has lost its lock
 */
export function selectOldBackups(
  own: readonly OwnBackup[],
  { certain, keep, uncertain }: { readonly certain: string; readonly keep: number; readonly uncertain: number },
): OldBackups {
  const withSecrets = own.flatMap(({ id, hasSecrets }) => (hasSecrets ? [id] : []));
  const kept = new Set([certain, ...withSecrets.slice(0, withSecrets.includes(certain) ? 1 : uncertain + 1)]);
  const older = own.slice(keep).map(({ id }) => id);
  const keptForSecrets = older.filter((id) => kept.has(id) && id !== certain);
  return { backups: older.filter((id) => !kept.has(id)), ...(keptForSecrets.length > 0 && { keptForSecrets }) };
}

/**
 * Deletes the `old` backups among all `ids`, and the data that the others do not need.
 * @returns the size of that data in bytes
 */
export async function removeBackups(
  target: StorageTarget,
  guard: RemovalGuard,
  ids: readonly string[],
  old: readonly string[],
): Promise<number> {
  const remove = (prefix: string, names: readonly string[]): Promise<void> =>
    step(guard, names, (name) => target.delete(`${prefix}${name}`));
  const unused = await unusedBy(target, new Set(ids).difference(new Set(old)));
  await remove(MANIFESTS, old);
  // Any deletion may reach the storage after the lock has expired. The packs are therefore marked as retired before a
  // check of the lock, so that a backup that begins after the expiry sees the marks.
  const packs = [...new Set([INDEXES, PACKS, RETIRED].flatMap((prefix) => idsBelow(prefix, unused)))];
  await step(guard, packs, (id) => guard.retire(id));
  for (const prefix of DATA_PREFIXES) await remove(prefix, prefix === RETIRED ? packs : idsBelow(prefix, unused));
  // A backup that waits may be renewing its lock, so unfinished writes of locks are left alone.
  for (const prefix of [...DATA_PREFIXES, MANIFESTS]) {
    guard.beforeChange();
    await target.removeUnfinished(prefix, prefix === MANIFESTS ? BACKUP_ID : OBJECT_ID);
  }
  return unused.reduce((sum, { size }) => sum + size, 0);
}

async function step(
  guard: RemovalGuard,
  names: readonly string[],
  change: (name: string) => Promise<void>,
): Promise<void> {
  await guard.beforeStep();
  await forEachAtOnce(names, CHANGES_AT_ONCE, async (name) => {
    guard.beforeChange();
    await change(name);
  });
}

/**
 * Returns the data objects that none of the given backups needs. The `retired/` marker of a pack counts as needed while
 * one of these backups lists the pack.
 */
async function unusedBy(target: StorageTarget, ids: Iterable<string>): Promise<StoredObject[]> {
  const needed = new Set<string>();
  for (const id of ids) {
    const backup = await readManifest(target, id);
    for (const key of [...neededObjects(backup), ...backup.packs.map((pack) => `${RETIRED}${pack.id}`)])
      needed.add(key);
  }
  const unused: StoredObject[] = [];
  for (const prefix of DATA_PREFIXES)
    for await (const object of target.list(prefix))
      if (OBJECT_ID.test(object.key.slice(prefix.length)) && !needed.has(object.key)) unused.push(object);
  return unused;
}

function idsBelow(prefix: string, objects: readonly StoredObject[]): string[] {
  return objects.flatMap(({ key }) => (key.startsWith(prefix) ? [key.slice(prefix.length)] : []));
}

interface OwnBackup {
  readonly id: string;
  readonly index: number;
  readonly hasSecrets: boolean;
}

/**
 * Returns the backups of the cluster of `newest`, the latest state first. The log index decides the order, because the
 * time in an ID comes from the clock of whichever member made it.
 */
export async function backupsOfCluster(
  target: StorageTarget,
  ids: readonly string[],
  newest: RemovalOptions['newest'],
): Promise<OwnBackup[]> {
  const found: OwnBackup[] = [];
  for (const id of new Set([newest.id, ...ids.toReversed()])) {
    const { clusterId, state, keys } = await readManifest(target, id);
    if (clusterId === newest.clusterId) found.push({ id, index: state.index, hasSecrets: keys !== null });
  }
  return found.toSorted((one, other) => other.index - one.index);
}
