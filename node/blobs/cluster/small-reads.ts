import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { type Digest, isEmptyBlob } from '../../../src/content/cas/digest.ts';
import { rankHolders } from '../../../src/content/cas/placement.ts';
import { nullIfBucketFails } from '../../platform/object-storage/await-bucket.ts';
import type { Bucket } from '../bucket/bucket.ts';
import { areIntact } from '../bytes/blob-hash.ts';
import type { LocalStore } from '../local/local-store.ts';
import type { Holders } from '../peers/holders.ts';
import type { Peers } from '../peers/peers.ts';

export interface SmallReadsDependencies {
  readonly local: Pick<LocalStore, 'readMany'>;
  readonly peers: Pick<Peers, 'readMany'>;
  readonly holders: Pick<Holders, 'reachable'>;
  readonly bucket: () => Pick<Bucket, 'readMany'> | null;
  /** Reads one blob from wherever it is, or throws the reason why it cannot be read. */
  readonly readOne: (digest: Digest) => Promise<Uint8Array>;
}

interface Wanted {
  readonly digest: Digest;
  bytes: Uint8Array | null;
}

const SINGLE_READS_AT_ONCE = 16;
const NOTHING = new Uint8Array(0);

/**
 * Reads batches of small blobs with one request to each member that should have some, and then from the packs in the
 * bucket. Blobs that are still missing, for example because a member runs an earlier version, are read one by one.
 */
export class SmallReads {
  readonly #dependencies: SmallReadsDependencies;
  #readElsewhere = 0;

  constructor(dependencies: SmallReadsDependencies) {
    this.#dependencies = dependencies;
  }

  /** The number of blobs that other members have sent in batches. */
  get readElsewhere(): number {
    return this.#readElsewhere;
  }

  /** Returns the verified bytes of the blobs: see `TreeBlobs.readMany`. */
  async read(digests: readonly Digest[]): Promise<readonly Uint8Array[]> {
    const all = await this.#readFromDisks(digests);
    await this.#askBucket(all.filter(isMissing));
    await forEachAtOnce(all.filter(isMissing), SINGLE_READS_AT_ONCE, async (wanted) => {
      wanted.bytes = await this.#dependencies.readOne(wanted.digest);
    });
    return all.map(({ bytes }) => bytes ?? NOTHING);
  }

  /** Reads as `read` does, but returns null for each blob that would have to be read singly. */
  async readFound(digests: readonly Digest[]): Promise<readonly (Uint8Array | null)[]> {
    const all = await this.#readFromDisks(digests);
    await this.#askBucket(all.filter(isMissing)).catch(nullIfBucketFails);
    return all.map(({ bytes }) => bytes);
  }

  async #readFromDisks(digests: readonly Digest[]): Promise<readonly Wanted[]> {
    const { local, holders } = this.#dependencies;
    const here = await local.readMany(digests);
    const all = digests.map((digest, at): Wanted => ({
      digest,
      bytes: isEmptyBlob(digest) ? NOTHING : (here[at] ?? null),
    }));
    await this.#askHolders(all.filter(isMissing), holders.reachable());
    return all;
  }

  async #askBucket(missing: readonly Wanted[]): Promise<void> {
    const bucket = this.#dependencies.bucket();
    if (bucket === null || missing.length === 0) return;
    const found = await bucket.readMany(missing.map(({ digest }) => digest));
    for (const [at, wanted] of missing.entries()) wanted.bytes = found[at] ?? null;
  }

  async #askHolders(missing: readonly Wanted[], members: readonly NodeId[]): Promise<void> {
    const failed = new Set<NodeId>();
    let left = missing.map((wanted) => ({ wanted, ranked: rankHolders(wanted.digest, members) }));
    for (let rank = 0; rank < members.length && left.length > 0; rank += 1) {
      const asking = [...Map.groupBy(left, ({ ranked }) => ranked[rank])].map(async ([member, some]) => {
        if (member === undefined || failed.has(member)) return;
        try {
          const asked = some.map(({ wanted }) => wanted);
          await this.#ask(member, asked);
        } catch (error) {
          if (!(error instanceof Fault || error instanceof Rejection)) throw error;
          failed.add(member);
        }
      });
      await Promise.all(asking);
      left = left.filter(({ wanted }) => isMissing(wanted));
    }
  }

  async #ask(member: NodeId, some: readonly Wanted[]): Promise<void> {
    const digests = some.map(({ digest }) => digest);
    const sent = await this.#dependencies.peers.readMany(member, digests);
    const blobs = digests.map((name, at) => ({ name, bytes: sent[at] ?? NOTHING }));
    const intact = await areIntact(blobs);
    for (const [at, wanted] of some.entries()) {
      if (intact[at] !== true) continue;
      wanted.bytes = sent[at] ?? null;
      this.#readElsewhere += 1;
    }
  }
}

function isMissing({ bytes }: Wanted): boolean {
  return bytes === null;
}
