import type { Identity } from '../../../../src/access/auth.ts';
import { type BucketView, toBucketView } from '../../../../src/api/views/bucket-view.ts';
import type { VerificationView } from '../../../../src/api/views/verification-view.ts';
import { keepEncryption } from '../../../../src/backups/keep-encryption.ts';
import { locationOf, parseS3Address, type StoredCredentials } from '../../../../src/backups/s3-address.ts';
import { assert, errorMessage, Fault, Rejection } from '../../../../src/base/errors.ts';
import { FEATURES, levelHas } from '../../../../src/base/features.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { toRejection } from '../../../../src/base/refusal.ts';
import type { Timestamp } from '../../../../src/base/time.ts';
import type { BucketRecord } from '../../../../src/space/bucket.ts';
import { bucketOf, journalOf, previousBucketOf, refuseOtherBucket } from '../../../../src/state/index.ts';
import { STILL_MOVING } from '../../../../src/state/member.ts';
import { levelOf, refuseBelowLevel } from '../../../../src/state/tables/cluster-level.ts';
import {
  hasContent,
  hasDeletionPause,
  hasJournalObject,
  hasJournalSince,
  pauseDeletionsUntilVerified,
  isFenced,
  lacksContentOf,
  liesWithin,
  readLastMark,
} from '../../../blobs/bucket/inspect-prefix.ts';
import { claimPrefix, OWNER_KEY, readOwner } from '../../../blobs/bucket/prefix-owner.ts';
import type { BucketAccess, BucketControl, VerifyOptions } from '../../../blobs/index.ts';
import type { StorageTarget } from '../../../platform/object-storage/target.ts';
import { type BucketCredentials, endpointIfAny, endpointOf } from '../../blobs/bucket-credentials.ts';
import type { Member } from '../../member/member.ts';
import { throwIfRefused } from '../../replica/state-access.ts';
import { addressToStore } from './address-to-store.ts';
import { tryBucket } from './try-bucket.ts';

export interface BucketRequest {
  readonly address: string;
  /** The credentials for the bucket. If they are absent, each member uses those of its machine. */
  readonly credentials: StoredCredentials | undefined;
  /** The space that the cluster may use in the bucket, or null to keep the present value. */
  readonly spaceBytes: number | null;
  /** Whether the content may be copied to another bucket or endpoint. */
  readonly move: boolean;
}

/** The fields of a command that say how the cluster comes to use a bucket. */
type Change =
  | { readonly kind: 'setBucket' }
  | { readonly kind: 'moveBucket'; readonly after: Timestamp; readonly isReturn: boolean };

interface Plan {
  readonly change: Change;
  readonly warnings: readonly string[];
}

const SET: Plan = { change: { kind: 'setBucket' }, warnings: [] };
const MOVES_TO_ENDPOINT =
  'this is another endpoint than before, so the cluster moves its content there; if you did not mean that, set the previous endpoint with --move';
const AWAITS_VERIFICATION = 'nothing is deleted there until you run quorate storage verify after the move';
const END_REPLICATION = 'end the replication, and repeat this command';
const NOT_COMPARED =
  'this is another endpoint than before, and its objects could not be compared with those of the previous one; run quorate storage verify';

/** The present bucket may be gone for good, so a move waits only this long for each of its answers. */
const PRESENT_BUCKET_MS = 5000;

export interface BucketServiceDependencies {
  readonly credentials: BucketCredentials;
  readonly connect: (access: BucketAccess) => Promise<StorageTarget>;
  readonly blobs: Pick<BucketControl, 'verifyBucket'>;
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
    await this.#dependencies.credentials.expectSameEndpoint();
    const address = await this.#addressFor(request);
    const access = { address, env: this.#dependencies.credentials.environmentFor(credentials) };
    const { change, warnings } = await this.#prepare(access, request.move);
    const sealed = this.#dependencies.credentials.seal(credentials);
    throwIfRefused(await replica.propose(principal, [{ ...change, address, sealed, spaceBytes }]));
    const view = toBucketView(replica.state);
    assert(view !== null, 'a cluster keeps its bucket');
    return warnings.length === 0 ? view : { ...view, warnings: [...warnings] };
  }

