import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { concat } from '../../blobs/bytes/index.ts';
import { BackupCatalog } from '../format/catalog.ts';
import { CHECKED, INDEXES, OBJECT_ID, PACKS, RETIRED } from '../format/layout.ts';
import { forEachPack, readPack } from '../format/pack-reader.ts';
import { isDamage, listBackupIds, readIndex, readManifest, retirePack } from '../format/repository.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';

const INDEXES_AT_ONCE = 16;
/** However large a target is, all reused packs are read back and verified within about this many backups. */
const BACKUPS_PER_ROUND = 30;
const ID_BYTES = 64;

export interface ReusedTotals {
  /** The total size of the packs that the backup uses and did not write. */
  readonly bytes: number;
  /**
   * The size of those reused packs that were read and found intact. For the others, only the index and the size were
   * checked.
   */
  readonly checkedBytes: number;
}

export interface ReuseOptions {
  readonly clusterId: string;
  /** The minimum number of reused bytes to read back, if that many are reused. */
  readonly checkBytes: number;
}

/** Decides which packs of a target one backup may reuse, and reads a part of them back. */
export class ReusedPacks {
  /** The IDs of the packs that were retired as damaged since the last backup of the cluster. */
  readonly damaged = new Set<string>();
  readonly #target: StorageTarget;
  readonly #options: ReuseOptions;
  /** The sizes of the packs that may be reused, by their IDs. */
  readonly #earlier = new Map<string, number>();
  readonly #written = new Set<string>();
  readonly #intact = new Set<string>();

  constructor(target: StorageTarget, options: ReuseOptions) {
    this.#target = target;
    this.#options = options;
  }

  /** Returns a catalog of the packs that are not retired, have an intact index, and have the right size. */
  async load(): Promise<BackupCatalog> {
    const catalog = new BackupCatalog();
    // A removal deletes a pack before its `retired/` marker, and a backup writes a pack before its index. Listing
    // markers and indexes before packs therefore keeps concurrent work from looking like damage.
    const retired = await this.#sizes(RETIRED);
    if (retired.size > 0) await this.#recallDamage(new Set(retired.keys()));
    const ids = [...(await this.#sizes(INDEXES)).keys()].filter((id) => !retired.has(id) && !this.damaged.has(id));
    const sizes = await this.#sizes(PACKS);
    await forEachAtOnce(ids, INDEXES_AT_ONCE, async (id) => {
      const blobs = await this.unlessDamaged(id, () => readIndex(this.#target, id));
      if (blobs === null) return;
      const bytes = blobs.reduce((sum, { size }) => sum + size, 0);
      if (bytes !== sizes.get(id)) return await this.#retire(id);
      catalog.add(id, blobs);
      if (!this.#written.has(id)) this.#earlier.set(id, bytes);
    });
    return catalog;
  }

  /** Returns the result of `read`. If that shows damage, retires the pack and returns null. */
  async unlessDamaged<Value>(id: string, read: () => Promise<Value>): Promise<Value | null> {
    try {
      return await read();
    } catch (error) {
      if (!isDamage(error)) throw error;
      await this.#retire(id);
      return null;
    }
  }

  /**
   * Reads back this backup's share of the reused packs, or all reused packs once any damage is known.
   * @returns null if the catalog uses a damaged pack, which the next catalog from `load` leaves out
   */
  async check(catalog: BackupCatalog): Promise<ReusedTotals | null> {
    const used = catalog.usedPacks().map(({ id }) => id);
    for (const id of used) if (!this.#earlier.has(id)) this.#written.add(id);
    const reused = used.filter((id) => this.#earlier.has(id)).toSorted();
    if (this.damaged.size === 0) await this.#readInTurn(reused);
    if (this.damaged.size > 0) await this.#read(reused);
    // A concurrent backup may have retired a damaged pack meanwhile, so the markers are listed again.
    const retired = await this.#sizes(RETIRED);
    for (const id of used) if (retired.has(id)) this.damaged.add(id);
    if (used.some((id) => this.damaged.has(id))) return null;
    return { bytes: this.#bytesOf(reused), checkedBytes: this.#bytesOf(reused.filter((id) => this.#intact.has(id))) };
  }

  /**
   * Finds the damage that earlier backups have detected. A removal retires only packs that no manifest lists. So a
   * retired pack that is listed by the cluster's last backup, or by a later one, is damaged. The backup that found the
   * damage may have ended before it read the other packs and reported it.
   */
  async #recallDamage(retired: ReadonlySet<string>): Promise<void> {
    for (const backup of (await listBackupIds(this.#target)).toReversed()) {
      try {
        const { packs, clusterId } = await readManifest(this.#target, backup);
        for (const { id } of packs) if (retired.has(id)) this.damaged.add(id);
        if (clusterId === this.#options.clusterId) return;
      } catch (error) {
        if (error instanceof Rejection && error.code === 'notFound') continue;
        if (!isDamage(error)) throw error;
        // A damaged manifest may have listed any of the retired packs.
        for (const id of retired) this.damaged.add(id);
        return;
      }
    }
  }

  /**
   * Reads this backup's share of the packs in round-robin order, continuing after the pack that the cluster's previous
   * backup read last.
   */
  async #readInTurn(sorted: readonly string[]): Promise<void> {
    const bytes = this.#bytesOf(sorted);
    let left = Math.max(this.#options.checkBytes, bytes / BACKUPS_PER_ROUND);
    if (bytes <= left) return await this.#read(sorted);
    const key = `${CHECKED}${this.#options.clusterId}`;
    const stored = await this.#target.get(key, { offset: 0, length: ID_BYTES });
    const last = stored === null ? '' : Buffer.from(await concat(stored)).toString();
    const due: string[] = [];
    for (const id of [...sorted.filter((other) => other > last), ...sorted.filter((other) => other <= last)]) {
      if (left <= 0) break;
      due.push(id);
      left -= this.#earlier.get(id) ?? 0;
    }
    await this.#read(due);
    await this.#target.put(key, Buffer.from(due.at(-1) ?? ''));
  }

  async #read(ids: readonly string[]): Promise<void> {
    const unread = ids.filter((id) => !this.#intact.has(id) && !this.damaged.has(id)).map((id) => ({ id }));
    await forEachPack(unread, ({ id }) =>
      this.unlessDamaged(id, async () => {
        const blobs = await readIndex(this.#target, id);
        for await (const { bytes } of readPack(this.#target, { id, blobs })) for await (const _ of bytes);
        this.#intact.add(id);
      }),
    );
  }

  async #retire(id: string): Promise<void> {
    if (this.damaged.has(id)) return;
    this.damaged.add(id);
    await retirePack(this.#target, id);
  }

  #bytesOf(ids: readonly string[]): number {
    return ids.reduce((sum, id) => sum + (this.#earlier.get(id) ?? 0), 0);
  }

  async #sizes(prefix: string): Promise<Map<string, number>> {
    const sizes = new Map<string, number>();
    for await (const { key, size } of this.#target.list(prefix))
      if (OBJECT_ID.test(key.slice(prefix.length))) sizes.set(key.slice(prefix.length), size);
    return sizes;
  }
}
