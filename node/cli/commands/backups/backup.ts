import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { formatCount, formatSize } from '../../../../src/api/wording/format.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { formatName } from '../../../../src/content/cas/digest.ts';
import {
  type BackedUp,
  type Backup,
  backUp,
  checkState,
  describeClusters,
  expectRepository,
  listBackupIds,
  openTarget,
  prune,
  pruneWithoutLock,
  readManifest,
  readMissing,
  verifyBackup,
} from '../../../backups/index.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { loadStateLayers } from '../../../server/layer.ts';
import { fileSource } from '../../../server/recovery/index.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { undoneByInterrupt } from '../../terminal/interrupt.ts';
import { plain } from '../../terminal/plain-text.ts';
import { ProgressMeter } from '../../terminal/progress-meter.ts';
import { reportError } from '../../terminal/report-error.ts';
import { type ActionContext, EXIT, type Result } from '../../terminal/result.ts';
import { listResult } from '../../terminal/table.ts';
import type { BACKUP } from './backup-commands.ts';
import { backupToFile, fileResult } from './backup-file.ts';
import {
  chooseBackups,
  isBackupFile,
  isUrl,
  openBackupKeys,
  otherClusters,
  readNewPassphrase,
  readPassphrase,
  suggestOtherBackup,
  suggestOtherFile,
  withAdvice,
} from './backup-input.ts';
import { backupSchedule } from './backup-schedule.ts';
import { withBackupReport } from './report-backup.ts';

export const backup: Action<typeof BACKUP> = {
  async create(context, { target: name }, options) {
    const client = connect(context, options);
    if (options.full !== true) {
      if (options.keep !== undefined) throw new UsageError('--keep needs --full');
      if (options.passphraseFile === undefined && !isUrl(name)) return await backupState(context, client, name);
      throw new UsageError(`${isUrl(name) ? 'a URL as the target' : '--passphrase-file'} needs --full`);
    }
    const passphrase = await readNewPassphrase(context, options);
    const target = await openTarget(name, context.env);
    using progress = new ProgressMeter(context, { what: 'blobs sent', total: null });
    const layers = await loadStateLayers(context.program.layers);
    const make = (signal: AbortSignal): Promise<BackedUp> =>
      backUp(
        { client, target, layers },
        {
          passphrase,
          keep: options.keep ?? null,
          tempDir: tmpdir(),
          signal,
          onProgress: ({ blobs, bytes }) => progress.set(blobs, { detail: formatSize(bytes) }),
          onWait: () => void context.print({ note: 'Waiting for another process that removes old backups.' }),
        },
      );
    const made = await withBackupReport(
      { context, client },
      { scope: 'full', target: target.name },
      () => undoneByInterrupt(context, 'the backup was interrupted; the next one reuses what it sent', make),
      ({ backup: { id }, removal }) => ({ id, error: removal?.kind === 'failed' ? removal.error : undefined }),
    );
    const { sent, reused, damagedPacks, removal } = made;
    const damage = `quorate: warning: found damage in ${formatCount(damagedPacks.length, 'pack')} of earlier backups, which this one does not use. Check the storage, and run quorate backup verify --backup ID for those that you rely on`;
    const notes = [
      ...(damagedPacks.length === 0 ? [] : [damage]),
      ...(removal?.kind === 'failed' ? [`quorate: ${plain(removal.error)}`] : []),
    ];
    return {
      value: { target: target.name, ...toBackupView(made.backup), sent, reused, damagedPacks, removal },
      text: `${describe(made.backup)}\nSent ${formatCount(sent.blobs, 'new blob')} (${formatSize(sent.bytes)}) to ${target.name}.${reusedText(reused)}${removalText(removal)}`,
      note: notes.length === 0 ? undefined : notes.join('\n'),
      exitCode: removal?.kind === 'failed' ? EXIT.failed : EXIT.done,
    };
  },

  async prune(context, { target: name }, { keep, cluster, withoutLock }) {
    if (name === undefined) throw lacksOperands('prune', 'TARGET');
    if (cluster !== undefined && keep === undefined) throw new UsageError('--cluster needs --keep');
    const target = await openTarget(name, context.env);
    const pruned = await undoneByInterrupt(context, 'pruning was interrupted; run it again to finish', (signal) =>
      (withoutLock === true ? pruneWithoutLock : prune)(target, { keep, cluster, signal }),
    );
    return { value: { target: target.name, ...pruned }, text: removalText({ kind: 'done', ...pruned }).trim() };
  },

  async schedule(context, operands, options) {
    const result = await backupSchedule(context, operands, options);
    if (result === null) throw lacksOperands('schedule', 'set TARGET, show or delete');
    return result;
  },

  async list(context, { target: name }) {
    if (name === undefined) throw lacksOperands('list', 'TARGET');
    const target = await openTarget(name, context.env);
    await expectRepository(target);
    const views: BackupView[] = [];
    let exitCode: number = EXIT.done;
    for (const id of await listBackupIds(target)) {
      try {
        views.push(toBackupView(await readManifest(target, id)));
      } catch (error) {
        // The backup was deleted after it had been listed.
        if (error instanceof Rejection && error.code === 'notFound') continue;
        if (!(error instanceof Rejection || error instanceof Fault)) throw error;
        exitCode = await reportError(context.stderr, withAdvice(error, 'Use another backup'), context);
      }
    }
    const heading = ['ID', 'CLUSTER', 'VERSION', 'STATE', 'CONTENT', 'MISSING', 'SECRETS'];
    return { ...listResult(views, { heading, rowOf: backupRow, optional: ['VERSION', 'CLUSTER'] }), exitCode };
  },

  async verify(context, { target: name }, options) {
    if (name === undefined) throw lacksOperands('verify', 'TARGET');
    if (await isBackupFile(name, options)) return await verifyFile(resolve(name));
    const passphrase = await readPassphrase(context, options);
    const target = await openTarget(name, context.env);
    const [found, ...others] = await chooseBackups(target, options);
    if (passphrase !== null) await openBackupKeys(found, passphrase);
    using progress = new ProgressMeter(context, { what: 'blobs verified', total: null });
    const layers = await loadStateLayers(context.program.layers);
    for (const one of [found, ...others]) {
      await verifyBackup(target, one, layers, () => progress.increment()).catch((error: unknown) => {
        if (others.length > 0 && error instanceof Fault) error.message = `cluster ${one.clusterId}: ${error.message}`;
        return suggestOtherBackup(error);
      });
    }
    const rest =
      others.length === 0
        ? ''
        : `\nThe last backups of other clusters are intact too; their passphrases were not checked: ${describeClusters(others)}.`;
    const isChecked = passphrase !== null;
    let about = '';
    if (isChecked) about = ', and the passphrase is correct';
    else if (found.keys !== null) about = '; the passphrase was not checked';
    const missing = (await readMissing(target, found)).map(formatName);
    return {
      value: {
        target: target.name,
        ...toBackupView(found),
        missing,
        passphraseChecked: isChecked,
        ...otherClusters(others),
      },
      text: `${describe(found)}\nThe backup is intact${about}.${rest}`,
    };
  },
};

