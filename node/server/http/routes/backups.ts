import { backupScheduleIn, exportBlobs, exportKeys, setBackupSchedule } from '../../../../src/api/endpoints/backups.ts';
import { makeBackup } from '../../../../src/api/endpoints/cluster.ts';
import { BACKUP_SECRETS_NAME, type BackupSecrets, ONLY_RECORD_KEY } from '../../../../src/backups/backups.ts';
import { checkEndpoint, checkRegion, parseS3Address } from '../../../../src/backups/s3-address.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import type { ClusterState } from '../../../../src/state/index.ts';
import type { BlobStore } from '../../../blobs/index.ts';
import { CronLines } from '../../leader/cron-line.ts';
import type { CoreServices } from '../../service/core.ts';
import { addressToStore, type TargetContext } from '../../service/storage/address-to-store.ts';
import { type RouteAnswer, handle, json, type HttpRoute } from '../requests/route.ts';

export function backupRoutes(core: CoreServices, blobs: Pick<BlobStore, 'exportAll'>): readonly HttpRoute[] {
  return [
    handle(setBackupSchedule, async ({ body: { passphrase, credentials, keep = null, ...settings }, identity }) => {
      new CronLines().expectToFire(settings.cron, settings.timeZone, Date.now());
      checkTarget(settings.target, credentials);
      const state = await core.state.read('linearizable', (latest) => latest);
      const context = { state, current: targetOf(state), own: process.env };
      const target = await addressToStore({ address: settings.target, credentials }, context);
      const secrets: BackupSecrets = { passphrase, credentials };
      const command = {
        kind: 'setBackupSchedule',
        ...settings,
        target,
        keep,
        sealed: core.sealer.seal(BACKUP_SECRETS_NAME, JSON.stringify(secrets)),
        hasPassphrase: passphrase !== undefined,
        hasCredentials: credentials !== undefined,
      } as const;
      return json(await core.state.propose(identity, command, backupScheduleIn));
    }),
    handle(makeBackup, async ({ identity }) => download(await core.cluster.backup(identity))),
    handle(exportBlobs, async ({ body }) => {
      const wanted = body.blobs.map(({ name, size }) => ({ ...parseName(name), ...(size !== undefined && { size }) }));
      return download(await blobs.exportAll(wanted));
    }),
    handle(exportKeys, async ({ identity }) => json({ keys: await core.cluster.exportKeys(identity) })),
  ];
}

function download(pieces: AsyncIterable<Uint8Array>): RouteAnswer<never> {
  const headers = { 'content-type': 'application/octet-stream', 'content-disposition': 'attachment' };
  return { kind: 'stream', status: 200, headers, pieces };
}

function targetOf({ backupSchedules }: ClusterState): TargetContext['current'] {
  const schedule = backupSchedules.get(ONLY_RECORD_KEY);
  return schedule === undefined ? null : { address: schedule.target, hasCredentials: schedule.hasCredentials };
}

function checkTarget(target: string, credentials: BackupSecrets['credentials']): void {
  const isFolder = parseS3Address(target) === null;
  if (credentials === undefined) return;
  if (isFolder) throw new Rejection('invalidRequest', 'credentials: a folder needs none', { field: 'credentials' });
  if (credentials.region !== undefined) checkRegion(credentials.region);
  if (credentials.endpoint !== undefined) checkEndpoint(credentials.endpoint);
}
