import { formatCount, formatSize } from '../../../../src/api/wording/format.ts';
import { keepEncryption } from '../../../../src/backups/keep-encryption.ts';
import { parseS3Address } from '../../../../src/backups/s3-address.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { quote } from '../../../../src/base/text.ts';
import { expandSizeUnit, parseSize } from '../../../../src/base/units.ts';
import { CACHE_SPACE, IMAGE_SPACE } from '../../../../src/content/content-name.ts';
import {
  type BucketRecord,
  DEFAULT_BUCKET_SPACE_BYTES,
  LEAST_BUCKET_SPACE_BYTES,
  TOO_LITTLE_BUCKET_SPACE,
} from '../../../../src/space/bucket.ts';
import type { RestoreReport } from '../../../../src/state/index.ts';
import { LATEST_LEVEL } from '../../../../src/state/tables/cluster-level.ts';
import { type Backup, backupSource, describeClusters, openTarget } from '../../../backups/index.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { withProfileEndpoint } from '../../../platform/object-storage/s3-location.ts';
import { environmentFor } from '../../../platform/object-storage/s3-settings.ts';
import { loadStateLayers } from '../../../server/layer.ts';
import {
  fileSource,
  type NewStorage,
  restore as restoreBackup,
  type Restored,
  type RestoreOptions,
  type Settled,
} from '../../../server/recovery/index.ts';
import type { Action, OptionsOf } from '../../flags/define-command.ts';
import { credentialsToStore } from '../../flags/s3-credentials.ts';
import { undoneByInterrupt } from '../../terminal/interrupt.ts';
import { ProgressMeter } from '../../terminal/progress-meter.ts';
import type { ActionContext } from '../../terminal/result.ts';
import {
  chooseBackups,
  isBackupFile,
  openBackupKeys,
  otherClusters,
  readPassphrase,
  suggestOtherBackup,
  suggestOtherFile,
} from '../backups/backup-input.ts';
import type { RESTORE } from './node-commands.ts';
import { resolveDataDir } from './recover.ts';

type Options = OptionsOf<typeof RESTORE>;

const ADOPTED = `The cluster has adopted the bucket.
It deletes nothing there until you have started it and run quorate storage verify, which names what lacks content.`;

interface Outcome extends Restored {
  /** The id of the full backup, or null for a backup file. */
  readonly backup: string | null;
  /** The newest backups of the other clusters in the target. It is empty if the user has chosen a backup. */
  readonly others: readonly Backup[];
  /** What was restored besides the state. */
  readonly summary: string;
}

export const restore: Action<typeof RESTORE> = async (context, { target }, options) => {
  const dataDir = resolveDataDir(context, options);
  const run = (await isBackupFile(target, options)) ? restoreFile : restoreComplete;
  const outcome = await run(context, target, dataDir, options).catch(throwUsageErrorAsItIs);
  const { head, nodeId, clusterId, level, backup, others, summary, lost, detached } = outcome;
  const raised = `The level rises from ${head.level} to ${level}, so nodes of earlier versions cannot join.`;
  const text = `Restored cluster ${head.clusterId} as of ${head.madeAt} as the new cluster ${clusterId}.

  to start it:            quorate up --data ${dataDir} SETTINGS
  without an admin token: quorate token recover --data ${dataDir}
  to add more nodes:      quorate token create --join

A backup does not contain the settings of nodes. Replace SETTINGS with those of a former member: --config FILE, or flags
such as --http-tls-cert, --grpc-tls-cert, --isolation and --job-user. Without them, the node uses no TLS and runs the
restored jobs without a sandbox, as its own user. To inspect the cluster without running jobs, add --no-runner.

All tokens except join tokens remain valid. ${summary}`;
  const value = {
    dataDir,
    nodeId,
    clusterId,
    from: head,
    backup,
    storage: options.storage ?? null,
    lost: withLayerFields(lost),
    detached: withLayerFields(detached),
    ...otherClusters(others),
  };
  return {
    value,
    text: [text, ...(head.level < level ? [raised] : []), ...describeSettled({ lost, detached })].join('\n\n'),
  };
};

function withLayerFields({ ofLayers, ...own }: { readonly ofLayers: readonly RestoreReport[] }): object {
  return { ...own, ...Object.fromEntries(ofLayers.flatMap(({ fields }) => Object.entries(fields))) };
}

