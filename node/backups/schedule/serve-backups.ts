import { errorMessage, Rejection } from '../../../src/base/errors.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { loadStateLayers, type MemberLayer } from '../../server/layer.ts';
import { expectRepository } from '../format/repository.ts';
import { backUp } from '../retention/back-up.ts';
import { openTarget } from '../targets/open-target.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';
import { createLightFetch } from '../../client/light-fetch.ts';
import { connectToParent } from '../../platform/threads/thread-calls.ts';
import type { BackupResult } from './backup-scheduler.ts';
import type { BackupCalls, BackupRequest } from './backup-thread.ts';

/**
 * Serves the calls in the thread of a scheduled backup. Like `quorate backup`, the thread is a client of its node's
 * HTTP API.
 */
export function serveBackups(layers: readonly MemberLayer[]): void {
  connectToParent().serve<BackupCalls>({
    backUp: (request, signal) =>
      run(layers, request, signal).catch((error: unknown): BackupResult => ({ id: null, error: errorMessage(error) })),
  });
}

async function run(
  layers: readonly MemberLayer[],
  { url, token, target: name, hasBackup, env, ...options }: BackupRequest,
  signal: AbortSignal,
): Promise<BackupResult> {
  const client = new QuorateClient({ urls: [url], token, fetch: createLightFetch({}), onWarning() {} });
  const target = await openTarget(name, env);
  if (hasBackup) await expectSameTarget(target.until(signal));
  const { backup, reused, damagedPacks, removal } = await backUp(
    { client, target, layers: await loadStateLayers(layers) },
    { ...options, signal },
  );
  const error = removal?.kind === 'failed' ? removal.error : null;
  return { id: backup.id, error, reused, damagedPacks, isRemovalPostponed: removal?.kind === 'postponed' };
}

/**
 * Throws unless the target has the earlier backups. A leader that has not mounted the storage would otherwise start a
 * new target on its own disk.
 */
async function expectSameTarget(target: StorageTarget): Promise<void> {
  try {
    await expectRepository(target);
  } catch (error) {
    if (!(error instanceof Rejection && error.code === 'notFound')) throw error;
    const next = 'mount the same storage at every voter, or run quorate backup schedule set to start a new target';
    throw new Rejection('notFound', `the leader does not find the earlier backups in ${target.name}: ${next}`);
  }
}
