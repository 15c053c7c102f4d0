import { formatName } from '../../../src/content/cas/digest.ts';
import { buildCacheAccount } from '../local/stored-keeping.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { CatalogChange, CatalogedBlob, CatalogEntry } from './catalog-format.ts';
import { isNewUse } from './coverage.ts';

/**
 * Collects what reads have found out about blobs in the bucket, until this member writes its next segment. Nothing
 * relies on these changes, so they may be lost in a crash, and are dropped when too many are waiting.
 */
export class Observations {
  readonly #limits: BlobLimits;
  readonly #changes = new Map<string, CatalogChange>();
  #hasChecks = false;

  constructor(limits: BlobLimits) {
    this.#limits = limits;
  }

  /**
   * Whether the changes should be written without delay. A check is urgent because a damaged blob is reported to
   * clients as present until the catalog records the damage.
   */
  get isUrgent(): boolean {
    return this.#hasChecks || this.#changes.size >= this.#limits.bucketObservations;
  }

  /** Records a use of a blob at `lastUse`, in milliseconds since the epoch. */
  recordUse(entry: CatalogEntry, lastUse: number): void {
    if (!isNewUse({ lastUse }, entry, this.#limits)) return;
    const account = entry.account === null ? null : buildCacheAccount(entry.account);
    this.#add({ kind: 'use', name: entry.name, lastUse, account });
  }

  /** Records whether a read has found a blob damaged, if that differs from the catalog. */
  recordCheck({ name, object, isDamaged: wasDamaged }: CatalogedBlob, isDamaged: boolean): void {
    if (isDamaged === wasDamaged) return;
    this.#add({ kind: 'check', name, object, isDamaged });
    this.#hasChecks = true;
  }

  /** Removes and returns all waiting changes. */
  drain(): readonly CatalogChange[] {
    const changes = [...this.#changes.values()];
    this.#changes.clear();
    this.#hasChecks = false;
    return changes;
  }

  #add(change: CatalogChange): void {
    if (this.#changes.size < this.#limits.bucketObservations)
      this.#changes.set(`${change.kind} ${formatName(change.name)}`, change);
  }
}