async function restoreOptions(context: ActionContext, options: Options): Promise<RestoreOptions> {
  const common = {
    original: options.takeOver === true ? 'gone' : 'mayRun',
    layers: await loadStateLayers(context.program.layers),
  } as const;
  if (options.adoptBucket === true) {
    return { ...common, adopt: (original) => openAdopted(context, options, original) };
  }
  const { storage: address, space, memberCredentials } = options;
  if (address !== undefined)
    return {
      ...common,
      storage: await openStorage(context, options, { address, spaceBytes: DEFAULT_BUCKET_SPACE_BYTES }),
    };
  if (space === undefined && memberCredentials !== true) return common;
  throw new UsageError('--space and --member-credentials are only for --storage and --adopt-bucket');
}

/** The flags of an adoption are checked during the restore, which reports unknown errors as failures of the disk. */
function throwUsageErrorAsItIs(error: unknown): never {
  throw error instanceof Error && error.cause instanceof UsageError ? error.cause : error;
}

/** Opens the original's bucket. The user is shown its settings, because they may have changed since the backup. */
async function openAdopted(
  context: ActionContext,
  options: Options,
  { address, spaceBytes }: BucketRecord,
): Promise<NewStorage> {
  const present = keepEncryption(options.storage ?? address, address);
  const storage = await openStorage(context, options, { address: present, spaceBytes });
  const settings = `${storage.address} with a space of ${formatSize(storage.spaceBytes)}`;
  const next = 'If these settings have changed since the backup, repeat that change with quorate storage set';
  await context.print({ note: `quorate: adopting ${settings}. ${next}` });
  return storage;
}

/**
 * Validates `--storage` and its related flags, and returns the new storage without accessing it yet.
 * @throws UsageError
 */
async function openStorage(
  context: ActionContext,
  { space, memberCredentials }: Options,
  { address, spaceBytes: defaultBytes }: Pick<NewStorage, 'address' | 'spaceBytes'>,
): Promise<NewStorage> {
  if (!address.startsWith('s3://') || address.length > LIMITS.nameLength || parseS3Address(address) === null)
    throw new UsageError(`--storage must be s3://BUCKET/PREFIX, with at most ${LIMITS.nameLength} characters`);
  const spaceBytes = space === undefined ? defaultBytes : parseSize(expandSizeUnit(space));
  if (spaceBytes < LEAST_BUCKET_SPACE_BYTES) throw new UsageError(`--space ${TOO_LITTLE_BUCKET_SPACE}`);
  // The new cluster begins with a member of this version, which uses stored certificates at any level.
  const credentials = await credentialsToStore(context, {
    address,
    memberCredentials,
    level: async () => LATEST_LEVEL,
  });
  const stored = credentials === undefined ? await withProfileEndpoint(address, context.env) : address;
  // The target is opened as the members will open it, so that they find the content where it was written.
  const target = await openTarget(stored, environmentFor(credentials, context.env));
  return { address: stored, spaceBytes, credentials, target };
}

