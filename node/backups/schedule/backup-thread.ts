import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { BACKUP_SECRETS_NAME, type BackupSchedule, type BackupSecrets } from '../../../src/backups/backups.ts';
import { Fault } from '../../../src/base/errors.ts';
import { createFolder } from '../../platform/fs/files.ts';
import { environmentFor } from '../../platform/object-storage/s3-settings.ts';
import { Thread, withoutProxies } from '../../platform/threads/thread.ts';
import type { BackupContext } from './backup-context.ts';
import type { BackupResult } from './backup-scheduler.ts';

/** How long a stopped backup may take to release its lock. */
const STOP_MS = 3000;

export interface BackupRequest {
  readonly url: string;
  readonly token: string;
  readonly target: string;
  readonly keep: number | null;
  readonly hasBackup: boolean;
  readonly passphrase: string | null;
  readonly tempDir: string;
  /** The environment variables with which the target is opened. */
  readonly env: NodeJS.ProcessEnv;
}

export interface BackupCalls {
  backUp(request: BackupRequest, signal: AbortSignal): Promise<BackupResult>;
}

/** Makes a backup in a thread of its own, so that its memory is freed when it ends. */
export async function backUpInThread(
  entry: URL,
  { tokens, sealer, url, folder }: BackupContext,
  { target, keep, hasBackup, sealed }: BackupSchedule,
  signal: AbortSignal,
): Promise<BackupResult> {
  const { passphrase = null, credentials } = openSecrets(sealer, sealed);
  await createFolder(folder, 0o700);
  signal.throwIfAborted();
  using lent = tokens.lendForBackup();
  const env = environmentFor(credentials, process.env);
  const request = { url, token: lent.token, target, keep, hasBackup, passphrase, tempDir: folder, env };
  const thread = new Thread<BackupCalls>(entry, { name: 'backups', env: withoutProxies(process.env) });
  const ended = new AbortController();
  const stopSoon = (): void => void sleepOrAbort(STOP_MS, { signal: ended.signal }).then(() => thread.stop());
  signal.addEventListener('abort', stopSoon, { signal: ended.signal });
  try {
    return await thread.remote.backUp(request, signal);
  } finally {
    ended.abort();
    await thread.stop();
  }
}

function openSecrets(sealer: BackupContext['sealer'], sealed: string): BackupSecrets {
  try {
    return JSON.parse(sealer.open(BACKUP_SECRETS_NAME, sealed)) as BackupSecrets;
  } catch {
    throw new Fault('corrupt', 'the passphrase and credentials cannot be read: run quorate backup schedule set again');
  }
}
