// Makes, lists, verifies, restores and removes complete backups.
export { type DownloadedState, downloadState } from './engine/take-state.ts';
export type { Backup } from './format/manifest.ts';
export {
  type BackupChoice,
  describeClusters,
  expectRepository,
  findBackups,
  listBackupIds,
  readManifest,
  readMissing,
} from './format/repository.ts';
export { openKeys } from './format/sealed-keys.ts';
export { checkState } from './format/state-content.ts';
export { backupSource } from './restore/backup-source.ts';
export { verifyBackup } from './restore/verify-backup.ts';
export { type BackedUp, backUp } from './retention/back-up.ts';
export { prune, pruneWithoutLock } from './retention/prune.ts';
export { openTarget } from './targets/open-target.ts';
export type { StorageTarget } from '../platform/object-storage/target.ts';