/**
 * Returns the error for a subcommand without its operands. In earlier versions, `quorate backup list` wrote a file
 * named `list`, so the error says how to do that now.
 */
function lacksOperands(subcommand: string, operands: string): UsageError {
  const next = `to write a backup to a file with that name: quorate backup ./${subcommand}`;
  return new UsageError(`quorate backup ${subcommand} needs ${operands}`, next);
}

function backupState(context: ActionContext, client: QuorateClient, name: string): Promise<Result> {
  return withBackupReport({ context, client }, { scope: 'state', target: resolve(name) }, () =>
    backupToFile(client, name),
  );
}

function reusedText({ bytes, checkedBytes }: BackedUp['reused']): string {
  if (bytes === 0) return '';
  const reused = `\nReused ${formatSize(bytes)} of earlier backups, and read`;
  if (checkedBytes === bytes) return `${reused} all of it back.`;
  return `${reused} ${formatSize(checkedBytes)} of it back. Later backups read the rest, and quorate backup verify reads all.`;
}

function removalText(removal: BackedUp['removal']): string {
  if (removal === null || removal.kind === 'failed') return '';
  const ids = removal.keptForSecrets?.join(', ');
  const kept = ids === undefined ? '' : `\nKept ${ids} for the secrets, because the newest backup has none.`;
  const removed = `${kept}\nRemoved ${formatCount(removal.backups.length, 'old backup')}`;
  if (removal.kind === 'done') return `${removed} and ${formatSize(removal.bytes)}.`;
  return `${removed}. A later backup frees the space, because another process has locked the target.`;
}

async function verifyFile(file: string): Promise<Result> {
  let bytes = 0;
  async function* counted(): AsyncGenerator<Uint8Array, void> {
    for await (const chunk of fileSource(file).state) {
      bytes += chunk.length;
      yield chunk;
    }
  }
  const checked = await checkState(counted()).catch(suggestOtherFile);
  const { value, text } = fileResult(file, { ...checked, bytes });
  return { value, text: `${text}\nThe backup is intact. It has no content and no secrets.` };
}

interface BackupView extends Pick<Backup, 'id' | 'clusterId' | 'version' | 'madeAt' | 'content'> {
  readonly state: Omit<Backup['state'], 'sha256'>;
  readonly missingBlobs: number;
  readonly missingLogs: number;
  readonly hasSecrets: boolean;
}

function toBackupView({
  id,
  clusterId,
  version,
  madeAt,
  state,
  content,
  missing,
  missingLogs,
  keys,
}: Backup): BackupView {
  const { sha256: _, ...figures } = state;
  return {
    id,
    clusterId,
    version,
    madeAt,
    state: figures,
    content,
    missingBlobs: missing?.blobs ?? 0,
    missingLogs,
    hasSecrets: keys !== null,
  };
}

function backupRow(view: BackupView): readonly string[] {
  const { id, clusterId, version, state, content, missingBlobs, missingLogs, hasSecrets } = view;
  return [
    id,
    clusterId,
    version,
    formatSize(state.bytes),
    formatSize(content.bytes),
    String(missingBlobs + missingLogs),
    hasSecrets ? 'yes' : 'no',
  ];
}

function describe({ id, clusterId, state, content, missing, missingLogs, keys }: Backup): string {
  const secrets = keys === null ? 'no secrets, because it has no passphrase' : 'secrets';
  const blobs = `${formatCount(content.blobs, 'blob')} (${formatSize(content.bytes)})`;
  const lost =
    missing === null ? '' : `\nIt lacks ${formatCount(missing.blobs, 'blob')} that the cluster no longer had.`;
  const logs = missingLogs === 0 ? '' : `\nIt lacks ${formatCount(missingLogs, 'log')} that no member had archived.`;
  return `Backup ${id} of cluster ${clusterId}: ${formatCount(state.records, 'record')}, ${blobs}, ${secrets}.${lost}${logs}`;
}
