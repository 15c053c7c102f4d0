import { Fault } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import type { Segment } from '../../../src/space/bucket.ts';
import type { UsedBlob, UsePage, UseQuery } from '../local/blob-index.ts';
import { blobKey, INDEX_KEY_PREFIXES, readName, readUseKey, useKey, usesAt } from '../local/index-format.ts';
import { applyChange } from './apply-change.ts';
import {
  type CatalogChange,
  type CatalogEntry,
  checksumOfRow,
  decodeEntry,
  decodeRow,
  encodeEntry,
  encodeRow,
} from './catalog-format.ts';
import type { CatalogTable, TableWrite } from './catalog-table.ts';

/** How far a catalog has followed the journal, and what it lists. */
export interface CatalogHead {
  readonly position: number;
  /** The id of the segment at that position, or null if there is none or a checkpoint is being loaded. */
  readonly segment: string | null;
  readonly entries: number;
  /** The number of blobs that are not condemned. */
  readonly blobs: number;
  /** The total size of the blobs that are not condemned. */
  readonly bytes: number;
  readonly damagedBlobs: number;
  /** The time of the latest segment in which a damaged blob became intact, unless a checkpoint has replaced it. */
  readonly recoveredAt?: Timestamp;
  /**
   * The sum of the checksums of all entries. It detects outdated rows, which remain when LevelDB skips damaged parts of
   * its log.
   */
  readonly checksum: number;
}

/** A part of a catalog, and the head of that catalog. */
export interface CatalogPage {
  readonly head: CatalogHead;
  readonly entries: readonly CatalogEntry[];
}

/** What a change has done to the entry of a blob. */
export interface EntryChange {
  readonly before: CatalogEntry | null;
  after: CatalogEntry | null;
}

const EMPTY: CatalogHead = { position: 0, segment: null, entries: 0, blobs: 0, bytes: 0, damagedBlobs: 0, checksum: 0 };
/** The head comes directly before the entries, so that one iterator reads both at the same moment. */
const HEAD_KEY = Buffer.of(INDEX_KEY_PREFIXES.blob - 1);
const SCAN_ROWS = 1024;
const CHECKSUM_RANGE = 2 ** 32;

/**
 * This member's copy of the list of blobs in the bucket. It uses the same keys as `BlobIndex`: each blob has a row
 * under its name and, unless it is condemned, a second row that is sorted by last use. Calls that change the catalog
 * must not overlap.
 */
export class BucketCatalog {
  readonly #table: CatalogTable;
  #head = EMPTY;
  #clearings = 0;
  #isDamaged = false;

  constructor(table: CatalogTable) {
    this.#table = table;
  }

  /** The head as of the latest `readHead` or change. */
  get head(): CatalogHead {
    return this.#head;
  }

  /**
   * The number of times that the catalog has been emptied. The result of a look-up is unreliable if this changed
   * meanwhile.
   */
  get clearings(): number {
    return this.#clearings;
  }

  /** Whether a call has found damage, so that the catalog must be cleared and loaded again. */
  get isDamaged(): boolean {
    return this.#isDamaged;
  }

