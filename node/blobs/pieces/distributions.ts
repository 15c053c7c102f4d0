import type { LRUCache } from 'lru-cache';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { createLru } from '../../platform/lru.ts';
import type { Holders } from '../peers/holders.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { LocalStore } from '../local/local-store.ts';
import type { Peers } from '../peers/peers.ts';
import type { Assignment, PiecesRequest } from '../peers/short-messages.ts';
import { Distribution } from './distribution.ts';

export interface DistributionsDependencies {
  readonly self: NodeId;
  readonly local: Pick<LocalStore, 'stat'>;
  readonly peers: Pick<Peers, 'have'>;
  readonly holders: Pick<Holders, 'reachable'>;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

interface Entry {
  readonly distribution: Distribution;
  checkedAt: number;
  /** Resolves once the first complete copy was found, or when there is none. */
  found: Promise<void> | null;
}

/**
 * The blobs whose pieces this node assigns to the members that fetch them. Nothing is lost with this table: receivers
 * report everything with each request, and the members know which blobs they have.
 */
export class Distributions {
  readonly #parts: DistributionsDependencies;
  readonly #limits: BlobLimits;
  readonly #entries: LRUCache<string, Entry>;

  constructor(dependencies: DistributionsDependencies, limits: BlobLimits) {
    this.#parts = dependencies;
    this.#limits = limits;
    this.#entries = createLru(limits.distributions);
  }

  async assign(to: NodeId, request: PiecesRequest): Promise<Assignment> {
    const { self, holders, clock } = this.#parts;
    const entry = this.#entryFor(request);
    // A member that wants no piece only asks whether there are others.
    if (request.wanted > 0 && clock() - entry.checkedAt >= this.#limits.copiesCheckMs) {
      entry.checkedAt = clock();
      const finding = this.#findCopies(request.name, entry.distribution);
      // Later searches run in the background, because the receivers already have pieces for each other.
      entry.found ??= finding;
    }
    await entry.found;
    const reachable = new Set([self, ...holders.reachable()]);
    const { distribution } = entry;
    const assigned = distribution.assign(to, request, { wanted: request.wanted, reachable, now: clock() });
    return { assigned, receivers: distribution.otherReceivers(to) };
  }

  #entryFor({ name, pieceBytes, have }: PiecesRequest): Entry {
    const key = `${formatName(name)} ${pieceBytes} ${have.length}`;
    const entry = this.#entries.get(key) ?? {
      distribution: new Distribution(have.length, this.#limits),
      checkedAt: Number.NEGATIVE_INFINITY,
      found: null,
    };
    this.#entries.set(key, entry);
    return entry;
  }

  async #findCopies(name: BlobName, distribution: Distribution): Promise<void> {
    const { self, local, peers, holders } = this.#parts;
    const has = async (id: NodeId): Promise<boolean> =>
      id === self ? (await local.stat(name)) !== null : (await peers.have(id, [name], 0))[0] === 'here';
    const asked = [self, ...holders.reachable()].map(async (id) => {
      const isHere = await has(id);
      distribution.setCopy(id, isHere ? 'complete' : 'none');
      if (!isHere) throw new Error('no copy');
    });
    await Promise.any(asked).catch(() => {});
  }
}
