import { Fault } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import { topLevelOf } from '../../../src/projects/project-settings.ts';
import type { SpaceUsage } from '../../../src/space/kinds.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { readAccount } from '../local/accounts.ts';
import type { BlobUse, UsedBlob } from '../local/blob-index.ts';
import { Eviction, type EvictionDependencies } from '../local/eviction.ts';
import { Surveyor } from '../local/survey.ts';
import type { NeededBlobs } from '../needed/needed-blobs.ts';
import type { CatalogChange } from './catalog-format.ts';
import type { BucketCatalog } from './bucket-catalog.ts';
import type { Journal } from './journal.ts';

export interface RetentionDependencies extends Pick<EvictionDependencies, 'quotas' | 'releaseNames' | 'now'> {
  readonly needed: EvictionDependencies['needed'] & Pick<NeededBlobs, 'isReferenced' | 'unknownContent'>;
  readonly catalog: BucketCatalog;
  readonly journal: Pick<Journal, 'append' | 'round'>;
  /** Returns the maximum total size of the blobs in the bucket. */
  readonly spaceBytes: () => number;
}

/**
 * Decides which blobs leave the bucket. A blob is first condemned, and dropped from the catalog `bucketGraceMs` later
 * if nothing has used or needed it meanwhile. So a client that has just learned that the blob exists can still submit
 * its job, and a running backup can still read it.
 */
export class BucketRetention {
  readonly #dependencies: RetentionDependencies;
  readonly #limits: BlobLimits;
  /** Chooses the blobs to condemn when the bucket is over its limit, by the same eviction policy as on a disk. */
  readonly #eviction: Eviction;
  /** Measures the usage for reports, which any member may make at any time. */
  readonly #surveyor: Surveyor;
  /** The decisions that are not in the journal yet, by blob. */
  readonly #decided = new Map<string, CatalogChange>();

  constructor(dependencies: RetentionDependencies, limits: BlobLimits) {
    const { catalog, spaceBytes } = dependencies;
    this.#dependencies = dependencies;
    this.#limits = limits;
    const shared = { ...dependencies, capacityBytes: spaceBytes, recent: { has: () => false } };
    this.#surveyor = new Surveyor({ ...shared, index: indexOf(catalog, async () => {}) }, limits);
    this.#eviction = new Eviction(
      {
        ...shared,
        // The eviction expects that removed blobs are no longer listed, so the decisions are committed before each page
        // is read.
        index: indexOf(catalog, () => this.#commit()),
        mayEvict: async (names) => names.map(() => true),
        remove: (name) => this.#condemn(name),
      },
      { ...limits, evictionBatch: limits.bucketSegmentChanges },
    );
  }

