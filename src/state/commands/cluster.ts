import { anyOf, isId, isNodeId, isPositive, isTime, oneOf, optional, orNull, textUpTo } from '../../base/checks.ts';
import { levelHas } from '../../base/features.ts';
import { refuse } from '../../base/refusal.ts';
import { countUnfinishedJobs } from '../../jobs/group.ts';
import { restartRotation } from '../cluster/keys.ts';
import { VOTER_COUNTS, voterPolicyOf } from '../cluster/policies.ts';
import { abandonMachines, removeMember } from '../cluster/removal.ts';
import { type ChangeSet, DONE } from '../tables/change-set.ts';
import { clusterHas, expectKnownLevel, levelOf, levelOfVersion } from '../tables/cluster-level.ts';
import type { ClusterRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';
import { defineLogCommand } from './definition.ts';
import { removeIssuer } from './identities.ts';
import { noteLimitsOfSchedules } from './schedules.ts';

/** The first command of a cluster. */
export const createCluster = defineLogCommand({
  kind: 'createCluster',
  fields: { clusterId: isId, auth: oneOf('required', 'loopbackOpen') },
  scope: null,
  system: 'may',
  apply({ state, now }, { clusterId, auth }) {
    if (state.cluster === null) {
      state.cluster = { clusterId, auth, clock: now.at, submissions: 0 };
      return DONE;
    }
    if (state.cluster.clusterId === clusterId) return DONE;
    return refuse('wrongCluster', `this is the cluster ${state.cluster.clusterId}`);
  },
});

/** Changes the voter policy. A field that is null keeps its value. */
export const setVoterPolicy = defineLogCommand({
  kind: 'setVoterPolicy',
  fields: {
    voters: orNull(oneOf<number[]>(...VOTER_COUNTS)),
    replaceDead: orNull(anyOf(isTime, oneOf('automatic', 'never'))),
  },
  scope: 'cluster:write',
  system: 'mayNot',
  audit: () => ({ action: 'setVoterPolicy', kind: 'cluster', objects: [] }),
  apply({ state }, { voters, replaceDead }) {
    if (state.cluster === null) return refuse('wrongState', 'there is no cluster yet');
    const now = voterPolicyOf(state);
    const voterPolicy = { voters: voters ?? now.voters, replaceDead: replaceDead ?? now.replaceDead };
    state.cluster = { ...state.cluster, voterPolicy };
    return DONE;
  },
});

export const setUpgradePolicy = defineLogCommand({
  kind: 'setUpgradePolicy',
  fields: { after: anyOf(isTime, oneOf('never')) },
  feature: 'upgradePolicy',
  scope: 'cluster:write',
  system: 'mayNot',
  audit: () => ({ action: 'setVoterPolicy', kind: 'cluster', objects: [] }),
  apply({ state }, { after }) {
    if (state.cluster === null) return refuse('wrongState', 'there is no cluster yet');
    state.cluster = { ...state.cluster, upgradePolicy: { after } };
    return DONE;
  },
});

/**
 * Raises the level of the cluster. The leader proposes this once every member has confirmed that it supports the level.
 */
export const raiseLevel = defineLogCommand({
  kind: 'raiseLevel',
  fields: { level: isPositive },
  scope: null,
  system: 'may',
  /** @throws Rejection `wrongVersion`: what follows in the log may be unknown to this program */
  apply(changes, { level }) {
    const { state } = changes;
    if (state.cluster === null) return refuse('wrongState', 'there is no cluster yet');
    expectKnownLevel(level);
    const before = levelOf(state);
    if (level <= before) return DONE;
    // An older node may have joined after the leader asked all members, so the versions are checked again.
    const old = [...state.nodes.values()].filter(({ version }) => levelOfVersion(version) < level);
    if (old.length > 0)
      return refuse('needsUpgrade', `these members do not support the level: ${old.map(({ id }) => id).join(', ')}`);
    state.cluster = { ...state.cluster, level, ...memoryAfterRaise(state) };
    // Groups that became idle at level 1 have no `idleSince`, and get it now. They are put in the order of their ids,
    // because the order of the table may differ between replicas, and that of the events must not.
    const idle = [...state.groups.values()].filter(
      (group) => group.state === 'open' && group.idleSince === undefined && countUnfinishedJobs(group) === 0,
    );
    for (const group of idle.toSorted((a, b) => (a.id < b.id ? -1 : 1))) changes.putGroup(group);
    if (!levelHas(before, 'keptJobLimits') && levelHas(level, 'keptJobLimits')) noteLimitsOfSchedules(changes);
    if (!levelHas(before, 'unusedImages') && levelHas(level, 'unusedImages') && !state.names.images.isEmpty) {
      state.cluster = { ...state.cluster, pullsRecordedSince: changes.now.at };
    }
    return DONE;
  },
});

/**
 * Returns the rule for memory that a cluster stores when its level is raised. Jobs of an existing cluster may use more
 * memory than they request, because that had no effect, so such a cluster continues to only reserve it. A new cluster
 * has the latest level before it has its first node.
 */
export function memoryAfterRaise(state: Pick<ClusterState, 'cluster' | 'nodes'>): Pick<ClusterRecord, 'memory'> {
  return !clusterHas(state, 'enforcedMemory') && state.nodes.size > 0 ? { memory: 'reserve' } : {};
}

/** The maximum length of a key in the state database. Keys contain at most a few names. */
const KEY_LENGTH_MAX = 4096;

/**
 * Makes every member compute a digest of its state as it is after this entry. The leader proposes this, and it changes
 * nothing.
 */
export const compareState = defineLogCommand({
  kind: 'compareState',
  fields: {
    /** The first key of the state database that is compared. An empty key compares from the beginning. */
    from: textUpTo(KEY_LENGTH_MAX),
  },
  feature: 'stateComparison',
  scope: null,
  system: 'may',
  apply(changes, { from }) {
    changes.compareFrom = from;
    return DONE;
  },
});

/**
 * Turns the state into that of another cluster, whose only member is `keep`. A recovery or a restore writes this
 * command offline.
 */
export const forkCluster = defineLogCommand({
  kind: 'forkCluster',
  fields: {
    clusterId: isId,
    keep: isNodeId,
    /** Whether the values of secrets are forgotten. By default they are kept, as is the cluster key. */
    secrets: optional(oneOf('forget')),
  },
  scope: null,
  system: 'may',
  audit: ({ clusterId }) => ({
    action: 'recoverCluster',
    kind: 'cluster',
    objects: [clusterId],
    principal: 'recovery',
  }),
  apply(changes, { clusterId, keep, secrets }) {
    const { state } = changes;
    if (state.cluster === null) return refuse('wrongState', 'there is no cluster yet');
    state.cluster = { ...state.cluster, clusterId };
    // The nodes are removed in the order of their ids, which is the same at every replica.
    for (const node of [...new Set([...state.nodes.keys(), ...state.runners.keys()])].toSorted()) {
      if (node !== keep) removeMember(changes, node, 'atOnce');
    }
    changes.readmitNode(keep);
    // The machines belong to the original cluster, which may still run, so they are forgotten but not stopped. If the
    // original is gone, they end by themselves.
    for (const pool of [...state.pools.keys()].toSorted()) abandonMachines(changes, pool);
    // A join token names the original cluster, so all of them are removed.
    for (const id of state.joinTokens.keys()) changes.put(state.joinTokens, id, null);
    // A restored node does not have the key of a rotation that was under way, so the rotation starts again.
    restartRotation(changes);
    if (secrets === 'forget') {
      forgetValues(changes);
      removeIssuer(changes);
    }
    return DONE;
  },
});

/** Removes the values of all secrets. Their names stay, so that users see which ones they have to set again. */
function forgetValues(changes: ChangeSet): void {
  const { secrets } = changes.state;
  for (const [key, secret] of secrets) changes.put(secrets, key, { ...secret, sealed: null });
}