async function restoreFile(context: ActionContext, file: string, dataDir: string, options: Options): Promise<Outcome> {
  const summary =
    options.adoptBucket === true
      ? `This backup has no secrets. ${ADOPTED}`
      : 'This backup has no content and no secrets; one made with --full has them.';
  return {
    ...(await restoreBackup(fileSource(file), dataDir, await restoreOptions(context, options)).catch(suggestOtherFile)),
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
  const [backup, ...others] = await chooseBackups(target, options);
  if (others.length > 0) {
    const choice = `restoring cluster ${backup.clusterId}, whose backup is the newest`;
    await context.print({
      note: `quorate: warning: ${choice}. The target also has other clusters: ${describeClusters(others)}. Choose with --cluster ID`,
    });
  }
  if (backup.keys !== null && passphrase === null && options.withoutSecrets !== true) {
    const next = 'add --passphrase-file FILE, or --without-secrets to set them again afterwards';
    throw new UsageError(`the backup ${backup.id} has secrets, which need its passphrase`, next);
  }
  const keys = passphrase === null ? null : await openBackupKeys(backup, passphrase);
  const { storage, ...settings } = await restoreOptions(context, options);
  const { blobs, bytes } = backup.content;
  if (storage !== undefined && bytes > storage.spaceBytes)
    throw new UsageError(`the backup has ${formatSize(bytes)} of content`, 'give --space more than that');
  const onBucketToDisk = async (): Promise<void> => {
    const need = `its ${formatSize(bytes)} must now fit on this disk and into --blob-space`;
    const next = 'To write them to a bucket instead, add --storage s3://BUCKET/NEW-PREFIX';
    await context.print({ note: `quorate: warning: the cluster kept its content in a bucket, and ${need}. ${next}` });
  };
  let interrupted = 'the restore was interrupted, and has created nothing';
  if (storage !== undefined)
    interrupted = 'the restore was interrupted. Repeat it with the same --storage, or delete that prefix';
  if (options.adoptBucket === true)
    interrupted = 'the restore was interrupted, and may have taken the bucket already. Repeat it';
  using progress = new ProgressMeter(context, { what: 'blobs restored', total: blobs, quiet: options.json });
  const restored = await undoneByInterrupt(context, interrupted, (signal) =>
    restoreBackup(backupSource(target.until(signal), backup, { keys, onBlob: () => progress.increment() }), dataDir, {
      ...settings,
      onBucketToDisk,
      storage: storage && { ...storage, target: storage.target.until(signal) },
    }).catch(suggestOtherBackup),
  );
  const secrets = keys === null ? '; secrets must be set again' : ' and the secrets';
  if (options.adoptBucket === true) {
    const summary = `${keys === null ? 'Secrets must be set again.' : 'Restored the secrets.'} ${ADOPTED}`;
    return { ...restored, backup: backup.id, others, summary };
  }
  const summary = `Restored ${formatCount(blobs, 'blob')} (${formatSize(bytes)})${secrets}.${describeContentLocation(bytes, storage)}`;
  return { ...restored, backup: backup.id, others, summary };
}

function describeContentLocation(bytes: number, storage: NewStorage | undefined): string {
  if (storage !== undefined) return ` The content is in ${storage.target.name}.`;
  return bytes > LIMITS.blobSpaceBytes
    ? ' Start the node with a larger --blob-space than that, or it evicts content.'
    : '';
}

/** Returns paragraphs about what the restored cluster lacks and what the operator still has to do, if anything. */
export function describeSettled({ lost, detached }: Settled): readonly string[] {
  const { [IMAGE_SPACE]: images = 0, [CACHE_SPACE]: caches = 0, ...others } = lost.names;
  const otherNames = Object.values(others).reduce((sum, count) => sum + count, 0);
  const lacking = [
    ...counted(images, (n) => `${formatCount(n, 'tag or manifest', 'tags and manifests')} of images: removed`),
    ...counted(caches, (n) => `${formatCount(n, 'cache')}: removed`),
    ...counted(otherNames, (n) => `${formatCount(n, 'other name')}, such as test history: removed`),
    ...counted(lost.outputs, (n) => `the outputs of ${formatCount(n, 'attempt')}`),
    ...counted(lost.logs, (n) => `the logs of ${formatCount(n, 'attempt')}`),
    ...lost.ofLayers.flatMap(({ lines }) => lines),
    ...counted(lost.endedJobs, (n) => `the inputs of ${formatCount(n, 'unfinished job')}: ended`),
    ...lost.pausedSchedules.map((name) => `the inputs of the schedule ${name}: paused`),
  ];
  const commands = [
    ...detached.pools.map((name) => `quorate pool resume ${name}`),
    ...detached.ofLayers.flatMap(({ lines }) => lines),
    ...(detached.backupTarget === null ? [] : [`quorate backup schedule set ${quote(detached.backupTarget)} …`]),
  ];
  const unused = (bucket: string): string =>
    `The original cluster kept its content in ${bucket}. The new cluster neither reads nor deletes anything there.`;
  return [
    ...(detached.bucket === null ? [] : [unused(detached.bucket)]),
    ...list('The backup lacks this content, which no longer counts against its projects:', lacking),
    ...list('Once the original cluster has stopped, take over what it used in other systems:', commands),
  ];
}

function counted(count: number, line: (count: number) => string): readonly string[] {
  return count === 0 ? [] : [line(count)];
}

function list(heading: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [[heading, ...lines].join('\n  ')];
}
