import type { Logger } from 'pino';
import { z } from 'zod';
import { isVoter, membersOf } from '../../../raft/index.ts';
import { isDenial } from '../../../src/access/audit/entry.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { retry } from '../../../src/async/retry.ts';
import { backoffMs, withJitter } from '../../../src/base/backoff.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { findJoinToken, refuseMember } from '../../../src/state/member.ts';
import { levelOf, levelOfVersion } from '../../../src/state/tables/cluster-level.ts';
import { OWN_ADDRESSES_MAX } from '../../platform/libp2p/addresses.ts';
import { count, members, nodeId, text, tokenId } from '../../platform/messages/declarations.ts';
import { answerCodec, requestCodec } from '../../platform/messages/member-protocol.ts';
import type { AccessNotes } from '../identity/access-notes.ts';
import { hashSecret } from '../identity/token-service.ts';
import type { PeerNetwork } from '../p2p/network.ts';
import { checkSuccession } from '../recovery/succession.ts';
import type { Replica } from '../replica/replica.ts';
import { throwIfRefused } from '../replica/state-access.ts';
import type { ClusterKeys, OtherKey } from '../secrets/cluster-keys.ts';
import { formatOtherKeys, otherKeysSchema } from '../secrets/key-ring.ts';
import type { KnownMembers } from './membership.ts';

const CHANGE_RETRIES = 49;
const CHANGE_PAUSE_MS = 200;

/**
 * The retries outlast an election or a busy member, but are few enough that a wrong address or key is reported soon.
 */
const JOIN_RETRIES = { count: 4, minMs: 500, maxMs: 2000 } as const;

const SECRET_MAX = 256;

const joinRequest = z.object({
  token: tokenId,
  secret: z.string().max(SECRET_MAX),
  addresses: z.array(text).max(OWN_ADDRESSES_MAX).readonly(),
  version: text,
  /** The former identity of the node; null for a new node, absent in requests of older versions. */
  succession: z.object({ former: nodeId, proof: z.string() }).nullable().default(null),
});
type JoinRequest = z.output<typeof joinRequest>;

/** The answer to a join request. `level` is that of the cluster; versions that know only level 1 do not send it. */
const JOIN_ANSWER = answerCodec(
  z.object({
    clusterId: z.string(),
    members,
    level: count.default(1),
    /** The other cluster keys, which jobs from before a key rotation and the secrets of a backup still need. */
    otherKeys: otherKeysSchema.default([]),
  }),
);

/** The request with which a node asks whether it is still a member. */
const standingRequest = z.object({ ask: z.literal('standing') });

/** Asks whether a join would be accepted. It lacks fields of a join request, so that earlier versions refuse it. */
const trialRequest = z.object({
  ask: z.literal('trial'),
  id: joinRequest.shape.token,
  secret: joinRequest.shape.secret,
  version: text,
  /** The node that would join, which may have used the token before; null if it has no key yet. */
  node: nodeId.nullable(),
});
type TrialRequest = z.output<typeof trialRequest>;

const REQUEST = requestCodec(z.union([standingRequest, trialRequest, joinRequest]));
const TRIAL_ANSWER = answerCodec(z.object({ accepted: z.literal(true) }));
const STANDING_ANSWER = answerCodec(z.object({ standing: z.enum(['member', 'none']) }));

/**
 * Handles, on a member, a request from a node that is not known as a member.
 * @throws Rejection `joinRefused` and others; Fault `noLeader` and others
 */
export async function answerNonMember(parts: JoinParts, from: NodeId, body: Uint8Array): Promise<Uint8Array> {
  const request = REQUEST.decode(body);
  if ('ask' in request && request.ask === 'standing') return await answerStanding(parts.replica, from);
  try {
    return await ('ask' in request ? answerTrial(parts.replica, from, request) : answerJoin(parts, from, request));
  } catch (error) {
    if (isDenial(error)) {
      const what = { action: 'joinCluster', kind: 'member', object: from, code: error.code };
      parts.accessNotes.refused({ principal: null, address: null, ...what });
    }
    throw error;
  }
}

interface JoinParts {
  readonly replica: Replica;
  readonly network: PeerNetwork;
  readonly members: () => KnownMembers;
  readonly keys: ClusterKeys;
  readonly accessNotes: Pick<AccessNotes, 'refused'>;
}

/** Responds after a barrier, because a member that lags behind may not know a node that has just joined. */
async function answerStanding(replica: Replica, node: NodeId): Promise<Uint8Array> {
  if (replica.leader === null) throw new Fault('noLeader', 'no leader is known at this member');
  await replica.barrier();
  return STANDING_ANSWER.encode({ standing: isMember(replica, node) ? 'member' : 'none' });
}

/**
 * Asks the members whether this node still belongs to the cluster.
 * @throws as `PeerNetwork.join`
 */
export async function requestStanding(
  network: Pick<PeerNetwork, 'join'>,
  addresses: readonly string[],
): Promise<'member' | 'none'> {
  return STANDING_ANSWER.decode(await network.join(addresses, REQUEST.encode({ ask: 'standing' }))).standing;
}

async function answerTrial(replica: Replica, from: NodeId, request: TrialRequest): Promise<Uint8Array> {
  if (replica.leader === null) throw new Fault('noLeader', 'no leader is known at this member');
  await replica.barrier();
  const node = request.node ?? from;
  refuseOlder(replica, request.version);
  const found = findJoinToken(replica.state, { id: request.id, hash: hashSecret(request.secret), node }, Date.now());
  const refusal = found.ok ? refuseMember(replica.state, node) : found;
  if (refusal !== null) throw new Rejection(refusal.code, refusal.message);
  refuseVoter(replica, node);
  return TRIAL_ANSWER.encode({ accepted: true });
}

