import type { Logger } from 'pino';
import { Fault, Rejection } from '../../src/base/errors.ts';
import { type BlobName, formatName } from '../../src/content/cas/digest.ts';
import type { SpaceUsage } from '../../src/space/kinds.ts';
import type { KeptContent } from '../../src/state/index.ts';
import { UnreadableObject } from './bucket/bucket-failures.ts';
import type { BlobLimits } from './bytes/limits.ts';
import { boundedFreeIdle, boundedRelease, type FreeIdle } from './local/bounded-release.ts';
import type { ReleaseNames } from './local/eviction.ts';
import type { LocalStore } from './local/local-store.ts';
import { NeededBlobs } from './needed/needed-blobs.ts';
import type { MeasurementMode, NeededSize } from './needed/needs.ts';
import type { Replication } from './replication.ts';
import type { FolderCache } from './trees/folder-cache.ts';

export interface BlobSpaceDependencies {
  readonly local: LocalStore;
  readonly replication: Pick<Replication, 'cluster' | 'holders' | 'durability' | 'bucket'>;
  readonly folders: Pick<FolderCache, 'read'>;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

export interface BlobSpaceOptions {
  readonly copies: number;
  readonly limits: BlobLimits;
}

/** The space of the store: which content must stay, how much of it there is, and how named content gives way. */
export class BlobSpace {
  /** The trees that unfinished jobs and names need. Their blobs are not evicted. */
  readonly needed: NeededBlobs;
  readonly #dependencies: BlobSpaceDependencies;
  readonly #options: BlobSpaceOptions;
  #releaseNames: ReleaseNames = async () => false;
  #freeIdle: FreeIdle = async () => 0;

  constructor(dependencies: BlobSpaceDependencies, options: BlobSpaceOptions) {
    const { local, replication, logger, clock } = dependencies;
    this.#dependencies = dependencies;
    this.#options = options;
    this.needed = new NeededBlobs(
      {
        read: (name) => this.#readNeeded(name),
        stat: (name) => replication.cluster.stat(name),
        space: () => replication.bucket?.spaceBytes ?? local.space.bytes * this.#membersPerCopy(),
        logger,
        clock,
      },
      options.limits,
    );
  }

  /** Deletes named content for an eviction, through the function that `releaseNamesWith` has set. */
  readonly releaseNames: ReleaseNames = (...request) => this.#releaseNames(...request);

  /**
   * Sets the function through which an eviction deletes named content, such as caches. If the function fails or is
   * slow, other content gives way instead.
   */
  releaseNamesWith(release: ReleaseNames): void {
    const { logger, clock } = this.#dependencies;
    this.#releaseNames = boundedRelease({ release, logger, clock }, this.#options.limits);
  }

  /** Makes room on a full disk, through the function that `freeIdleWith` has set. */
  readonly freeIdle: FreeIdle = (...request) => this.#freeIdle(...request);

  freeIdleWith(free: FreeIdle): void {
    this.#freeIdle = boundedFreeIdle({ free, clock: this.#dependencies.clock }, this.#options.limits);
  }

  /**
   * Returns what the blobs of this node are used for, or null while that is unknown, such as shortly after the start.
   */
  async usage(): Promise<SpaceUsage | null> {
    return await this.#dependencies.local.eviction.usage();
  }

  /** Measures the content that the top-level project of `project` keeps from eviction. */
  async measure(project: string, precision: MeasurementMode): Promise<NeededSize> {
    return await this.needed.measure(project, precision);
  }

  /**
   * Measures the content that all projects keep from eviction, or returns null while the needed blobs are unknown. This
   * node's part is estimated without reading the index: blobs are assumed to be spread evenly, and a file that the trees
   * of several projects have counts once for each.
   */
  async measureAll(precision: MeasurementMode): Promise<KeptContent | null> {
    const { local, replication } = this.#dependencies;
    const kept = await this.needed.measureAll(precision);
    if (kept === null) return null;
    const total = this.needed.keptBytes;
    const { bucket } = replication;
    if (bucket !== null) return { ...kept, store: { used: total, max: bucket.spaceBytes } };
    return { ...kept, store: { used: Math.ceil(total / this.#membersPerCopy()), max: local.capacityBytes } };
  }

  /** Returns the number of members among which one copy of all blobs is spread. */
  #membersPerCopy(): number {
    return Math.max(1, (this.#dependencies.replication.holders.members.length + 1) / this.#options.copies);
  }

  /** Reads a folder of a needed tree. While a holder is unreachable, a missing folder's contents are unknown. */
  async #readNeeded(name: BlobName): Promise<Uint8Array> {
    const { replication, folders } = this.#dependencies;
    // Submissions wait for this read, so it fails at once instead of waiting for a bucket that may hang.
    if (replication.bucket?.isUnreadable === true && (await replication.cluster.unreadable([name])).length > 0)
      throw new Fault('bucketUnavailable', `no disk has ${formatName(name)}, and the bucket cannot be read`);
    try {
      return await folders.read(name);
    } catch (error) {
      // Such a folder counts as missing, so that it holds up only its own project, and is read again later.
      if (error instanceof UnreadableObject) throw new Rejection('notFound', `${formatName(name)} is unreadable`);
      if (this.#areHoldersReachable()) {
        // The folder can only be on members that have been away too long to count as holders. It counts as missing,
        // because otherwise nothing could be evicted until they return.
        const isAway = error instanceof Fault && error.code === 'blobUnavailable';
        throw isAway ? new Rejection('notFound', error.message) : error;
      }
      throw new Fault('peerUnreachable', `a member that may have ${formatName(name)} is unreachable`, { cause: error });
    }
  }

  #areHoldersReachable(): boolean {
    const { durability, holders } = this.#dependencies.replication;
    return durability.isWritable && holders.accepting().length === holders.all().length;
  }
}
