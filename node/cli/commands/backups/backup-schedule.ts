import type { BackupScheduleView } from '../../../../src/api/views/backup-view.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import { parseS3Address, type StoredCredentials } from '../../../../src/backups/s3-address.ts';
import { backoffMs } from '../../../../src/base/backoff.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { connect } from '../../flags/connect.ts';
import type { OptionsOf } from '../../flags/define-command.ts';
import { omitUndefined } from '../../flags/flag-values.ts';
import { credentialsToStore, levelOfCluster } from '../../flags/s3-credentials.ts';
import { undoneByInterrupt } from '../../terminal/interrupt.ts';
import { plain } from '../../terminal/plain-text.ts';
import { type ActionContext, EXIT, type Result } from '../../terminal/result.ts';
import { formatFields } from '../../terminal/table.ts';
import { nextBackupText } from '../cluster/backup-fields.ts';
import type { BACKUP } from './backup-commands.ts';
import { readNewPassphrase } from './backup-input.ts';

type Options = OptionsOf<(typeof BACKUP)['subcommands']['schedule']>;

const POLL = { minMs: 100, maxMs: 2000 };
const SET_FLAGS = ['cron', 'timeZone', 'keep', 'passphraseFile', 'memberCredentials', 'detach'] as const;

/** Implements `quorate backup schedule`. Returns null if no action is given. */
export async function backupSchedule(
  context: ActionContext,
  { action, target }: { readonly action: 'set' | 'show' | 'delete' | undefined; readonly target: string | undefined },
  options: Options,
): Promise<Result | null> {
  if (action === 'set') return await setSchedule(context, target, options);
  if (target !== undefined || SET_FLAGS.some((flag) => options[flag] !== undefined))
    throw new UsageError('a target and settings are only for quorate backup schedule set');
  if (action === undefined) return null;
  const client = connect(context, options);
  if (action === 'show') return scheduleResult(await client.call('GET /v1/cluster/backup-schedule'));
  await client.call('DELETE /v1/cluster/backup-schedule');
  return { value: { deleted: true }, text: 'The schedule is deleted. Its backups stay in the target.' };
}

async function setSchedule(context: ActionContext, target: string | undefined, options: Options): Promise<Result> {
  const { cron, timeZone, keep } = options;
  if (target === undefined || cron === undefined) {
    const example = 'quorate backup schedule set s3://backups/quorate --cron @daily --keep 7';
    throw new UsageError(`${target === undefined ? 'TARGET' : '--cron'} is missing`, example);
  }
  const credentials = await credentialsFor(context, target, options);
  const passphrase = (await readNewPassphrase(context, options)) ?? undefined;
  const client = connect(context, options);
  const body = { cron, target, ...omitUndefined({ timeZone, keep, passphrase, credentials }) };
  const set = await client.call('PUT /v1/cluster/backup-schedule', { body });
  if (options.detach === true) return scheduleResult(set);
  await context.print({ note: 'The schedule is set. Waiting for its first backup.' });
  const interrupted = 'the backup continues in the cluster: quorate backup schedule show';
  const view = await undoneByInterrupt(context, interrupted, (signal) => firstResult(client, signal));
  if (view.last?.error === null) return scheduleResult(view);
  const note =
    typeof view.last?.id === 'string'
      ? 'quorate: the first backup is complete, but there is a problem with earlier ones in the target.'
      : 'quorate: the first backup failed. The cluster tries again until the schedule is corrected or deleted.';
  return { ...scheduleResult(view), note, exitCode: EXIT.failed };
}

async function credentialsFor(
  context: ActionContext,
  address: string,
  options: Options,
): Promise<StoredCredentials | undefined> {
  const level = (): Promise<number> => levelOfCluster(connect(context, options));
  if (parseS3Address(address) !== null) return await credentialsToStore(context, { ...options, address, level });
  if (options.memberCredentials === true) throw new UsageError('--member-credentials is only for S3');
  return undefined;
}

/** Polls the schedule until its first backup has succeeded or failed. */
async function firstResult(client: QuorateClient, signal: AbortSignal): Promise<BackupScheduleView> {
  for (let polls = 0; ; polls += 1) {
    await sleep(backoffMs(polls, POLL), { signal });
    const view = await client.call('GET /v1/cluster/backup-schedule', { signal });
    if (view.last !== null) return view;
  }
}

function scheduleResult(view: BackupScheduleView): Result {
  const { cron, timeZone, target, keep, hasPassphrase, hasCredentials, last } = view;
  const text = formatFields([
    ['target', plain(target)],
    ['cron', `${plain(cron)} (${plain(timeZone)})`],
    ['keeps', keep === null ? 'all backups' : `the last ${keep}`],
    ['secrets', hasPassphrase ? 'included' : 'not included, because there is no passphrase'],
    ...(target.startsWith('/') ? [] : [['credentials', hasCredentials ? 'stored' : 'those of the leader'] as const]),
    ['last', last === null ? 'none' : `${last.at}: ${last.error === null ? last.id : plain(last.error)}`],
    ['next', nextBackupText(view)],
  ]);
  return { value: view, text };
}
