import {
  isId,
  isName,
  isNodeId,
  isPositive,
  isTime,
  isTokenId,
  oneOf,
  optional,
  orNull,
  recordOf,
  shape,
} from '../../base/checks.ts';
import type { NodeId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { DRIVER_KINDS } from '../../pools/pool.ts';
import { permitDelegation } from '../access/permissions.ts';
import { isAddresses } from '../admission/field-checks.ts';
import { refuseWhileRotating, restartRotation } from '../cluster/keys.ts';
import { removeMember } from '../cluster/removal.ts';
import { type ChangeSet, type CommandResult, DONE } from '../tables/change-set.ts';
import { clusterHas, levelOf, levelOfVersion } from '../tables/cluster-level.ts';
import type { JoinTokenRecord, NodeRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';
import { type CommandOf, defineLogCommand } from './definition.ts';

export const createJoinToken = defineLogCommand({
  kind: 'createJoinToken',
  fields: {
    id: isTokenId,
    /** SHA-256 of the secret part, hex. */
    hash: isId,
    /** The number of nodes that may join with the token. */
    uses: isPositive,
    expiresAt: isTime,
  },
  scope: 'cluster:write',
  system: 'founding',
  audit: ({ id }) => ({ action: 'createJoinToken', kind: 'joinToken', objects: [id] }),
  apply(changes, { id, hash, uses, expiresAt }, caller) {
    const { joinTokens } = changes.state;
    const isLimited = clusterHas(changes.state, 'joinTokenEndsWithCreator');
    const refusal =
      (isLimited ? permitDelegation(caller, { scopes: [], expiresAt }) : null) ?? refuseWhileRotating(changes.state);
    if (refusal !== null) return refusal;
    const known = joinTokens.get(id);
    if (known !== undefined)
      return known.hash === hash ? DONE : refuse('conflict', 'the id of the token is already in use');
    if (uses > LIMITS.joinTokenUses)
      return refuse('tooLarge', `a join token can have at most ${LIMITS.joinTokenUses} uses (joinTokenUses)`, 'uses');
    if (joinTokens.size >= LIMITS.tokens) {
      return refuse('tooManyRequests', `the cluster has ${LIMITS.tokens} join tokens (tokens)`);
    }
    const origin = isLimited && caller.kind === 'token' && caller.token !== null ? { createdWith: caller.token } : {};
    changes.put(joinTokens, id, { id, hash, uses, usedBy: [], ...origin, expiresAt });
    return DONE;
  },
});

/**
 * Admits a node to the cluster. The node may repeat this with the same token, because it may not have received the
 * result.
 */
export const useJoinToken = defineLogCommand({
  kind: 'useJoinToken',
  fields: { id: isTokenId, hash: isId, node: isNodeId, addresses: isAddresses, version: isName },
  scope: null,
  system: 'may',
  audit: ({ id, node }) => ({ action: 'joinCluster', kind: 'member', objects: [node], principal: `joinToken:${id}` }),
  apply(changes, command): CommandResult {
    const { id, node, addresses, version } = command;
    const { joinTokens } = changes.state;
    // Members of version 0.1 lack this check. They exist only at level 1, where it never refuses, so all replicas
    // agree.
    if (levelOfVersion(version) < levelOf(changes.state)) {
      return refuse('wrongVersion', `version ${version} does not support the level of this cluster`);
    }
    const found = findJoinToken(changes.state, command, changes.now.at);
    if (!found.ok) return found;
    const { token } = found;
    const put = putMember(changes, { id: node, addresses, http: null, version });
    if (put.ok && !token.usedBy.includes(node))
      changes.put(joinTokens, id, { ...token, usedBy: [...token.usedBy, node] });
    return put;
  },
});
type UseJoinTokenCommand = CommandOf<typeof useJoinToken>;

/** Returns the token if this node may use it now. */
export function findJoinToken(
  { joinTokens }: ClusterState,
  { id, hash, node }: Pick<UseJoinTokenCommand, 'id' | 'hash' | 'node'>,
  now: number,
): { readonly ok: true; readonly token: JoinTokenRecord } | Refusal {
  const token = joinTokens.get(id);
  if (token === undefined || token.hash !== hash) {
    return refuse('joinRefused', 'the join token is not known to this cluster, or was revoked');
  }
  const isAgain = token.usedBy.includes(node);
  if (!isAgain && token.expiresAt <= now) return refuse('tokenExpired', 'the join token has expired');
  if (!isAgain && token.usedBy.length >= token.uses) {
    return refuse(
      'tokenUsedUp',
      `the join token is used up: it was valid for ${token.uses === 1 ? 'one node' : `${token.uses} nodes`}`,
    );
  }
  return { ok: true, token };
}

/** Updates the record of a member. The node itself proposes this when it has started or its addresses have changed. */
export const announceNode = defineLogCommand({
  kind: 'announceNode',
  fields: {
    node: isNodeId,
    addresses: isAddresses,
    http: orNull(isName),
    version: isName,
    engines: optional(recordOf(oneOf(...DRIVER_KINDS))),
    platform: optional(shape({ os: isName, arch: isName })),
  },
  featuresOfFields: ({ engines, platform }) => [(engines ?? platform) !== undefined && 'pools'],
  scope: null,
  system: 'may',
  apply: (changes, { node: id, addresses, http, version, engines, platform }) =>
    putMember(changes, { id, addresses, http, version, ...(engines && { engines }), ...(platform && { platform }) }),
});

/**
 * Stores the role that a user requests for a member. The leader changes the membership, and retries until it succeeds.
 */
export const setDesiredRole = defineLogCommand({
  kind: 'setDesiredRole',
  fields: { node: isNodeId, role: oneOf('voter', 'learner', 'leave', 'none') },
  scope: 'cluster:write',
  system: 'may',
  audit: ({ node, role }) => ({
    action: role === 'leave' ? 'removeMember' : 'addMember',
    kind: 'member',
    objects: [node],
  }),
  /** Stores the role, and drains the runner of a member that is leaving. */
  apply(changes, { node: id, role }) {
    const { nodes, runners } = changes.state;
    const known = nodes.get(id);
    if (known === undefined) return refuse('notFound', `no member has the id ${id}`);
    const { desiredRole: before, ...rest } = known;
    if ((before ?? 'none') !== role) changes.put(nodes, id, role === 'none' ? rest : { ...rest, desiredRole: role });
    const runner = runners.get(id);
    if (role === 'leave' && runner?.state === 'ready') changes.putRunner({ ...runner, state: 'draining' });
    return DONE;
  },
});

/**
 * Removes a node that is no longer a member, with its record and its runner. Whatever the node still sends is refused.
 */
export const forgetNode = defineLogCommand({
  kind: 'forgetNode',
  fields: { node: isNodeId },
  scope: 'cluster:write',
  system: 'may',
  audit: ({ node }) => ({ action: 'removeMember', kind: 'member', objects: [node] }),
  apply(changes, { node }) {
    // The node may have received the key of a rotation that is under way, so the rotation starts again with another
    // key.
    if (changes.state.nodes.has(node)) restartRotation(changes);
    removeMember(changes, node, 'afterLease');
    return DONE;
  },
});

/** Stores the record of a member, and keeps the role that a user has requested for it. */
function putMember(changes: ChangeSet, record: Omit<NodeRecord, 'desiredRole'>): CommandResult {
  const { nodes } = changes.state;
  const refusal = refuseMember(changes.state, record.id);
  if (refusal !== null) return refusal;
  const known = nodes.get(record.id);
  changes.put(
    nodes,
    record.id,
    known?.desiredRole === undefined ? record : { ...record, desiredRole: known.desiredRole },
  );
  return DONE;
}

/** Returns why a node may not be or become a member, or null if it may. */
export function refuseMember(state: ClusterState, node: NodeId): Refusal | null {
  const isFull = !state.nodes.has(node) && state.nodes.size >= LIMITS.members;
  const full = isFull ? refuse('tooManyRequests', `the cluster has ${LIMITS.members} members (members)`) : null;
  return refuseRemoved(state, node) ?? full;
}

/** Refuses a node that was removed. Commands that it sent earlier may still arrive, and it may be started again. */
export function refuseRemoved(state: ClusterState, node: NodeId): Refusal | null {
  if (!state.removed.has(node)) return null;
  return refuse('memberRemoved', `the node ${node} was removed from the cluster and cannot rejoin with this id`);
}
