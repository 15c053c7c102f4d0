import { LIMITS } from '../../../../src/base/limits.ts';
import type { Backup } from '../../../backups/format/manifest.ts';
import { clustersOf, findBackups } from '../../../backups/format/repository.ts';
import { backupSource } from '../../../backups/restore/backup-source.ts';
import { openTarget } from '../../../backups/targets/open-target.ts';
import { formatCount, formatSize } from '../../../client/format.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { fileSource, restore as restoreBackup, type Restored } from '../../../server/recovery/restore.ts';
import type { Action, OptionsOf } from '../../flags/define-command.ts';
import { undoneByInterrupt } from '../../terminal/interrupt.ts';
import { Progress } from '../../terminal/progress.ts';
import type { ActionContext } from '../../terminal/result.ts';
import { isBackupFile, keysOf, otherClusters, readPassphrase, suggestOtherBackup } from '../backups/backup-input.ts';
import { describeSettled } from './describe-settled.ts';
import type { RESTORE } from './node-commands.ts';
import { dataDirOf } from './recover.ts';

type Options = OptionsOf<typeof RESTORE>;

interface Outcome extends Restored {
  /** The ID of a complete backup. */
  readonly backup: string | null;
  /** The last backups of other clusters in the target, unless the user has chosen. */
  readonly others: readonly Backup[];
  /** What was restored besides the state. */
  readonly summary: string;
}

export const restore: Action<typeof RESTORE> = async (context, { target }, options) => {
  const dataDir = dataDirOf(context, options);
  const { head, nodeId, clusterId, level, backup, others, summary, lost, detached } = (await isBackupFile(
    target,
    options,
  ))
    ? await restoreFile(target, dataDir, options)
    : await restoreComplete(context, target, dataDir, options);
  const raised = `The level rises from ${head.level} to ${level}, so nodes of earlier versions cannot join.`;
  const text = `Restored cluster ${head.clusterId} as of ${head.madeAt} as the new cluster ${clusterId}.

  to start it:            quorate up --data ${dataDir}
  without an admin token: quorate token recover --data ${dataDir}
  to add more nodes:      quorate token create --join

All tokens except join tokens remain valid. ${summary}`;
  const value = { dataDir, nodeId, clusterId, from: head, backup, lost, detached, ...otherClusters(others) };
  return {
    value,
    text: [text, ...(head.level < level ? [raised] : []), ...describeSettled({ lost, detached })].join('\n\n'),
  };
};

function originalOf({ takeOver }: Options): 'gone' | 'mayRun' {
  return takeOver === true ? 'gone' : 'mayRun';
}

async function restoreFile(file: string, dataDir: string, options: Options): Promise<Outcome> {
  const summary = 'This backup has no content and no secrets; one made with --full has them.';
  return {
    ...(await restoreBackup(fileSource(file), dataDir, originalOf(options))),
    backup: null,
    others: [],
    summary,
  };
}

async function restoreComplete(
  context: ActionContext,
  name: string,
  dataDir: string,
  options: Options,
): Promise<Outcome> {
  const passphrase = options.withoutSecrets === true ? null : await readPassphrase(context, options);
  const target = await openTarget(name, context.env);
  const [backup, ...others] = await findBackups(target, options).catch(suggestOtherBackup);
  if (others.length > 0) {
    const choice = `restoring cluster ${backup.clusterId}, whose backup is the newest`;
    await context.print({
      note: `quorate: warning: ${choice}. The target also has other clusters: ${clustersOf(others)}. Choose with --cluster ID`,
    });
  }
  if (backup.keys !== null && passphrase === null && options.withoutSecrets !== true) {
    const next = 'add --passphrase-file FILE, or --without-secrets to set them again afterwards';
    throw new UsageError(`the backup ${backup.id} has secrets, which need its passphrase`, next);
  }
  const keys = passphrase === null ? null : await keysOf(backup, passphrase);
  const { blobs, bytes } = backup.content;
  using progress = new Progress(context, { what: 'blobs restored', total: blobs, quiet: options.json });
  const restored = await undoneByInterrupt(context, 'the restore was interrupted, and has created nothing', (signal) =>
    restoreBackup(
      backupSource(target.until(signal), backup, { keys, onBlob: () => progress.increment() }),
      dataDir,
      originalOf(options),
    ).catch(suggestOtherBackup),
  );
  const secrets = keys === null ? '; secrets must be set again' : ' and the secrets';
  const space =
    bytes > LIMITS.blobSpaceBytes ? ' Start the node with a larger --blob-space than that, or it evicts content.' : '';
  const summary = `Restored ${formatCount(blobs, 'blob')} (${formatSize(bytes)})${secrets}.${space}`;
  return { ...restored, backup: backup.id, others, summary };
}
