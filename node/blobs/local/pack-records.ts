import type { Database } from '../../platform/fs/database.ts';
import { INDEX_KEY_PREFIXES, PACK_ID_BYTES, packKey } from './index-format.ts';

export interface PackRecord {
  /** The total size of all blobs that were written to the pack. */
  readonly bytes: number;
  /** The total size of the blobs whose rows still point to the pack. */
  readonly live: number;
}

/**
 * A change to the record of a pack: a new record, null to delete it, or the number of bytes by which `live` changes.
 */
export type PackChange = readonly [pack: number, change: PackRecord | null | number];

export type IndexOperation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: Uint8Array };

/** The range of the index's keys that holds the records of packs. */
export const PACK_RECORDS = { gte: Buffer.of(INDEX_KEY_PREFIXES.pack), lt: Buffer.of(INDEX_KEY_PREFIXES.pack + 1) };

/** The records of the packs in the index, and a copy of them in memory. */
export class PackRecords {
  readonly all = new Map<number, PackRecord>();
  /** The bytes of removed blobs that are still in packs. */
  wastedBytes = 0;

  static async read(database: Database<Uint8Array>): Promise<PackRecords> {
    const records = new PackRecords();
    for (const [key, value] of await database.iterator(PACK_RECORDS).all()) {
      const [bytes = 0, live = 0] = Buffer.from(value).toString().split(' ').map(Number);
      records.#set(Buffer.from(key).readUIntBE(1, PACK_ID_BYTES), { bytes, live });
    }
    return records;
  }

  /** Returns the database operations for these changes. The caller must call `written` once they have been written. */
  prepare(changes: readonly PackChange[]): { readonly operations: IndexOperation[]; readonly written: () => void } {
    const changed = new Map<number, PackRecord | null>();
    for (const [pack, change] of changes) {
      const before = changed.has(pack) ? changed.get(pack) : this.all.get(pack);
      if (typeof change !== 'number') changed.set(pack, change);
      else if (before) changed.set(pack, { bytes: before.bytes, live: before.live + change });
    }
    const operations = [...changed].map(([pack, record]): IndexOperation => {
      const key = packKey(pack);
      return record === null
        ? { type: 'del', key }
        : { type: 'put', key, value: Buffer.from(`${record.bytes} ${record.live}`) };
    });
    return { operations, written: () => changed.forEach((record, pack) => this.#set(pack, record)) };
  }

  #set(pack: number, record: PackRecord | null): void {
    this.wastedBytes += wasteOf(record) - wasteOf(this.all.get(pack) ?? null);
    if (record === null) this.all.delete(pack);
    else this.all.set(pack, record);
  }
}

function wasteOf(record: PackRecord | null): number {
  return record === null ? 0 : record.bytes - record.live;
}
