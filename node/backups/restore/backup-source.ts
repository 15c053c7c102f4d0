import { DIRECTORY_BYTES_MAX } from '../../blobs/trees/index.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';
import type { RestoreSource } from '../../server/recovery/index.ts';
import { BackupCatalog, hasBit } from '../format/catalog.ts';
import type { Backup } from '../format/manifest.ts';
import { forEachPack, PackReader, readPack } from '../format/pack-reader.ts';
import { readIndex, readMissing, readState } from '../format/repository.ts';

export interface SourceOptions {
  /** The keys as `openKeys` returns them, or null to drop the values of secrets. */
  readonly keys: readonly string[] | null;
  /** Called for each restored blob. */
  readonly onBlob?: () => void;
}

/** Returns a complete backup as a source for `restore`. */
export function backupSource(target: StorageTarget, backup: Backup, { keys, onBlob }: SourceOptions): RestoreSource {
  const writeContent: RestoreSource['writeContent'] = async (put) => {
    const missing = await readMissing(target, backup);
    const catalog = new BackupCatalog();
    await forEachPack(backup.packs, async ({ id, used }) => {
      const blobs = await readIndex(target, id);
      const bits = Buffer.from(used, 'base64');
      catalog.add(id, blobs, bits);
      for await (const { digest, position, bytes } of readPack(target, { id, blobs })) {
        if (hasBit(bits, position)) {
          await put(digest, bytes);
          onBlob?.();
        } else {
          for await (const _ of bytes);
        }
      }
    });
    const reader = new PackReader(target, catalog);
    return {
      missing,
      readBlob: async (name) =>
        (catalog.find(name)?.size ?? 0) > DIRECTORY_BYTES_MAX ? new Uint8Array(0) : await reader.read(name),
    };
  };
  return { name: `${backup.id} of ${target.name}`, state: readState(target, backup), keys, writeContent };
}
