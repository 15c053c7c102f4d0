import type { Logger } from 'pino';
import { Batcher, oldestWithin } from '../../../src/async/batcher.ts';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { type Digest, isWanted } from '../../../src/content/cas/digest.ts';
import { NO_RETENTION } from '../api/blob-store.ts';
import { inBatches } from '../bytes/blob-batch.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { ClusterStore } from '../cluster/cluster-store.ts';
import type { SmallReads } from '../cluster/small-reads.ts';
import type { LocalStore } from '../local/local-store.ts';

export interface ResultBlobsDependencies {
  readonly local: Pick<LocalStore, 'useRows' | 'putMany'>;
  readonly cluster: Pick<ClusterStore, 'missing' | 'unreadable'>;
  readonly small: Pick<SmallReads, 'readFound'>;
  readonly logger: Pick<Logger, 'debug'>;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/** What is done for a blob after the look-up has been answered. */
interface FollowUp {
  /** `reportUse` notifies the other holders that the blob is in use. `fetch` gives this node a spare copy. */
  readonly kind: 'reportUse' | 'fetch';
  readonly digest: Digest;
  readonly project: string;
}

/**
 * Decides whether the blobs that a cached result names still exist. No other member is asked about a blob that is on
 * this node, which saves more than half of the processor time of a cache hit. Small blobs that were elsewhere are
 * fetched afterwards, so that the next hit needs no other member either.
 */
export class ResultBlobs {
  readonly #dependencies: ResultBlobsDependencies;
  readonly #limits: BlobLimits;
  readonly #followUps: Batcher<FollowUp>;
  readonly #stopping = new AbortController();

  constructor(dependencies: ResultBlobsDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
    this.#followUps = new Batcher((batch) => this.#followUp(batch), {
      gather: () => sleepOrAbort(limits.followUpMs, { signal: this.#stopping.signal }),
      select: oldestWithin({ items: limits.followUps }),
    });
  }

  /**
   * Returns the blobs that neither a reachable member nor a working bucket has, and records a use of the others.
   * @param project the project that is charged for spare copies
   * @throws as `ClusterStore.unreadable`
   */
  async missing(digests: readonly Digest[], project: string): Promise<readonly Digest[]> {
    const { local, cluster, now } = this.#dependencies;
    const { touchEveryMs, spareCopyBytes } = this.#limits;
    const rows = await local.useRows(digests);
    const elsewhere: Digest[] = [];
    for (const [at, digest] of digests.entries()) {
      const row = rows[at] ?? null;
      if (row === null || !isWanted(digest, row.size)) elsewhere.push(digest);
      // The use is reported, because the other holders would evict a blob whose uses only this node sees.
      else if (now() - row.lastUse >= touchEveryMs) this.#schedule({ kind: 'reportUse', digest, project });
    }
    if (elsewhere.length === 0) return [];
    // The cast is safe, because the store returns the objects that it was given.
    const missing = (await cluster.unreadable(elsewhere)) as readonly Digest[];
    if (missing.length > 0) return missing;
    for (const digest of elsewhere) {
      if (digest.size > 0 && digest.size <= spareCopyBytes) this.#schedule({ kind: 'fetch', digest, project });
    }
    return [];
  }

  async close(): Promise<void> {
    this.#stopping.abort();
    await this.#followUps.settled();
  }

  /** Queues a follow-up. No answer depends on it, so it is dropped when too many are waiting. */
  #schedule(followUp: FollowUp): void {
    if (this.#followUps.waiting < this.#limits.followUps) void this.#followUps.add(followUp);
  }

  /** Runs a batch of follow-ups. The promise never rejects. */
  async #followUp(batch: readonly FollowUp[]): Promise<void> {
    const { cluster, logger } = this.#dependencies;
    const { signal } = this.#stopping;
    const { reportUse = [], fetch = [] } = Object.groupBy(batch, ({ kind }) => kind);
    try {
      signal.throwIfAborted();
      await cluster.missing(digestsOf(reportUse), 'written');
      for (const [project, own] of Map.groupBy(fetch, (followUp) => followUp.project)) {
        for (const some of inBatches(digestsOf(own), ({ size }) => size)) {
          signal.throwIfAborted();
          await this.#fetch(some, project);
        }
      }
    } catch (err) {
      logger.debug({ err }, 'the blobs of cache hits could not be fetched or reported as used');
    }
  }

  async #fetch(digests: readonly Digest[], project: string): Promise<void> {
    const { local, small } = this.#dependencies;
    const found = await small.readFound(digests);
    const blobs = digests.flatMap((name, at) => (found[at] ? [{ name, bytes: found[at] }] : []));
    await local.putMany(blobs, { keepUntil: NO_RETENTION, project, acknowledge: 'written' });
  }
}

/** Returns the digests of the follow-ups without duplicates. */
function digestsOf(followUps: readonly FollowUp[]): readonly Digest[] {
  return [...new Map(followUps.map(({ digest }) => [digest.hash, digest])).values()];
}
