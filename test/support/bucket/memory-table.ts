import type {
  CatalogTable,
  CatalogKeyRange,
  CatalogRow,
  TableWrite,
} from '../../../node/blobs/bucket/catalog-table.ts';

/** A `CatalogTable` in memory. Its rows outlast `close`, so a restarted member can be given the same table. */
export class MemoryTable implements CatalogTable {
  /** By the key in hexadecimal digits, which sort as the bytes do. */
  readonly rows = new Map<string, Uint8Array>();
  /** Awaited before each call takes effect; may throw what a disk would. */
  intercept: (call: 'getMany' | 'pages' | 'write' | 'clear') => void | Promise<void> = () => {};

  async getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    await this.intercept('getMany');
    return keys.map((key) => this.rows.get(hex(key)));
  }

  async *pages(range: CatalogKeyRange, pageRows: number): AsyncGenerator<readonly CatalogRow[], void> {
    await this.intercept('pages');
    const start = hex('gte' in range ? range.gte : range.gt);
    const end = hex(range.lt);
    const rows = [...this.rows]
      .filter(([key]) => key < end && ('gte' in range ? key >= start : key > start))
      .toSorted(([a], [b]) => (a < b ? -1 : 1));
    for (let from = 0; from < rows.length; from += pageRows)
      yield rows.slice(from, from + pageRows).map(([key, value]) => [Buffer.from(key, 'hex'), value]);
  }

  async write(writes: readonly TableWrite[]): Promise<void> {
    await this.intercept('write');
    for (const write of writes) {
      if (write.type === 'put') this.rows.set(hex(write.key), new Uint8Array(write.value));
      else this.rows.delete(hex(write.key));
    }
  }

  async clear(): Promise<void> {
    await this.intercept('clear');
    this.rows.clear();
  }

  async close(): Promise<void> {}
}

function hex(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('hex');
}