  /** @throws Rejection `wrongState` if the cluster has no bucket; as `barrier` and `expectSameEndpoint` */
  async expectBucket(): Promise<void> {
    const { replica } = this.#member;
    await replica.barrier();
    if (bucketOf(replica.state) === null) throw new Rejection('wrongState', 'the cluster has no bucket');
    await this.#dependencies.credentials.expectSameEndpoint();
  }

  /** @throws as `BucketControl.verifyBucket` */
  async verify(options: VerifyOptions, signal: AbortSignal): Promise<VerificationView> {
    const report = await this.#dependencies.blobs.verifyBucket(options, signal);
    return { ...report, affected: [...report.affected] };
  }

  async #addressFor({ address, credentials }: BucketRequest): Promise<string> {
    const { state } = this.#member.replica;
    const current = toBucketView(state);
    // The way back of a move keeps the encryption of the previous bucket.
    const known = [current, previousBucketOf(state)].find(
      (one) => one && locationOf(one.address) === locationOf(address),
    );
    const requested = { address: keepEncryption(address, (known ?? current)?.address ?? null), credentials };
    return await addressToStore(requested, { state, current, own: this.#dependencies.credentials.own });
  }

  /** Tries and claims the bucket. Returns the command that makes the cluster use it. */
  async #prepare(access: BucketAccess, move: boolean): Promise<Plan> {
    const { state } = this.#member.replica;
    if (state.cluster === null) throw new Rejection('wrongState', 'there is no cluster yet');
    const { clusterId } = state.cluster;
    const bucket = bucketOf(state);
    // Everything is checked before the claim, so that a refused request leaves no ownership marker in the bucket.
    const refusal = move
      ? refuseBelowLevel(FEATURES.bucketMoves, state)
      : (refuseBelowLevel(FEATURES.bucket, state) ?? refuseOtherBucket(state, access.address));
    if (refusal !== null) throw toRejection(refusal);
    try {
      const target = await this.#dependencies.connect(access);
      const origin = bucket?.origin ?? clusterId;
      const warnings = await tryBucket(target, origin);
      // After a recovery, the record still has the id that an adoption has fenced.
      for (const id of new Set([clusterId, bucket?.clusterId ?? clusterId])) {
        if (!(await isFenced(limited(target), { origin, clusterId: id }))) continue;
        const next = 'to take it back, restore a backup of this cluster with --adopt-bucket';
        throw new Rejection('conflict', `a restored cluster has adopted ${target.name}: ${next}`);
      }
      let plan: Plan = SET;
      if (bucket !== null && !(await this.#leadsTo(bucket, access)))
        plan = move ? await this.#planMove(bucket, access, target) : await this.#planSwitch(bucket, access, target);
      else if (bucket !== null && move && previousBucketOf(state) === null) throw nothingToMove(target);
      await claimPrefix(limited(target), { origin, clusterId });
      return { change: plan.change, warnings: [...warnings, ...plan.warnings] };
    } catch (error) {
      throw asRejection(error);
    }
  }

  /** @throws Rejection `conflict` */
  async #planMove(bucket: BucketRecord, access: BucketAccess, target: StorageTarget): Promise<Plan> {
    const previous = previousBucketOf(this.#member.replica.state);
    const isReturn = previous !== null && (await this.#leadsTo(previous, access));
    if (previous !== null && !isReturn) throw toRejection(STILL_MOVING);
    const isWithin = await this.#liesWithin(bucket, access, target);
    if (isWithin === true) {
      const why = 'so deleting that after the move would delete everything';
      const next = `if it is a replica, ${END_REPLICATION}`;
      throw new Rejection('conflict', `${target.name} is the present prefix or lies within it, ${why}: ${next}`);
    }
    const isPaused = await this.#askPresent(bucket, (present) => hasDeletionPause(present, bucket.origin));
    if (isWithin === null && !isReturn && (await this.#showsPresentContent(bucket, access))) {
      const why = 'because this endpoint shows the present content, and the present one does not';
      const next = 'set the present address with this endpoint and without --move, or choose a prefix outside of it';
      throw new Rejection('conflict', `${target.name} may lie within the present prefix, ${why}: ${next}`);
    }
    // The way back must stay open, because it is the only way to give the previous bucket a new key.
    if (isPaused === true && !isReturn)
      throw new Rejection('conflict', 'the present bucket must be verified first: run quorate storage verify');
    // The catalog may not list all objects that are already there, as after the adoption of an outdated prefix.
    if (isPaused !== false || (!isReturn && (await hasContent(limited(target), bucket.origin))))
      await pauseDeletionsUntilVerified(limited(target), bucket.origin);
    return { change: { kind: 'moveBucket', after: bucket.movedIn ?? 0, isReturn }, warnings: [] };
  }

  /**
   * Plans the change to another endpoint, to which the operator has copied the objects. Where possible that is a move,
   * which copies what the cluster has written since. Otherwise the copy must be up to date.
   * @throws Rejection `conflict`
   */
  async #planSwitch(bucket: BucketRecord, access: BucketAccess, target: StorageTarget): Promise<Plan> {
    const { state } = this.#member.replica;
    const lacking = (next: string): Rejection =>
      new Rejection('conflict', `${target.name} at this endpoint lacks the content of the cluster: ${next}`);
    const owner = await readOwner(limited(target));
    if (owner === null) throw lacking('check AWS_ENDPOINT_URL, or add --move to copy the content there');
    const canMove = levelHas(levelOf(state), 'bucketMoves') && previousBucketOf(state) === null;
    // A replica that forwards reads looks like another name of the present prefix, except in its lists.
    if ((await this.#liesWithin(bucket, access, target)) === true)
      return await this.#planWithoutMove(bucket, target, lacking(`it is an incomplete replica; ${END_REPLICATION}`));
    // A cluster that has adopted a copy must not take the original, whose owner may still run.
    if (![state.cluster?.clusterId, bucket.clusterId].includes(owner.clusterId))
      throw lacking(
        `it belongs to the cluster ${owner.clusterId}; check AWS_ENDPOINT_URL. Only if that was this cluster's id before a recovery, copy ${OWNER_KEY} again`,
      );
    // The prefix that the cluster has left looks like a copy, and the operator may be about to delete it.
    if (bucket.movedIn !== undefined && !(await hasJournalSince(limited(target), bucket.origin, bucket.movedIn)))
      throw lacking(
        'it is from before the last move; check AWS_ENDPOINT_URL. With --member-credentials, change it on all members, and restart them',
      );
    const isPaused = await this.#askPresent(bucket, (present) => hasDeletionPause(present, bucket.origin));
    if (canMove && this.#dependencies.credentials.open(bucket.sealed) !== null && isPaused !== true) {
      // After an earlier move, the target may be a prefix in which a copy of this cluster's disks has gone on writing.
      const needsPause =
        isPaused === null || (bucket.movedIn !== undefined && !(await this.#endsWithOwnSegment(bucket, target)));
      if (needsPause) await pauseDeletionsUntilVerified(limited(target), bucket.origin);
      const change: Change = { kind: 'moveBucket', after: bucket.movedIn ?? 0, isReturn: false };
      return { change, warnings: [MOVES_TO_ENDPOINT, ...(needsPause ? [AWAITS_VERIFICATION] : [])] };
    }
    if ((await this.#hasEndOfJournal(bucket, target)) === false)
      throw lacking('the cluster has written more since it was copied; copy it again, or use --move at level 6');
    return await this.#planWithoutMove(
      bucket,
      target,
      lacking('some objects are missing or cut short there; copy them again'),
    );
  }

  /** @throws `incomplete` if the target lacks an object of the present bucket */
  async #planWithoutMove(bucket: BucketRecord, target: StorageTarget, incomplete: Rejection): Promise<Plan> {
    const copy = target.until(AbortSignal.timeout(PRESENT_BUCKET_MS));
    const isIncomplete = await this.#askPresent(bucket, async (present) =>
      (await readOwner(present)) === null ? null : await lacksContentOf(copy, present, bucket.origin),
    );
    if (isIncomplete === true) throw incomplete;
    return isIncomplete === null ? { ...SET, warnings: [NOT_COMPARED] } : SET;
  }

  /** Returns whether the journal of a target ends with a segment that this cluster still knows as its own. */
  async #endsWithOwnSegment(bucket: BucketRecord, target: StorageTarget): Promise<boolean> {
    const mark = await readLastMark(limited(target), bucket.origin);
    if (mark === null) return false;
    const { segments, checkpoint } = journalOf(this.#member.replica.state, bucket, mark.position);
    return checkpoint?.segment === mark.segment || segments.some(({ id }) => id === mark.segment);
  }

  /** Returns whether a target has the last object of the journal, or null while the journal is empty. */
  async #hasEndOfJournal(bucket: BucketRecord, target: StorageTarget): Promise<boolean | null> {
    const { segments, checkpoint } = journalOf(this.#member.replica.state, bucket, bucket.position);
    const last = segments.at(-1) ?? checkpoint?.parts.at(-1);
    return last === undefined ? null : await hasJournalObject(limited(target), bucket.origin, last.id);
  }

  /** Returns whether the present prefix is up to date when it is reached through the bucket and endpoint of `access`. */
  async #showsPresentContent(bucket: BucketRecord, access: BucketAccess): Promise<boolean> {
    if (parseS3Address(bucket.address)?.bucket !== parseS3Address(access.address)?.bucket) return false;
    const address = locationOf(bucket.address) + access.address.replace(/^[^?]*/, '');
    try {
      return (await this.#hasEndOfJournal(bucket, await this.#dependencies.connect({ ...access, address }))) === true;
    } catch (error) {
      // A key for the new prefix may not read the present one.
      if (isOfBucket(error)) return false;
      throw error;
    }
  }

  /**
   * Returns whether a target is the present prefix under another name, or lies below it. Returns null if that is
   * unknown, because the present bucket fails or lacks its owner object.
   */
  async #liesWithin(bucket: BucketRecord, access: BucketAccess, target: StorageTarget): Promise<boolean | null> {
    const [ofBucket, ofTarget] = [bucket, access].map(({ address }) => parseS3Address(address));
    const outer = ofBucket?.prefix ?? '';
    const inner = ofTarget?.prefix ?? '';
    if (!inner.startsWith(outer)) return false;
    if (ofBucket?.bucket === ofTarget?.bucket && (await this.#hasEndpointOf(bucket, access))) return true;
    const place = { origin: bucket.origin, path: inner.slice(outer.length) };
    // A name that shows an empty bucket, as a wrongly routed one does, says nothing about the target.
    return await this.#askPresent(bucket, async (present) =>
      (await readOwner(present)) === null ? null : await liesWithin(limited(target), present, place),
    );
  }

  /** Returns null if the present bucket fails. That may be the reason for leaving it. */
  async #askPresent(
    { address, sealed }: BucketRecord,
    ask: (present: StorageTarget) => Promise<boolean | null>,
  ): Promise<boolean | null> {
    const { credentials, connect } = this.#dependencies;
    const env = credentials.open(sealed);
    if (env === null) return null;
    try {
      return await ask((await connect({ address, env })).until(AbortSignal.timeout(PRESENT_BUCKET_MS)));
    } catch (error) {
      if (isOfBucket(error)) return null;
      throw error;
    }
  }

  async #leadsTo(bucket: BucketRecord, access: BucketAccess): Promise<boolean> {
    return locationOf(bucket.address) === locationOf(access.address) && (await this.#hasEndpointOf(bucket, access));
  }

  async #hasEndpointOf({ address, sealed }: BucketRecord, access: BucketAccess): Promise<boolean> {
    const env = this.#dependencies.credentials.open(sealed);
    if (env === null) return false;
    return (await endpointIfAny({ address, env })) === (await endpointOf(access));
  }
}

/** Returns the refusal of a move to the present bucket, after which an operator would delete the only copy. */
function nothingToMove({ name }: StorageTarget): Rejection {
  const next =
    'for another service, use a key and AWS_ENDPOINT_URL, without AWS_ENDPOINT_URL_S3 or --member-credentials';
  return new Rejection('conflict', `the cluster already uses ${name} at this endpoint, so nothing is moved: ${next}`);
}

function limited(target: StorageTarget): StorageTarget {
  return target.until(AbortSignal.timeout(LIMITS.bucketClaimMs));
}

function isLate(error: unknown): boolean {
  return error instanceof DOMException && error.name === 'TimeoutError';
}

function isOfBucket(error: unknown): boolean {
  return isLate(error) || error instanceof Rejection || error instanceof Fault;
}

/**
 * Turns an error of the bucket into a rejection. A client would otherwise mistake it for a problem with its own token,
 * or with this member and try another member.
 */
function asRejection(error: unknown): unknown {
  if (error instanceof Rejection && error.code === 'conflict') return error;
  if (!isOfBucket(error)) return error;
  const reason = isLate(error) ? 'it did not answer in time' : errorMessage(error);
  return new Rejection('invalidRequest', `the member cannot use the bucket: ${reason}`);
}
