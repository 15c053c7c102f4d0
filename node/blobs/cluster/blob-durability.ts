import type { Logger } from 'pino';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import { holderRanking } from '../../../src/content/cas/placement.ts';
import { isBucketFault } from '../../platform/object-storage/await-bucket.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { Holders } from '../peers/holders.ts';

export interface DurabilityDependencies {
  readonly self: NodeId;
  readonly holders: Holders;
  readonly count: CopyCount;
  readonly logger: Logger;
  readonly sleep: (ms: number) => Promise<void>;
  /** Called for each blob whose copies are not where they should be. */
  readonly onMisplaced: (name: BlobName) => void;
  /** Called for a member that has refused a copy because it is leaving. */
  readonly onLeaving: (id: NodeId) => void;
}

export interface DurabilityOptions {
  readonly copies: number;
  readonly limits: Pick<BlobLimits, 'holdersWaitMs'>;
}

const POLL_MS = 50;

/**
 * Ensures that a write is acknowledged only once the required number of members have stored it. Members that are
 * leaving the cluster do not count.
 */
export class BlobDurability {
  readonly #dependencies: DurabilityDependencies;
  readonly #options: DurabilityOptions;
  #copied = 0;

  constructor(dependencies: DurabilityDependencies, options: DurabilityOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /** The number of copies that were sent for writes since the start. */
  get copied(): number {
    return this.#copied;
  }

  /** Whether enough members are connected for a write. */
  get isWritable(): boolean {
    const { holders } = this.#dependencies;
    return holders.accepting().length >= holders.requiredCopies();
  }

  /**
   * Checks that enough members are connected for a write. The call waits briefly for them, because a node that has just
   * started is still connecting.
   * @throws Fault `peerUnreachable`
   */
  async expectWritable(): Promise<void> {
    const { holders, sleep } = this.#dependencies;
    for (let waited = 0; !this.isWritable && waited < this.#options.limits.holdersWaitMs; waited += POLL_MS) {
      await sleep(POLL_MS);
    }
    this.expectCopies(holders.accepting().length, []);
  }

  /**
   * Sends blobs that this node has stored to the members that rank highest for each, and to the next ones if these
   * fail.
   * @param send resolves once the member has stored the blobs
   * @param spread `withSpare`: each blob gets one more copy, so all its holders have it even if this node is not one.
   *   The surplus copy is left to the next review of all blobs
   * @returns the least number of copies of any blob, without the spare one
   * @throws as `expectCopies`
   */
  async copy<Blob extends { readonly name: BlobName }>(
    blobs: readonly Blob[],
    send: (to: NodeId, blobs: readonly Blob[]) => Promise<void>,
    spread: 'configured' | 'withSpare' = 'configured',
  ): Promise<number> {
    const { self, holders, count, logger, onMisplaced, onLeaving } = this.#dependencies;
    const { copies: wanted } = this.#options;
    const spare = spread === 'withSpare' ? 1 : 0;
    const accepting = holders.accepting();
    const rank = accepting.length > 1 ? holderRanking(accepting) : () => accepting;
    // Members, including this node, may begin to leave meanwhile. That lowers the required number, so their copies must
    // not count.
    const staying = (at: readonly NodeId[]): number => at.filter((id) => holders.stays(id)).length;
    const plans = blobs.map((blob) => {
      const ranked = rank(blob.name);
      return { blob, isPlaced: spare > 0 || ranked.slice(0, wanted).includes(self), left: [...ranked], at: [self] };
    });
    const failures = new Map<NodeId, unknown>();
    for (;;) {
      const batches = new Map<NodeId, typeof plans>();
      for (const plan of plans) {
        plan.left = plan.left.filter((id) => id !== self && !failures.has(id));
        for (const to of plan.left.splice(0, wanted + spare - staying(plan.at)))
          batches.getOrInsertComputed(to, () => []).push(plan);
      }
      if (batches.size === 0) break;
      const sending = [...batches].map(async ([to, batch]) => {
        try {
          await send(
            to,
            batch.map(({ blob }) => blob),
          );
          for (const plan of batch) plan.at.push(to);
          this.#copied += batch.length;
        } catch (err) {
          failures.set(to, err);
          if (err instanceof Rejection && err.code === 'memberRemoved') onLeaving(to);
          else logger.warn({ blobs: batch.length, at: to, err }, 'a member did not accept copies of blobs');
        }
      });
      await Promise.all(sending);
    }
    const least = plans.reduce((fewest, { at }) => Math.min(fewest, staying(at)), wanted);
    count.lower(Math.max(least, 1));
    for (const { blob, isPlaced } of plans) if (!isPlaced || failures.size > 0) onMisplaced(blob.name);
    this.expectCopies(least, [...failures.values()]);
    return least;
  }

  /**
   * Checks that a write has the required number of copies.
   * @param failures the errors of the members that did not store a copy
   * @throws Fault `peerUnreachable` if there are too few copies; `diskFull` if the reason is that all other members are
   *   full; `bucketUnavailable` if one of them has no room until the bucket works
   */
  expectCopies(copies: number, failures: readonly unknown[]): void {
    const { holders } = this.#dependencies;
    const required = holders.requiredCopies();
    if (copies >= required) return;
    const cause = failures.find(isBucketFault) ?? failures[0];
    const areFull =
      failures.length > 0 && failures.every(isFull) && holders.reachable().length === holders.members.length;
    const why = cause instanceof Error ? `another member failed: ${cause.message}` : 'the others are unreachable';
    const leaving = holders.selfLeaves ? 'this member is leaving the cluster, and ' : '';
    const detail = `${leaving}only ${copies} of the required ${required} members can store the content; ${why}`;
    if (isBucketFault(cause)) throw new Fault('bucketUnavailable', detail);
    throw new Fault(areFull ? 'diskFull' : 'peerUnreachable', detail);
  }
}

function isFull(error: unknown): boolean {
  if (error instanceof Fault) return error.code === 'diskFull';
  return error instanceof Rejection && (error.code === 'storageFull' || error.code === 'tooLarge');
}

/**
 * Tracks the lowest number of copies of any blob on this node. While this node is down, the other members use that
 * number to prove a blob absent.
 */
export class CopyCount {
  #least = Number.POSITIVE_INFINITY;
  #leastSinceReview = Number.POSITIVE_INFINITY;

  /** The lowest number of copies among the blobs that were acknowledged, and that no member has evicted. */
  get least(): number {
    return this.#least;
  }

  lower(copies: number): void {
    this.#least = Math.min(this.#least, copies);
    this.#leastSinceReview = Math.min(this.#leastSinceReview, copies);
  }

  beginReview(): void {
    this.#leastSinceReview = Number.POSITIVE_INFINITY;
  }

  /** Records that the review has found at least this many copies of every blob. */
  endReview(copies: number): void {
    this.#least = Math.max(this.#least, Math.min(copies, this.#leastSinceReview));
  }
}
