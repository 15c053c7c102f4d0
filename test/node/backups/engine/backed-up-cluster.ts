import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { BackupClient } from '../../../../node/backups/engine/cluster-blobs.ts';
import { type BackupOptions, makeBackup } from '../../../../node/backups/engine/make-backup.ts';
import { FolderTarget } from '../../../../node/backups/targets/folder-target.ts';
import type { StorageTarget } from '../../../../node/platform/object-storage/target.ts';
import { exportBlobs, type ExportedStore } from '../../../../node/blobs/export-blobs.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import { encodeBackup } from '../../../../node/server/storage/backup-codec.ts';
import { encodeDump } from '../../../../node/server/storage/dump-codec.ts';
import type { DatabaseRow } from '../../../../node/server/storage/state-database.ts';
import { recordLocationOf } from '../../../../node/server/storage/state-keys.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { type Digest, formatName, parseName } from '../../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../../src/content/cas/directory.ts';
import { nameKey } from '../../../../src/content/content-name.ts';
import { encodeRecord } from '../../../../src/state/codec.ts';
import type { StateRecord } from '../../../../src/state/tables/tables.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { meta } from '../../server/storage/log-builders.ts';
import { memoryFolder } from '../../server/storage/temp-folder.ts';

/** What the engine sees of a cluster: names of content, and blobs in memory. */
export class BackedUpCluster {
  readonly blobs = new Map<string, Uint8Array>();
  readonly names = new Map<string, { readonly content: 'tree' | 'blob'; readonly digest: Digest }>();
  readonly folder: string;
  readonly target: FolderTarget;
  /** The number of blobs in each request. */
  readonly requests: number[] = [];
  keys = ['a key'];
  /** Further records of each state that is requested. */
  records: () => Iterable<StateRecord> = () => [];
  #backups = 0;

  readonly store: { -readonly [Name in keyof ExportedStore]: ExportedStore[Name] } = {
    stat: async ({ hash }) => [this.blobs.get(hash)].map((bytes) => bytes && { size: bytes.length })[0] ?? null,
    readSmall: async (digests) => digests.map(({ hash }) => this.blobs.get(hash) ?? null),
    open: async ({ hash }) => {
      const bytes = this.blobs.get(hash);
      if (bytes === undefined) throw new Rejection('notFound', 'no member has it');
      return { size: bytes.length, stream: singleChunk(bytes) };
    },
    expectAllAsked: () => {},
  };

  readonly client: BackupClient = {
    call: async () => ({ keys: this.keys }),
    cluster: {
      backup: async () => this.#state(),
      backupBlobs: async (blobs) => {
        if (blobs.length > 0) this.requests.push(blobs.length);
        return exportBlobs(
          this.store,
          blobs.map(({ name, size }) => ({ ...parseName(name), ...(size !== undefined && { size }) })),
        );
      },
    },
  };

  static async create(): Promise<BackedUpCluster> {
    return new BackedUpCluster(await memoryFolder());
  }

  private constructor(folder: string) {
    this.folder = folder;
    this.target = new FolderTarget(join(folder, 'target'));
  }

  add(content: string | Uint8Array): Digest {
    const bytes = Buffer.from(content);
    const digest = digestOf(bytes);
    this.blobs.set(digest.hash, bytes);
    return digest;
  }

  addFolder(files: readonly Digest[], folders: readonly Digest[] = []): Digest {
    return this.add(
      encodeDirectory({
        files: files.map((digest, at) => ({ name: `file ${at}`, digest, executable: false, mode: null })),
        directories: folders.map((digest, at) => ({ name: `folder ${at}`, digest })),
        symlinks: [],
      }),
    );
  }

  backUp(options: Partial<BackupOptions> = {}, target: StorageTarget = this.target): ReturnType<typeof makeBackup> {
    const defaults = { passphrase: null, tempDir: this.folder, retryMs: [0] };
    return makeBackup({ client: this.client, target, layers: STATE_LAYERS }, { ...defaults, ...options });
  }

  async *#state(): AsyncGenerator<Uint8Array, void> {
    this.#backups += 1;
    const records = [...this.names].map(([name, { content, digest }]): StateRecord => {
      const named = { space: 'files', project: 'p', name, content, digest: formatName(digest), parts: [], bytes: 1 };
      const value = { ...named, attributes: {}, ttlMs: null, owner: 'o', createdAt: 1, changedAt: 1, usedAt: 1 };
      return { table: 'contentName', key: nameKey(value), value };
    });
    const rows = [...records, ...this.records()].flatMap((record): DatabaseRow[] =>
      record.value === null ? [] : [[recordLocationOf(record).key, encodeRecord(record.table, record.value)]],
    );
    const dump = encodeDump(10, Readable.from(rows.toSorted(([one], [other]) => (one < other ? -1 : 1))));
    const madeAt = new Date(this.#backups * 1000).toISOString();
    yield* encodeBackup({ level: 3, clusterId: 'c', node: 'n', version: '1', madeAt, snapshot: meta(10) }, dump);
  }
}