  /** Returns what the blobs in the bucket are used for, or null while the needed blobs are unknown. */
  async usage(): Promise<SpaceUsage | null> {
    return (await this.#surveyor.current())?.usage ?? null;
  }

  /**
   * Runs one round of collection. Calls must not overlap, and the needed blobs must be those of the committed state.
   */
  async collect(round: Timestamp): Promise<void> {
    const { needed, now } = this.#dependencies;
    // Rounds never move backwards, so a round that was begun with a wrong clock may lie in the future.
    const time = Math.min(round, now());
    needed.forgetStale();
    // Enforce the limit on the entries of named content in each round. Without a bucket, the eviction of the disks does
    // that, but the eviction of a bucket runs only when the bucket is full.
    await this.#eviction.releaseCrowding();
    try {
      await this.#settleCondemned(time);
      await this.#condemnExpired(time);
      await this.#condemnExcess();
    } finally {
      this.#decided.clear();
    }
  }

  async stop(): Promise<void> {
    await Promise.all([this.#eviction.stop(), this.#surveyor.stop()]);
  }

  /**
   * Lifts the condemnation of blobs that are needed again or were condemned at a future time, by a wrong clock. Drops
   * the other condemned blobs once their grace period is over.
   */
  async #settleCondemned(time: Timestamp): Promise<void> {
    const { catalog, needed } = this.#dependencies;
    const { bucketGraceMs, bucketUseEveryMs } = this.#limits;
    if (catalog.head.entries === catalog.head.blobs) return;
    for await (const { entries } of catalog.scan()) {
      await this.#markNeeded();
      for (const { name, size, lastUse, account, condemnedAt } of entries) {
        if (condemnedAt === null) continue;
        if (needed.has(name, size) || condemnedAt > time + bucketUseEveryMs)
          this.#decide({ kind: 'use', name, lastUse, account });
        else if (condemnedAt + bucketGraceMs <= time) this.#decide({ kind: 'drop', name, condemnedAt });
      }
      if (this.#decided.size >= this.#limits.bucketSegmentChanges) await this.#commit();
    }
    await this.#commit();
  }

  async #condemnExpired(time: Timestamp): Promise<void> {
    const { catalog } = this.#dependencies;
    const isExpired = ({ lastUse }: BlobUse): boolean => lastUse + this.#limits.bucketIdleMs <= time;
    let after: BlobUse | null = null;
    do {
      const page = await catalog.leastUsed({ limit: this.#limits.surveyBatch, after, where: isExpired });
      for (const { name, lastUse } of await this.#unreferenced(page.blobs))
        this.#decide({ kind: 'condemn', name, lastUse });
      if (this.#decided.size >= this.#limits.bucketSegmentChanges) await this.#commit();
      after = page.last;
    } while (after !== null && isExpired(after));
    await this.#commit();
  }

  /**
   * Returns the blobs to which nothing refers. Shares and quotas do not apply here, because they only decide what gives
   * way in a full bucket.
   */
  async #unreferenced(blobs: readonly UsedBlob[]): Promise<readonly UsedBlob[]> {
    if (blobs.length === 0) return [];
    await this.#markNeeded();
    const projects = await this.#projectsWithUnknownNeeds();
    const mayBeNeeded = ({ account }: UsedBlob): boolean =>
      account === null ? projects.size > 0 : projects.has(topLevelOf(readAccount(account).project));
    return blobs.filter((blob) => !this.#dependencies.needed.isReferenced(blob.name, blob.size) && !mayBeNeeded(blob));
  }

  /**
   * Returns the top-level projects whose blobs must not expire, because they need a folder that is unread or damaged
   * and might refer to any of them. An operator can still restore a damaged folder. A folder that the catalog does not
   * list is lost for good, and does not count.
   */
  async #projectsWithUnknownNeeds(): Promise<ReadonlySet<string>> {
    const { catalog, needed } = this.#dependencies;
    const projects = new Set<string>();
    for (const { project, hasUnreadFolders, missingFolders } of needed.unknownContent()) {
      const entries = await catalog.find(missingFolders);
      if (hasUnreadFolders || entries.some((entry) => entry?.isDamaged === true)) projects.add(project);
    }
    return projects;
  }

  async #condemnExcess(): Promise<void> {
    const { catalog, spaceBytes } = this.#dependencies;
    const excess = catalog.head.bytes - spaceBytes();
    if (excess <= 0) return;
    // This refreshes the survey. The eviction would otherwise decide by one that is hours old.
    await this.#eviction.usage();
    await this.#eviction.free({ bytes: excess, least: excess });
    await this.#commit();
  }

  async #markNeeded(): Promise<void> {
    if (await this.#dependencies.needed.mark()) return;
    throw new Fault('blobUnavailable', 'nothing is deleted from the bucket while it is unknown what is still needed');
  }

  /** Condemns a blob. Returns false if it is gone or already condemned. */
  async #condemn(name: BlobName): Promise<boolean> {
    const [entry = null] = await this.#dependencies.catalog.find([name]);
    if (entry === null || entry.condemnedAt !== null || this.#decided.has(formatName(name))) return false;
    this.#decide({ kind: 'condemn', name, lastUse: entry.lastUse });
    return true;
  }

  #decide(change: CatalogChange): void {
    this.#decided.set(formatName(change.name), change);
  }

  async #commit(): Promise<void> {
    const { journal } = this.#dependencies;
    const changes = [...this.#decided.values()];
    this.#decided.clear();
    await journal.append(changes, journal.round);
  }
}

/**
 * Adapts the catalog to the interface of a disk's index.
 * @param beforePage is awaited before each page is read
 */
function indexOf(catalog: BucketCatalog, beforePage: () => Promise<void>): EvictionDependencies['index'] {
  return {
    get blobs() {
      return catalog.head.blobs;
    },
    get bytes() {
      return catalog.head.bytes;
    },
    async leastUsed(query) {
      await beforePage();
      return await catalog.leastUsed(query);
    },
  };
}
