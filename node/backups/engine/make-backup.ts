import { Rejection } from '../../../src/base/errors.ts';
import { ApiError } from '../../../src/client/http/client-error.ts';
import { BACKUP_FORMAT, MANIFESTS, MISSING, STATES } from '../format/layout.ts';
import { type Backup, encodeManifest, type BackupManifest } from '../format/manifest.ts';
import { encodeIndex } from '../format/pack-index.ts';
import { prepareRepository } from '../format/repository.ts';
import { sealKeys } from '../format/sealed-keys.ts';
import type { BackupClient } from './cluster-blobs.ts';
import { type BackupDependencies, type CopiedContent, copyContent, type CopyOptions } from './copy-content.ts';
import { takeState, type StateDownloadOptions } from './take-state.ts';

export interface BackupOptions extends CopyOptions, StateDownloadOptions {
  /** The passphrase that encrypts the keys of the secrets. If it is null, the secrets cannot be restored. */
  readonly passphrase: string | null;
  /** Called once all other objects are written. If it throws, the backup fails. */
  readonly beforeManifest?: (id: string) => Promise<void>;
}

export interface MadeBackup extends Pick<CopiedContent, 'sent' | 'reused' | 'damagedPacks'> {
  readonly backup: Backup;
}

/**
 * Adds a complete backup to a target. If it fails, the backup is not listed, and the next one reuses what it has sent.
 * No object of the target may be deleted meanwhile.
 * @throws Rejection `conflict`, `wrongVersion`, `tooLarge`; Fault; the errors of the client
 */
export async function makeBackup(dependencies: BackupDependencies, options: BackupOptions): Promise<MadeBackup> {
  const { client } = dependencies;
  const { passphrase, signal } = options;
  const target = signal === undefined ? dependencies.target : dependencies.target.until(signal);
  const exportKeys = async (): Promise<readonly string[]> =>
    passphrase === null ? [] : (await client.call('POST /v1/cluster/backup/keys', { repeat: 'always', signal })).keys;
  await prepareRepository(target);
  // The keys are exported before and after the state, because the key may be rotated between any two of these requests.
  const keysBefore = await exportKeys();
  await using state = await takeState(client, options);
  const { head, records, bytes, sha256, missingLogs } = state;
  const keys = [...new Set([...keysBefore, ...(await exportKeys())])];

  const { catalog, missing, ...copied } = await copyContent({ ...dependencies, target }, state, options);
  await target.put(`${STATES}${sha256}`, state.read());
  const list = encodeIndex(missing);
  if (missing.length > 0) await target.put(`${MISSING}${list.id}`, list.bytes);
  const manifest: BackupManifest = {
    format: BACKUP_FORMAT,
    clusterId: head.clusterId,
    version: head.version,
    madeAt: head.madeAt,
    state: { sha256, bytes, index: head.snapshot.index, records },
    content: catalog.content,
    packs: catalog.usedPacks(),
    missing: missing.length === 0 ? null : { sha256: list.id, blobs: missing.length },
    missingLogs,
    keys: passphrase === null ? null : await sealKeys(keys, passphrase),
  };
  const { id, bytes: encoded } = encodeManifest(manifest);
  await options.beforeManifest?.(id);
  await target.put(`${MANIFESTS}${id}`, encoded);
  return { backup: { ...manifest, id }, ...copied };
}

/**
 * Checks that the node exports blobs, which reveals a refused token or an earlier version before anything is written.
 * @throws Rejection `needsUpgrade`
 */
export async function expectExport(client: BackupClient, signal: AbortSignal): Promise<void> {
  try {
    for await (const _ of await client.cluster.backupBlobs([], { signal }));
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 404) throw error;
    const next = 'upgrade it, or back up only the state with quorate backup FILE';
    throw new Rejection('needsUpgrade', `a complete backup needs version 0.3.0 or later at the node: ${next}`);
  }
}
