import { Fault } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import { topLevelOf } from '../../../src/projects/project-settings.ts';
import type { JournalView } from '../../../src/space/bucket.ts';
import type { SpaceUsage } from '../../../src/space/kinds.ts';
import { type Need, type BlobVerdict, verdictOn } from '../../../src/space/verdict.ts';
import type { BucketLog } from '../api/bucket.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { keepingOf } from '../local/stored-keeping.ts';
import type { BlobUse, UsedBlob } from '../local/blob-index.ts';
import { Eviction, type EvictionDependencies, type JudgeCopy } from '../local/eviction.ts';
import { Surveyor } from '../local/survey.ts';
import type { NeededBlobs } from '../needed/needed-blobs.ts';
import type { CatalogChange } from './catalog-format.ts';
import type { BucketCatalog } from './bucket-catalog.ts';
import type { JobRetention } from './job-retention.ts';
import type { Journal } from './journal.ts';

export interface RetentionDependencies extends Pick<EvictionDependencies, 'quotas' | 'releaseNames' | 'now'> {
  readonly needed: EvictionDependencies['needed'] & Pick<NeededBlobs, 'isReferenced' | 'unknownContent'>;
  readonly log: Pick<BucketLog, 'acceptGaps'>;
  readonly catalog: BucketCatalog;
  readonly journal: Pick<Journal, 'append' | 'round'>;
  readonly jobs: Pick<JobRetention, 'beginRelease' | 'endRelease'>;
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
        remove: (name, judge) => this.#condemn(name, judge),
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
  async collect(view: JournalView): Promise<void> {
    const { needed, jobs, now } = this.#dependencies;
    const { round } = view;
    // Rounds never move backwards, so a round that was begun with a wrong clock may lie in the future.
    const time = Math.min(round, now());
    needed.forgetStale();
    // Enforce the limit on the entries of named content in each round. Without a bucket, the eviction of the disks does
    // that, but the eviction of a bucket runs only when the bucket is full.
    await this.#eviction.releaseCrowding();
    try {
      const isRetentionKnown = await jobs.endRelease(view);
      await this.#settleCondemned(time, isRetentionKnown);
      if (isRetentionKnown) await jobs.beginRelease(round);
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
  async #settleCondemned(time: Timestamp, isRetentionKnown: boolean): Promise<void> {
    const { catalog, needed } = this.#dependencies;
    if (catalog.head.entries === catalog.head.blobs) return;
    for await (const { entries } of catalog.scan()) {
      await this.#markNeeded();
      const otherNeed = (await this.#isFolderDamaged()) ? 'unknown' : 'none';
      for (const { name, size, lastUse, account, condemnedAt } of entries) {
        if (condemnedAt === null) continue;
        const need = needed.has(name, size) ? 'needed' : otherNeed;
        const facts = { remover: 'condemned', condemnedAt, need, isRetentionKnown } as const;
        const { stays, reason } = verdictOn(facts, time, this.#limits);
        if (!stays) this.#decide({ kind: 'drop', name, condemnedAt });
        else if (reason === 'needed' || reason === 'wrongClock') this.#decide({ kind: 'use', name, lastUse, account });
      }
      if (this.#decided.size >= this.#limits.bucketSegmentChanges) await this.#commit();
    }
    await this.#commit();
  }

  async #condemnExpired(time: Timestamp): Promise<void> {
    const { catalog } = this.#dependencies;
    const judge = (blob: BlobUse, need: Need): BlobVerdict =>
      verdictOn({ remover: 'expiry', keeping: keepingOf(blob, time), need }, time, this.#limits);
    const isIdle = (blob: BlobUse): boolean => !judge(blob, 'none').stays;
    let after: BlobUse | null = null;
    do {
      const page = await catalog.leastUsed({ limit: this.#limits.surveyBatch, after, where: isIdle });
      for (const { blob, need } of await this.#withNeeds(page.blobs, time))
        if (!judge(blob, need).stays) this.#decide({ kind: 'condemn', name: blob.name, lastUse: blob.lastUse });
      if (this.#decided.size >= this.#limits.bucketSegmentChanges) await this.#commit();
      after = page.last;
    } while (after !== null && isIdle(after));
    await this.#commit();
  }

  async #withNeeds(
    blobs: readonly UsedBlob[],
    time: Timestamp,
  ): Promise<readonly { readonly blob: UsedBlob; readonly need: Need }[]> {
    const { needed } = this.#dependencies;
    if (blobs.length === 0) return [];
    await this.#markNeeded();
    const isDamaged = await this.#isFolderDamaged();
    const unread = needed.unknownContent().filter(({ hasUnreadFolders }) => hasUnreadFolders);
    const projects = new Set(unread.map(({ project }) => project));
    const needOf = (blob: UsedBlob): Need => {
      if (needed.has(blob.name, blob.size)) return 'needed';
      if (needed.isReferenced(blob.name, blob.size)) return 'overShare';
      return isDamaged || mayBelongTo(projects, blob, time) ? 'unknown' : 'none';
    };
    return blobs.map((blob) => ({ blob, need: needOf(blob) }));
  }

  /**
   * Returns whether a needed folder is damaged. An operator can still restore it, and it may refer to any blob, whichever
   * project is charged for that. A folder that the catalog does not list is lost for good, and does not count.
   */
  async #isFolderDamaged(): Promise<boolean> {
    const { catalog, needed } = this.#dependencies;
    const entries = await catalog.find(needed.unknownContent().flatMap(({ missingFolders }) => missingFolders));
    return entries.some((entry) => entry?.isDamaged === true);
  }

  async #condemnExcess(): Promise<void> {
    const { log, catalog, spaceBytes } = this.#dependencies;
    const excess = catalog.head.bytes - spaceBytes();
    if (excess <= 0) return;
    // This refreshes the survey. The eviction would otherwise decide by one that is hours old.
    await this.#eviction.usage();
    if (await this.#isFolderDamaged()) return;
    await log.acceptGaps();
    await this.#eviction.free({ bytes: excess, least: excess });
    await this.#commit();
  }

  async #markNeeded(): Promise<void> {
    if (await this.#dependencies.needed.mark()) return;
    throw new Fault('blobUnavailable', 'nothing is deleted from the bucket while it is unknown what is still needed');
  }

  /** Condemns a blob. Returns false if it stays, is gone or is already condemned. */
  async #condemn(name: BlobName, judge: JudgeCopy): Promise<boolean> {
    const [entry = null] = await this.#dependencies.catalog.find([name]);
    if (entry === null || entry.condemnedAt !== null || this.#decided.has(formatName(name))) return false;
    // A use from now on saves the blob, so it need not be tracked here.
    if (judge({ ...entry, isPinned: false, wasUsedDuringEviction: false }).stays) return false;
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

/** Returns whether a blob belongs to one of these top-level projects. One without an account may belong to any. */
function mayBelongTo(
  projects: ReadonlySet<string>,
  blob: Pick<UsedBlob, 'account' | 'lastUse'>,
  time: Timestamp,
): boolean {
  return blob.account === null ? projects.size > 0 : projects.has(topLevelOf(keepingOf(blob, time).project));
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
