import type { Identity } from '../../../../src/access/auth.ts';
import { type BucketView, toBucketView } from '../../../../src/api/views/bucket-view.ts';
import { parseS3Address, type StoredCredentials } from '../../../../src/backups/s3-address.ts';
import { assert, errorMessage, Fault, Rejection } from '../../../../src/base/errors.ts';
import { FEATURES } from '../../../../src/base/features.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { toRejection } from '../../../../src/base/refusal.ts';
import type { BucketRecord } from '../../../../src/space/bucket.ts';
import { bucketOf, refuseOtherBucket } from '../../../../src/state/index.ts';
import { refuseBelowLevel } from '../../../../src/state/tables/cluster-level.ts';
import { claimPrefix, readOwner } from '../../../blobs/bucket/prefix-owner.ts';
import type { BucketSettings } from '../../../blobs/index.ts';
import { locateS3 } from '../../../platform/object-storage/s3-location.ts';
import type { StorageTarget } from '../../../platform/object-storage/target.ts';
import type { BucketCredentials } from '../../blobs/bucket-credentials.ts';
import type { Member } from '../../member/member.ts';
import { throwIfRefused } from '../../replica/state-access.ts';
import { addressToStore } from './address-to-store.ts';
import { keepEncryption } from './keep-encryption.ts';
import { tryBucket } from './try-bucket.ts';

export interface BucketRequest {
  readonly address: string;
  /** The credentials for the bucket. If they are absent, each member uses those of its machine. */
  readonly credentials: StoredCredentials | undefined;
  /** The space that the cluster may use in the bucket, or null to keep the present value. */
  readonly spaceBytes: number | null;
}

type BucketAccess = Pick<BucketSettings, 'address' | 'env'>;

export interface BucketServiceDependencies {
  readonly credentials: BucketCredentials;
  readonly connect: (access: BucketAccess) => Promise<StorageTarget>;
}

/**
 * Gives the cluster its bucket. Settings reach the state only after this member has tried the bucket with them.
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
    const { credentials, spaceBytes } = request;
    await replica.barrier();
    const address = await this.#addressFor(request);
    // Check before claiming the prefix, so that a refused request leaves no ownership marker in the bucket.
    const refusal = refuseBelowLevel(FEATURES.bucket, replica.state) ?? refuseOtherBucket(replica.state, address);
    if (refusal !== null) throw toRejection(refusal);
    const warnings = await this.#claim({ ...request, address }).catch((error: unknown) => {
      throw asRejection(error);
    });
    const sealed = this.#dependencies.credentials.seal(credentials);
    throwIfRefused(await replica.propose(principal, [{ kind: 'setBucket', address, sealed, spaceBytes }]));
    const view = toBucketView(replica.state);
    assert(view !== null, 'a cluster keeps its bucket');
    return { ...view, warnings: [...warnings] };
  }

  async #addressFor({ address, credentials }: BucketRequest): Promise<string> {
    const { state } = this.#member.replica;
    const current = toBucketView(state);
    const requested = { address: keepEncryption(address, current?.address ?? null), credentials };
    return await addressToStore(requested, { state, current, own: this.#dependencies.credentials.own });
  }

  /** Returns the warnings of `tryBucket`. */
  async #claim({ address, credentials }: BucketRequest): Promise<readonly string[]> {
    const { state } = this.#member.replica;
    if (state.cluster === null) throw new Rejection('wrongState', 'there is no cluster yet');
    const { clusterId } = state.cluster;
    const bucket = bucketOf(state);
    const env = this.#dependencies.credentials.environmentFor(credentials);
    const connected = await this.#dependencies.connect({ address, env });
    const limited = (): StorageTarget => connected.until(AbortSignal.timeout(LIMITS.bucketClaimMs));
    if (
      bucket !== null &&
      !(await this.#hasEndpointOf(bucket, { address, env })) &&
      (await readOwner(limited())) === null
    ) {
      const next = 'check AWS_ENDPOINT_URL, or copy all objects there first';
      throw new Rejection('conflict', `${connected.name} at this endpoint lacks the content of the cluster: ${next}`);
    }
    const origin = bucket?.origin ?? clusterId;
    const warnings = await tryBucket(connected, origin);
    await claimPrefix(limited(), { origin, clusterId });
    return warnings;
  }

  async #hasEndpointOf({ address, sealed }: BucketRecord, access: BucketAccess): Promise<boolean> {
    const env = this.#dependencies.credentials.open(sealed);
    if (env === null) return false;
    // The stored settings may no longer lead anywhere, as when a profile has lost its endpoint.
    const stored = await endpointOf({ address, env }).catch(() => undefined);
    return stored === (await endpointOf(access));
  }
}

async function endpointOf({ address, env }: BucketAccess): Promise<string | null> {
  return (await locateS3(env, parseS3Address(address) ?? {})).endpoint;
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
  return new Rejection('invalidRequest', `the member cannot use the bucket: ${reason}`);
}