/**
 * Asks whether a node could join with a token, without using it.
 * @throws as `join`; Rejection `invalidRequest` if the member is of version 0.2 or earlier
 */
export async function tryJoin(
  network: Pick<PeerNetwork, 'join'>,
  addresses: readonly string[],
  request: Omit<TrialRequest, 'ask'>,
): Promise<void> {
  TRIAL_ANSWER.decode(await network.join(addresses, REQUEST.encode({ ask: 'trial', ...request })));
}

/**
 * Accepts a new node. A log entry counts the use of the token, so two members cannot both accept its last use. A node
 * that repeats its request with the same token is accepted again.
 */
async function answerJoin(parts: JoinParts, from: NodeId, request: JoinRequest): Promise<Uint8Array> {
  const { replica, network } = parts;
  refuseVoter(replica, from);
  const { addresses, version, succession } = request;
  refuseOlder(replica, version);
  const hash = hashSecret(request.secret);
  if (succession !== null) await checkSuccession(succession, replica.state.cluster?.clusterId ?? '', from);
  throwIfRefused(
    await replica.propose(SYSTEM, [{ kind: 'useJoinToken', id: request.token, hash, node: from, addresses, version }]),
  );
  // The former member is removed first, because a voter that never responds again makes every majority harder to reach.
  if (succession !== null && succession.former !== from && !isRunning(network, succession.former))
    await removeFormer(replica, succession.former);
  await changeRole(replica, from, 'learner');
  // The check is repeated, because only now has this member certainly applied every earlier membership change.
  refuseVoter(replica, from);
  const known = new Map(parts.members()).set(network.self, network.addresses());
  known.delete(from);
  return JOIN_ANSWER.encode({
    clusterId: replica.state.cluster?.clusterId ?? '',
    members: [...known],
    level: levelOf(replica.state),
    otherKeys: formatOtherKeys(parts.keys.otherKeys ?? []),
  });
}

export interface MemberJoinDependencies {
  readonly network: Pick<PeerNetwork, 'join' | 'addresses'>;
  readonly logger: Logger;
  /** Prevents further attempts. */
  readonly signal: AbortSignal;
}

/**
 * Sends the join request of a new node, and repeats it after errors that may be temporary.
 * @throws the Rejection or Fault of the last attempt; the reason of the signal
 */
export async function join(
  { network, logger, signal }: MemberJoinDependencies,
  addresses: readonly string[],
  request: JoinRequest,
): Promise<{
  readonly clusterId: string;
  readonly members: KnownMembers;
  readonly level: number;
  readonly otherKeys: readonly OtherKey[];
}> {
  const body = await retry(() => network.join(addresses, REQUEST.encode(request)), {
    signal,
    delayMs(error, retries) {
      if (!mayBeTemporary(error) || retries === JOIN_RETRIES.count) return null;
      const attempt = `${retries + 1} of ${JOIN_RETRIES.count + 1}`;
      if (!signal.aborted) logger.warn({ attempt, reason: error.message }, 'could not join the cluster; trying again');
      return withJitter(backoffMs(retries, JOIN_RETRIES), Math.random);
    },
  });
  const answer = JOIN_ANSWER.decode(body);
  return { ...answer, members: new Map(answer.members) };
}

/**
 * Returns whether a join may succeed later. A failed handshake may mean a slow member instead of a wrong key, and
 * `wrongCluster` may come from a member that is still starting.
 */
function mayBeTemporary(error: unknown): error is Fault | Rejection {
  if (error instanceof Fault) return error.retryable;
  return error instanceof Rejection && (error.code === 'changeInProgress' || error.code === 'wrongCluster');
}

/** Returns whether a former member still runs. If so, the joining node is a copy of it, and it must not be removed. */
function isRunning(network: PeerNetwork, member: NodeId): boolean {
  return member === network.self || network.connected().includes(member);
}

async function removeFormer(replica: Replica, former: NodeId): Promise<void> {
  await changeRole(replica, former, 'none');
  if (!replica.state.nodes.has(former) && !replica.state.runners.has(former)) return;
  throwIfRefused(await replica.propose(SYSTEM, [{ kind: 'forgetNode', node: former }]));
}

/**
 * Adds a node as a learner or removes it. The change is retried, because only one membership change can be in progress
 * and another node may be making one.
 */
async function changeRole(replica: Replica, node: NodeId, role: 'learner' | 'none'): Promise<void> {
  const change = async (): Promise<void> => {
    if (isMember(replica, node) !== (role === 'learner')) await replica.changeMembership(node, role);
  };
  await retry(change, {
    delayMs(error, retries) {
      const isTransient = error instanceof Fault || (error instanceof Rejection && error.code === 'changeInProgress');
      return isTransient && retries < CHANGE_RETRIES ? CHANGE_PAUSE_MS : null;
    },
  });
}

/**
 * Refuses a node that is already a voter. A voter has run before, and if its log is gone it may have forgotten a vote,
 * so it must not return with the same id.
 */
function refuseVoter(replica: Replica, node: NodeId): void {
  if (!isVoter(replica.consensus.configuration, node)) return;
  throw new Rejection('joinRefused', 'the cluster has a voter with the key of this node: use an empty data folder');
}

/**
 * Refuses a version that does not support the cluster's level, because it would skip log commands that it does not
 * know.
 */
function refuseOlder(replica: Replica, version: string): void {
  const level = levelOf(replica.state);
  if (levelOfVersion(version) >= level) return;
  throw new Rejection(
    'wrongVersion',
    `the cluster has level ${level}, which version ${version} does not support: install a newer version on this machine`,
  );
}

function isMember(replica: Replica, node: NodeId): boolean {
  return membersOf(replica.consensus.configuration).has(node);
}
