import type { Logger } from 'pino';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import { rankHolders } from '../../../src/content/cas/placement.ts';
import type { OpenBlob } from '../api/blob-store.ts';
import type { Bucket } from '../bucket/bucket.ts';
import { type BlobRange, clampRange, verified, WHOLE_BLOB } from '../bytes/blob-bytes.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { LocalStore } from '../local/local-store.ts';
import { isDamage } from '../local/stored-blobs.ts';
import type { Holders } from '../peers/holders.ts';
import type { Peers, RemoteBlob } from '../peers/peers.ts';

export interface RemoteBlobsDependencies {
  readonly local: Pick<LocalStore, 'openIfHere' | 'put'>;
  readonly peers: Pick<Peers, 'read' | 'report'>;
  readonly holders: Pick<Holders, 'reachable' | 'mayBeElsewhere' | 'view' | 'hasView'>;
  /** Returns the bucket, or null unless this node knows that the cluster has one. Callers look there after a search. */
  readonly bucket: () => Pick<Bucket, 'open'> | null;
  readonly logger: Logger;
  /** Called for a member that says that it is leaving. Others may already acknowledge fewer copies because of that. */
  readonly onLeaving: (id: NodeId) => void;
}

export interface RemoteBlobsOptions {
  /** The number of nodes that should have each blob. */
  readonly copies: number;
  readonly limits: BlobLimits;
}

interface Found {
  readonly blob: RemoteBlob;
  readonly candidates: NodeId[];
}

/**
 * Reads the blobs of other members. Misses are not cached: a blob can be put at another member at any time, and must be
 * readable here once that is acknowledged.
 */
export class RemoteBlobs {
  readonly #dependencies: RemoteBlobsDependencies;
  readonly #options: RemoteBlobsOptions;

  constructor(dependencies: RemoteBlobsDependencies, options: RemoteBlobsOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /**
   * Opens a blob at another member.
   * @throws as `ClusterStore.read`
   */
  async read(name: BlobName, range: BlobRange): Promise<OpenBlob> {
    const found = await this.#search(name, range);
    if (found === null) throw new Rejection('notFound', `no member has the blob ${formatName(name)}`);
    const { size } = found.blob;
    const part = clampRange(range, size);
    const isWhole = part.start === 0 && part.end === size;
    const sent = this.#streamWithFailover(name, part, found);
    const bucket = this.#dependencies.bucket();
    const stream = bucket === null ? sent : continuedFrom(bucket, { name, ...part }, sent);
    return { size, stream: isWhole ? verified(stream, name, async () => {}) : stream };
  }

  /**
   * Returns the size of a blob, or null if no member has it.
   * @throws Fault as `ClusterStore.read`
   */
  async stat(name: BlobName): Promise<{ readonly size: number } | null> {
    const found = await this.#search(name, { start: 0, end: 0 });
    if (found === null) return null;
    found.blob.close();
    return { size: found.blob.size };
  }

  /**
   * Copies a blob from other members to this node, and returns whether it exists.
   * @throws Fault as `ClusterStore.read`
   */
  async fetch(name: BlobName): Promise<boolean> {
    const { local, logger } = this.#dependencies;
    for (let damaged = 0; ;) {
      const found = await this.#search(name, WHOLE_BLOB);
      if (found === null) return false;
      const { size } = found.blob;
      try {
        await local.put(name, this.#streamWithFailover(name, { start: 0, end: size }, found), {
          size,
          keepUntil: null,
        });
        return true;
      } catch (error) {
        // The member has set its damaged copy aside, so another one is asked next.
        if (!isDamage(error) || (damaged += 1) > this.#options.copies) throw error;
        logger.warn({ blob: formatName(name), err: error }, 'a blob was damaged when it arrived and is fetched again');
      }
    }
  }

  /** Returns the reachable members, beginning with those that should have the blob. */
  #candidates(name: BlobName): NodeId[] {
    return [...rankHolders(name, this.#dependencies.holders.reachable())];
  }

  /**
   * Searches all members for a blob. Returns null only if it is certainly absent.
   * @throws Fault as `ClusterStore.read`
   */
  async #search(name: BlobName, range: BlobRange): Promise<Found | null> {
    return (await this.#find(name, range, this.#candidates(name))) ?? (await this.#searchAgain(name, range));
  }

  /**
   * Searches a second time, because the blob may have moved during the first search, to this node or to a member that
   * was already asked. A blob that has moved is pinned, so it cannot escape again. The blob may also be on a member
   * that only the others know yet.
   */
  async #searchAgain(name: BlobName, range: BlobRange): Promise<Found | null> {
    const { local, peers, holders, bucket, onLeaving } = this.#dependencies;
    const view = holders.view();
    const asked = holders.reachable();
    // A member that fails to answer counts as null, which prevents the conclusion below that the blob is absent.
    const answers = await Promise.all(asked.map((id) => peers.report(id, view, [name]).catch(() => null)));
    for (const id of asked.filter((_, at) => answers[at]?.leaving)) onLeaving(id);
    const having = asked.filter((_, at) => answers[at]?.found[0] === 'here');
    const here = await local.openIfHere(name, range);
    if (here !== null) return { blob: { ...here, close: () => {} }, candidates: having };
    const found = await this.#find(name, range, having);
    if (found !== null) return found;
    if (answers.some((answer) => answer?.hasBucket) && bucket() === null)
      throw new Fault(
        'blobUnavailable',
        `the blob ${formatName(name)} may be in a bucket that this member does not know yet`,
      );
    const isAgreed = holders.hasView(view) && answers.every((answer) => answer !== null && answer.disagrees !== true);
    if (isAgreed && !holders.mayBeElsewhere(asked)) return null;
    const detail = `no reachable member has the blob ${formatName(name)}, and a member that may have it is unreachable`;
    throw new Fault('blobUnavailable', detail);
  }

  /**
   * Opens the blob at the first candidate that has it, or returns null if none has.
   * @param candidates the members that have not been asked yet; this call removes those that it asks
   */
  async #find(name: BlobName, range: BlobRange, candidates: NodeId[]): Promise<Found | null> {
    const { peers } = this.#dependencies;
    let trouble: Fault | null = null;
    for (let from = candidates.shift(); from !== undefined; from = candidates.shift()) {
      try {
        return { blob: await peers.read(from, name, range), candidates };
      } catch (error) {
        if (error instanceof Fault) trouble = error;
        else if (!isNotFound(error)) throw error;
      }
    }
    // A member that could not be asked may have the blob, so the blob must not be reported as absent.
    if (trouble !== null)
      throw new Fault('peerUnreachable', `not all members could be queried for the blob: ${trouble.message}`);
    return null;
  }