  /** Reads the head from the disk, where a write that seemed to fail may have arrived. */
  async readHead(): Promise<CatalogHead> {
    return await this.#watchForDamage(async () => {
      const [value] = await this.#table.getMany([HEAD_KEY]);
      return (this.#head = value === undefined ? EMPTY : decodeHead(value));
    });
  }

  /** Returns the entry of each blob, or null for a blob that the catalog does not have. */
  async find(names: readonly BlobName[]): Promise<readonly (CatalogEntry | null)[]> {
    return await this.#watchForDamage(async () => {
      const keys = names.map(blobKey);
      const values = await this.#table.getMany(keys);
      return names.map((name, at) => {
        const key = keys[at];
        const value = values[at];
        return key === undefined || value === undefined ? null : decodeEntry(name, key, value);
      });
    });
  }

  /** Applies the changes of the next segment, all or none. */
  async apply(segment: Segment, changes: readonly CatalogChange[]): Promise<readonly EntryChange[]> {
    return await this.#change(changes, segment, { position: segment.position, segment: segment.id });
  }

  /** Adds some entries of a checkpoint to a cleared catalog, which keeps position 0 until `finishLoading`. */
  async load(position: number, changes: readonly CatalogChange[]): Promise<void> {
    await this.#change(changes, { position, at: 0 }, { position: 0, segment: null });
  }

  async finishLoading(position: number, segment: string): Promise<void> {
    await this.#change([], { position, at: 0 }, { position, segment });
  }

  async clear(): Promise<void> {
    this.#head = EMPTY;
    this.#clearings += 1;
    await this.#table.clear();
    this.#isDamaged = false;
  }

  /** Returns a page of the blobs that are not condemned, in the order of their last use: see `BlobIndex.leastUsed`. */
  async leastUsed({ limit, after, from = 0, where = () => true }: UseQuery): Promise<UsePage> {
    const start = after === null ? { gte: usesAt(from) } : { gt: useKey(after.name, after.lastUse) };
    return await this.#watchForDamage(async () => {
      const examined: UsedBlob[] = [];
      for await (const page of this.#table.pages({ ...start, lt: Buffer.of(INDEX_KEY_PREFIXES.use + 1) }, limit)) {
        examined.push(...page.slice(0, limit - examined.length).map(([key, value]) => decodeUse(key, value)));
        if (examined.length === limit) break;
      }
      return { blobs: examined.filter(where), last: examined.length < limit ? null : (examined.at(-1) ?? null) };
    });
  }

  /**
   * Yields all entries as they were at one moment, in at least one page. The iteration ends normally only if no entry
   * was missing, outdated or damaged.
   */
  async *scan(): AsyncGenerator<CatalogPage, void> {
    let head = EMPTY;
    let counted = 0;
    let checksum = 0;
    try {
      for await (const page of this.#table.pages(
        { gte: HEAD_KEY, lt: Buffer.of(INDEX_KEY_PREFIXES.blob + 1) },
        SCAN_ROWS,
      )) {
        const entries: CatalogEntry[] = [];
        for (const [key, value] of page) {
          if (HEAD_KEY.equals(key)) {
            head = decodeHead(value);
            continue;
          }
          entries.push(decodeEntry(readName(key.subarray(1)) ?? throwDamage(), key, value));
          checksum = (checksum + checksumOfRow(value)) % CHECKSUM_RANGE;
        }
        counted += entries.length;
        yield { head, entries };
      }
      if (counted !== head.entries || checksum !== head.checksum) throwDamage();
      if (head === EMPTY) yield { head, entries: [] };
    } catch (error) {
      this.#noteError(error);
      throw error;
    }
  }

  /**
   * Verifies the catalog by reading all entries, because a look-up cannot notice that an entry is lost.
   * @throws Fault `corrupt`
   */
  async verify(): Promise<void> {
    for await (const _ of this.scan());
  }

  async close(): Promise<void> {
    await this.#table.close();
  }

  async #change(
    changes: readonly CatalogChange[],
    segment: Pick<Segment, 'position' | 'at'>,
    progress: Pick<CatalogHead, 'position' | 'segment'>,
  ): Promise<readonly EntryChange[]> {
    const found = await this.find(changes.map(({ name }) => name));
    const changed = new Map<string, EntryChange>();
    for (const [at, change] of changes.entries()) {
      const before = found[at] ?? null;
      const entry = changed.getOrInsert(formatName(change.name), { before, after: before });
      entry.after = applyChange(entry.after, change, segment);
    }
    const effective = [...changed.values()].filter(({ before, after }) => before !== after);
    const recovery = effective.some(isRecovery) && { recoveredAt: segment.at };
    const head = { ...effective.reduce(headAfterChange, this.#head), ...progress, ...recovery };
    const writes = [...effective.flatMap(writesOf), put(HEAD_KEY, encodeRow(HEAD_KEY, [head]))];
    await this.#watchForDamage(() => this.#table.write(writes));
    this.#head = head;
    return effective;
  }

  async #watchForDamage<Result>(call: () => Promise<Result>): Promise<Result> {
    try {
      return await call();
    } catch (error) {
      this.#noteError(error);
      throw error;
    }
  }

  #noteError(error: unknown): void {
    if (error instanceof Fault && error.code === 'corrupt') this.#isDamaged = true;
  }
}

function headAfterChange(head: CatalogHead, { before, after }: EntryChange): CatalogHead {
  const difference = (amountOf: (entry: CatalogEntry) => number): number =>
    (after === null ? 0 : amountOf(after)) - (before === null ? 0 : amountOf(before));
  return {
    ...head,
    entries: head.entries + difference(() => 1),
    blobs: head.blobs + difference(({ condemnedAt }) => (condemnedAt === null ? 1 : 0)),
    bytes: head.bytes + difference(({ condemnedAt, size }) => (condemnedAt === null ? size : 0)),
    damagedBlobs: head.damagedBlobs + difference(({ isDamaged }) => (isDamaged ? 1 : 0)),
    checksum: (head.checksum + difference(checksumOfEntry) + CHECKSUM_RANGE) % CHECKSUM_RANGE,
  };
}

function isRecovery({ before, after }: EntryChange): boolean {
  return before?.isDamaged === true && after?.isDamaged === false;
}

function checksumOfEntry(entry: CatalogEntry): number {
  return checksumOfRow(encodeEntry(blobKey(entry.name), entry));
}

function writesOf({ before, after }: EntryChange): readonly TableWrite[] {
  const writes: TableWrite[] = [];
  if (before?.condemnedAt === null) writes.push({ type: 'del', key: useKey(before.name, before.lastUse) });
  if (after === null) {
    if (before !== null) writes.push({ type: 'del', key: blobKey(before.name) });
    return writes;
  }
  const key = blobKey(after.name);
  writes.push(put(key, encodeEntry(key, after)));
  if (after.condemnedAt === null) {
    const keyOfUse = useKey(after.name, after.lastUse);
    writes.push(put(keyOfUse, encodeRow(keyOfUse, [after.size, after.account])));
  }
  return writes;
}

function put(key: Uint8Array, value: Uint8Array): TableWrite {
  return { type: 'put', key, value };
}

function decodeHead(value: Uint8Array): CatalogHead {
  const [head] = decodeRow(HEAD_KEY, value) as [CatalogHead];
  return head;
}

function decodeUse(key: Uint8Array, value: Uint8Array): UsedBlob {
  const [size, account] = decodeRow(key, value) as [size: number, account: string | null];
  return { ...(readUseKey(key) ?? throwDamage()), size, account, inline: false };
}

function throwDamage(): never {
  throw new Fault('corrupt', "this member's copy of the catalog of the bucket has lost changes");
}
