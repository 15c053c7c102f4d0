import type { Logger } from 'pino';
import type { BucketLog } from '../../../node/blobs/api/bucket.ts';
import { BucketDuties } from '../../../node/blobs/bucket/bucket-duties.ts';
import { BucketObjects } from '../../../node/blobs/bucket/bucket-objects.ts';
import type { CatalogedBlob, CatalogEntry } from '../../../node/blobs/bucket/catalog-format.ts';
import { BucketCatalog, type EntryChange } from '../../../node/blobs/bucket/bucket-catalog.ts';
import { BucketCollector } from '../../../node/blobs/bucket/collector.ts';
import { DiskCache } from '../../../node/blobs/bucket/disk-cache.ts';
import { Housekeeping } from '../../../node/blobs/bucket/housekeeping.ts';
import { Journal } from '../../../node/blobs/bucket/journal.ts';
import { JournalMarks } from '../../../node/blobs/bucket/journal-marks.ts';
import { ObjectRepair } from '../../../node/blobs/bucket/object-repair.ts';
import { Observations } from '../../../node/blobs/bucket/observations.ts';
import { claimPrefix } from '../../../node/blobs/bucket/prefix-owner.ts';
import { BucketRetention } from '../../../node/blobs/bucket/bucket-retention.ts';
import type { Uploader } from '../../../node/blobs/bucket/uploader.ts';
import type { BlobLimits } from '../../../node/blobs/bytes/limits.ts';
import type { ReleaseNames } from '../../../node/blobs/local/eviction.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import { MemoryTable } from '../../support/bucket/memory-table.ts';
import { BUCKET_BYTES, CLUSTER_ID } from './company.ts';
import type { MemoryStore } from './memory-store.ts';
import { SizedBucket, zerosOf } from './sized-bucket.ts';
import { uploadSizes } from './upload-sizes.ts';

export interface YearBucketDependencies {
  readonly disk: MemoryStore;
  readonly log: BucketLog;
  readonly releaseNames: ReleaseNames;
  /** Called after each segment, when the disk has followed it. */
  readonly onApplied: (changes: readonly EntryChange[]) => void;
  readonly logger: Logger;
}

const OWNER = { origin: CLUSTER_ID, clusterId: CLUSTER_ID };

/** The parts of `Bucket` that decide what is kept, connected as there. Those that need the bytes of files are left out. */
export class YearBucket {
  readonly service = new SizedBucket();
  readonly catalog = new BucketCatalog(new MemoryTable());
  readonly cache: DiskCache;
  readonly duties: BucketDuties;
  /** The catalog by hash, for questions that are answered at once. */
  readonly entries = new Map<string, CatalogEntry>();
  readonly #observations: Observations;

  constructor({ disk, log, releaseNames, onApplied, logger }: YearBucketDependencies, limits: BlobLimits) {
    const { catalog } = this;
    const now = (): number => Date.now();
    const common = { log, logger, now, clock: now, signal: new AbortController().signal };
    const target = this.service.target();
    let written = 0;
    const randomDigits = (): string => (written += 1).toString(16).padStart(20, '0');
    const objects = new BucketObjects(
      { ...common, target: async () => target, owner: () => OWNER, randomDigits },
      limits,
    );
    const follow = async (changes: readonly EntryChange[]): Promise<void> => {
      for (const { before, after } of changes) {
        if (after !== null) this.entries.set(after.name.hash, after);
        else if (before !== null) this.entries.delete(before.name.hash);
      }
      await this.cache.removeDropped(changes);
      onApplied(changes);
    };
    const journal = new Journal({ ...common, objects, catalog, askMembers: () => [], onApplied: follow }, limits);
    const observations = new Observations(limits);
    const parts = { ...common, disk, objects, catalog, journal, observations };
    const { needed } = disk;
    const space = { needed, quotas: () => needed.quotas, releaseNames, spaceBytes: () => BUCKET_BYTES };
    const readFromPacks = async (entries: readonly CatalogEntry[]) =>
      entries.map((entry) => ({ ...entry, bytes: zerosOf(entry.size) as Uint8Array<ArrayBuffer> }));
    let sweptAt = 0;
    const sweep: Uploader['sweep'] = async ({ blobs }) => {
      const began = now();
      await uploadSizes(parts, blobs === 'all' ? 0 : sweptAt, limits);
      sweptAt = began;
      return true;
    };
    const marks = new JournalMarks(parts);
    const housekeeping = new Housekeeping({ ...parts, marks, reader: { readFromPacks } }, limits);
    // The company deletes no jobs, and its bucket loses nothing and never moves.
    const jobs = {
      beginRelease: async () => {},
      endRelease: async () => true,
      renew: async () => {},
      renewExtended: async () => {},
    };
    const retention = new BucketRetention({ ...parts, ...space, jobs }, limits);
    const repair = new ObjectRepair({ ...parts, housekeeping }, limits);
    const move = { run: async () => {} };
    // Every unused object is the company's own.
    const exists = async () => true;
    this.duties = new BucketDuties(
      {
        active: () => 0,
        ...parts,
        rescue: {
          catchUp: async () => {
            await journal.catchUp();
          },
        },
        uploader: { sweep },
        collector: new BucketCollector(
          { ...parts, marks, retention, housekeeping, repair, move, jobs, exists },
          limits,
        ),
        addedBytes: () => 0,
        capacityBytes: () => disk.capacityBytes,
      },
      limits,
    );
    const uploads = {
      hurryUploads: () => this.duties.hurry(),
      sweepAll: () => this.duties.sweepAll(),
      uploadFailure: () => this.duties.uploadFailure,
    };
    const refuse = (): Promise<never> => Promise.reject(new Error('no file is copied from the bucket to the disk'));
    const { index, capacityBytes } = disk;
    const local = { index, capacityBytes, remove: disk.remove.bind(disk), put: refuse, putMany: refuse };
    const confirm = async (blobs: readonly CatalogedBlob[]) =>
      blobs.map(({ name }) => (this.has(name) ? 'seen' : 'none'));
    this.cache = new DiskCache({ ...parts, ...uploads, local, evidence: { confirm } }, limits);
    this.#observations = observations;
  }

  /** Never resolves. */
  async run(): Promise<void> {
    await claimPrefix(this.service.target(), OWNER);
    await this.duties.run();
  }

  /** Whether a client can read the blob, if need be after the end of an outage. */
  has({ hash }: BlobName): boolean {
    const entry = this.entries.get(hash);
    return entry !== undefined && this.service.sizes.has(keyOf('content', entry.object));
  }

  /** Follows `Bucket.use`. @returns whether a client may rely on the blob */
  use({ hash }: BlobName): boolean {
    const entry = this.entries.get(hash);
    if (entry !== undefined) this.#observations.recordUse(entry, Date.now());
    return entry?.condemnedAt === null;
  }

  /** @throws Fault `bucketUnavailable` during an outage */
  expectReadable(): void {
    if (this.service.memory.isDown) throw new Fault('bucketUnavailable', 'the bucket is gone');
  }
}

export function keyOf(folder: 'content' | 'index' | 'catalog' | 'marks', id: string): string {
  return `${CLUSTER_ID}/${folder}/${id}`;
}
