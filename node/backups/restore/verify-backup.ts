import { Fault } from '../../../src/base/errors.ts';
import { formatName } from '../../../src/content/cas/digest.ts';
import type { StateLayer } from '../../../src/state/layer.ts';
import { BackupCatalog } from '../format/catalog.ts';
import { PACKS, STATES } from '../format/layout.ts';
import type { Backup } from '../format/manifest.ts';
import { compactName } from '../format/pack-index.ts';
import { forEachPack, PackReader, readPack } from '../format/pack-reader.ts';
import { damagedObjectFault, isDamage, readIndex, readMissing, readState } from '../format/repository.ts';
import { blobsOfState, checkState, type ReadFolders } from '../format/state-content.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';

/** A message names at most this many damaged objects. */
const NAMED_PROBLEMS = 10;

/**
 * Reads and hashes all objects of a backup, and checks that it has all content of its state, except what it lists as
 * missing.
 * @param onBlob called for each verified blob
 * @throws Fault `corrupt`, which names the damaged objects; Rejection `wrongVersion`; the errors of the target
 */
export async function verifyBackup(
  target: StorageTarget,
  backup: Backup,
  layers: readonly StateLayer[],
  onBlob?: () => void,
): Promise<void> {
  const problems: string[] = [];
  const codes = new Set<Fault['code']>();
  const note = (error: unknown): null => {
    if (!isDamage(error)) throw error;
    codes.add(error.code);
    problems.push(error.message);
    return null;
  };
  await checkState(readState(target, backup)).catch((error: unknown) => {
    const isUnnamed = error instanceof Fault && error.code === 'corrupt' && !error.message.includes(STATES);
    note(
      isUnnamed ? damagedObjectFault(target, `${STATES}${backup.state.sha256}`, `is damaged: ${error.message}`) : error,
    );
  });
  const missing = (await readMissing(target, backup).catch(note)) ?? [];
  const catalog = new BackupCatalog();
  const verifyPack = async ({ id, used }: Backup['packs'][number]): Promise<void> => {
    const blobs = await readIndex(target, id);
    catalog.add(id, blobs, Buffer.from(used, 'base64'));
    for await (const { bytes } of readPack(target, { id, blobs })) {
      for await (const _ of bytes);
      onBlob?.();
    }
  };
  await forEachPack(backup.packs, (pack) => verifyPack(pack).catch(note));
  if (problems.length === 0)
    return await expectComplete(target, backup, catalog, new Set(missing.map(compactName)), layers);
  const more = problems.length > NAMED_PROBLEMS ? `; and ${problems.length - NAMED_PROBLEMS} more` : '';
  const named = problems.toSorted().slice(0, NAMED_PROBLEMS).join('; ');
  const ofPacks = problems.some((problem) => problem.includes(PACKS))
    ? '. Make a new backup and verify it; only if that has the same damaged pack, delete the pack and make another'
    : '';
  // A network file system reports a timeout like a bad sector, so after a disk error the advice is to retry.
  const cure = codes.has('diskFailed') ? '. The error may be temporary: check the storage, and verify again' : ofPacks;
  throw new Fault('corrupt', `the backup ${backup.id} is damaged: ${named}${more}${cure}`);
}

async function expectComplete(
  target: StorageTarget,
  backup: Backup,
  catalog: BackupCatalog,
  missing: ReadonlySet<string>,
  layers: readonly StateLayer[],
): Promise<void> {
  const reader = new PackReader(target, catalog);
  const readFolders: ReadFolders = async (names, maxBytes) => {
    const all: (Uint8Array | null | 'larger')[] = [];
    for (const name of names) all.push((catalog.find(name)?.size ?? 0) > maxBytes ? 'larger' : await reader.read(name));
    return all;
  };
  for await (const { name } of blobsOfState(readState(target, backup), readFolders, layers)) {
    if (catalog.find(name) !== null || missing.has(compactName(name))) continue;
    throw new Fault('corrupt', `the backup ${backup.id} lacks the blob ${formatName(name)}, which its state refers to`);
  }
}