  /**
   * Streams a range, and continues at another member if the sender fails. When no candidate is left, all members are
   * searched once more.
   */
  async *#streamWithFailover(
    name: BlobName,
    { start, end }: BlobRange,
    first: Found,
  ): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
    let { blob, candidates }: Found = first;
    let at = start;
    for (let rounds = 0; ;) {
      try {
        for await (const chunk of blob.stream) {
          at += chunk.length;
          yield chunk;
        }
        if (at >= end) return;
        throw new Fault('peerUnreachable', 'a member sent fewer bytes of a blob than announced');
      } catch (error) {
        // An error after the last byte means that the sender's copy was damaged, so there is nothing to continue.
        if (at >= end || !(error instanceof Fault || isNotFound(error))) throw error;
        this.#dependencies.logger.info(
          { blob: formatName(name), at, err: error },
          'reading a blob failed at one member and continues at another',
        );
        const rest = { start: at, end };
        let next = await this.#find(name, rest, candidates);
        if (next === null && (rounds += 1) <= 1) next = await this.#search(name, rest);
        if (next === null) {
          throw error instanceof Fault ? error : new Fault('peerUnreachable', 'a blob was removed while it was read');
        }
        ({ blob, candidates } = next);
      }
    }
  }
}

/**
 * Forwards a stream, and reads the rest from the bucket if it fails. A blob in the bucket may be on only one disk, so
 * that no other member can continue.
 */
async function* continuedFrom(
  bucket: Pick<Bucket, 'open'>,
  { name, start, end }: BlobRange & { readonly name: BlobName },
  sent: OpenBlob['stream'],
): OpenBlob['stream'] {
  let at = start;
  try {
    for await (const chunk of sent) {
      at += chunk.length;
      yield chunk;
    }
  } catch (error) {
    const rest = at < end && error instanceof Fault ? await bucket.open(name, { start: at, end }) : null;
    if (rest === null) throw error;
    yield* rest.stream;
  }
}

function isNotFound(error: unknown): boolean {
  return error instanceof Rejection && error.code === 'notFound';
}
