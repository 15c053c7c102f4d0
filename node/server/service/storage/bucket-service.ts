import type { Identity } from '../../../../src/access/auth.ts';
import { type BucketView, toBucketView } from '../../../../src/api/views/bucket-view.ts';
import { parseS3Address, type StoredCredentials } from '../../../../src/backups/s3-address.ts';
import { assert, errorMessage, Fault, Rejection } from '../../../../src/base/errors.ts';
import { FEATURES } from '../../../../src/base/features.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { toRejection } from '../../../../src/base/refusal.ts';
import { bucketOf, refuseOtherBucket } from '../../../../src/state/index.ts';
import { refuseBelowLevel } from '../../../../src/state/tables/cluster-level.ts';
import { claimPrefix, readOwner } from '../../../blobs/bucket/prefix-owner.ts';
import type { BucketSettings } from '../../../blobs/index.ts';
import { s3LocationIn } from '../../../platform/object-storage/s3-settings.ts';
import type { StorageTarget } from '../../../platform/object-storage/target.ts';
import type { BucketCredentials } from '../../blobs/bucket-credentials.ts';
import type { Member } from '../../member/member.ts';
import { throwIfRefused } from '../../replica/state-access.ts';

export interface BucketRequest {
  readonly address: string;
  /** The credentials for the bucket. If they are absent, each member uses those of its machine. */
  readonly credentials: StoredCredentials | undefined;
  /** The space that the cluster may use in the bucket, or null to keep the present value. */
  readonly spaceBytes: number | null;
}

export interface BucketServiceDependencies {
  readonly credentials: BucketCredentials;
  readonly connect: (access: Pick<BucketSettings, 'address' | 'env'>) => Promise<StorageTarget>;
}

/**
 * Gives the cluster its bucket. Settings reach the state only after this member has written to the bucket with them.
 */
export class BucketService {
  readonly #member: Pick<Member, 'replica'>;
  readonly #dependencies: BucketServiceDependencies;

  constructor(member: Pick<Member, 'replica'>, dependencies: BucketServiceDependencies) {
    this.#member = member;
    this.#dependencies = dependencies;
  }

  /** @throws Rejection `invalidRequest`, `conflict`, `needsUpgrade`; as `propose` */
  async set({ principal }: Pick<Identity, 'principal'>, request: BucketRequest): Promise<BucketView> {
    const { replica } = this.#member;
    const { address, credentials, spaceBytes } = request;
    parseS3Address(address);
    await replica.barrier();
    // Check before claiming the prefix, so that a refused request leaves no ownership marker in the bucket.
    const refusal = refuseBelowLevel(FEATURES.bucket, replica.state) ?? refuseOtherBucket(replica.state, address);
    if (refusal !== null) throw toRejection(refusal);
    await this.#claim(request).catch((error: unknown) => {
      throw asRejection(error);
    });
    const sealed = this.#dependencies.credentials.seal(credentials);
    throwIfRefused(await replica.propose(principal, [{ kind: 'setBucket', address, sealed, spaceBytes }]));
    const view = toBucketView(replica.state);
    assert(view !== null, 'a cluster keeps its bucket');
    return view;
  }

  async #claim({ address, credentials }: BucketRequest): Promise<void> {
    const { state } = this.#member.replica;
    if (state.cluster === null) throw new Rejection('wrongState', 'there is no cluster yet');
    const { clusterId } = state.cluster;
    const bucket = bucketOf(state);
    const env = this.#dependencies.credentials.environmentFor(credentials);
    const connected = await this.#dependencies.connect({ address, env });
    const target = connected.until(AbortSignal.timeout(LIMITS.bucketClaimMs));
    if (bucket !== null && !this.#hasEndpointOf(bucket.sealed, env) && (await readOwner(target)) === null) {
      const next = 'check AWS_ENDPOINT_URL, or copy all objects there first';
      throw new Rejection('conflict', `${target.name} at this endpoint lacks the content of the cluster: ${next}`);
    }
    await claimPrefix(target, { origin: bucket?.origin ?? clusterId, clusterId });
  }

  #hasEndpointOf(sealed: string | null, env: NodeJS.ProcessEnv): boolean {
    const stored = this.#dependencies.credentials.open(sealed);
    return stored !== null && s3LocationIn(stored).endpoint === s3LocationIn(env).endpoint;
  }
}

/**
 * Turns an error of the bucket into a rejection. A client would otherwise mistake it for a problem with its own token,
 * or with this member and try another member.
 */
function asRejection(error: unknown): unknown {
  if (error instanceof Rejection && error.code === 'conflict') return error;
  const isLate = error instanceof DOMException && error.name === 'TimeoutError';
  if (!(isLate || error instanceof Rejection || error instanceof Fault)) return error;
  const reason = isLate ? 'it did not answer in time' : errorMessage(error);
  return new Rejection('invalidRequest', `the member cannot write to the bucket: ${reason}`);
}
