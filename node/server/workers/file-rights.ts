import { createHmac, timingSafeEqual } from 'node:crypto';
import type { NodeId } from '../../../src/base/ids.ts';
import { clusterImage, type MirroredRepository, mirroredImage } from '../../../src/content/images/image-name.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import { fullImageName, imagesWantedBy } from '../../worker/index.ts';
import type { TicketedBlob, SealedTree, TicketKind, UploadOwner } from '../../worker/protocol/index.ts';
import { deriveKey, type IssuingKeys, keyAt, keysSince, perKey } from '../secrets/cluster-keys.ts';

/**
 * Builds the `BlobReadRight.reason` strings. A reason names the part of a job's spec, such as its inputs or a cache,
 * that justifies reading a blob.
 */
export const READ_REASONS = {
  inputs: (root: string): string => `inputs ${root}`,
  outputs: (job: string): string => `outputs ${job}`,
  cache: (project: string, key: string): string => `cache ${project} ${key}`,
  pushed: (repository: string, reference: string): string => `pushed ${repository} ${reference}`,
  mirrored: ({ registry, path }: MirroredRepository, reference: string): string =>
    `mirrored ${registry}/${path} ${reference}`,
} as const;

/** Returns the reasons for which this job may read blobs. */
export function reasonsOf(job: Pick<LiveJob, 'spec' | 'plan' | 'reuse'>): readonly string[] {
  const { spec, plan } = job;
  const { inputs: { rootDigest, outputsOf = [] } = {}, caches = [] } = spec;
  const images = imagesWantedBy(job).flatMap(({ name, credentials }) => {
    const pushed = clusterImage(name);
    const mirrored = mirroredImage(fullImageName(name));
    return [
      ...(pushed === null ? [] : [READ_REASONS.pushed(pushed.repository.name, pushed.reference)]),
      ...(credentials === undefined ? [READ_REASONS.mirrored(mirrored.repository, mirrored.reference)] : []),
    ];
  });
  return [
    ...(rootDigest === undefined ? [] : [READ_REASONS.inputs(rootDigest)]),
    ...outputsOf.map((entry) => READ_REASONS.outputs(entry.job)),
    ...caches.filter(({ mode }) => mode !== 'write').map(({ key }) => READ_REASONS.cache(plan.project, key)),
    ...images,
  ];
}

/**
 * A worker's permission to read a blob. It is valid only while `reasonsOf` returns `reason` for one of the worker's
 * jobs.
 */
export interface BlobReadRight {
  readonly kind: TicketKind;
  readonly reason: string;
}

/**
 * Creates and verifies the MACs that control workers' access to files, so that any member can check access without
 * stored state. A ticket lets one worker read a blob. A seal proves that a member has stored a tree for an attempt.
 */
export class FileMacs {
  readonly #keys: IssuingKeys;
  readonly #derive: (key: Uint8Array) => Uint8Array;

  constructor(keys: IssuingKeys) {
    this.#keys = keys;
    this.#derive = perKey((key) => deriveKey(key, keys.clusterId, 'quorate worker files 1'));
  }

  /**
   * Returns a ticket: a signed `BlobReadRight` that lets this worker read this blob. The ticket names the blob itself,
   * because the tag or cache key that led to it may point elsewhere by the time of the read.
   */
  ticket(worker: NodeId, name: string, right: BlobReadRight): string {
    return this.#ticket(keyAt(this.#keys), worker, name, right);
  }

  /**
   * Returns the rights in those tickets of a blob whose MAC is valid.
   * @param jobs the worker's jobs; a retired key stays valid while one of them was assigned before the key's retirement
   */
  rightsIn(worker: NodeId, { name, tickets }: TicketedBlob, jobs: readonly LiveJob[]): readonly BlobReadRight[] {
    const keys = keysSince(this.#keys, Math.min(...jobs.map(({ current }) => current.assignedAt)));
    return tickets.flatMap((ticket) => {
      const [kind, , ...words] = ticket.split(' ');
      const right = { kind: kind as TicketKind, reason: words.join(' ') };
      return keys.some((key) => isSame(ticket, this.#ticket(key, worker, name, right))) ? [right] : [];
    });
  }

  receiptKey({ id, current }: LiveJob, kind: UploadOwner['kind']): Uint8Array {
    return new Uint8Array(this.#mac(keyAt(this.#keys, current.assignedAt), 'receipts', id, current.attempt, kind));
  }

  seal({ id, current }: LiveJob, kind: UploadOwner['kind'], { root, bytes }: Omit<SealedTree, 'seal'>): string {
    const key = keyAt(this.#keys, current.assignedAt);
    return this.#mac(key, 'seal', id, current.attempt, kind, root, bytes).toString('base64url');
  }

  isSealed(job: LiveJob, kind: UploadOwner['kind'], sealed: SealedTree): boolean {
    return isSame(sealed.seal, this.seal(job, kind, sealed));
  }

  #ticket(key: Uint8Array, worker: NodeId, name: string, { kind, reason }: BlobReadRight): string {
    return `${kind} ${this.#mac(key, 'ticket', worker, name, kind, reason).toString('base64url')} ${reason}`;
  }

  #mac(key: Uint8Array, ...fields: readonly (string | number | undefined)[]): Buffer {
    return createHmac('sha256', this.#derive(key)).update(JSON.stringify(fields)).digest();
  }
}

function isSame(given: string, expected: string): boolean {
  const one = Buffer.from(given);
  const other = Buffer.from(expected);
  return one.length === other.length && timingSafeEqual(one, other);
}
