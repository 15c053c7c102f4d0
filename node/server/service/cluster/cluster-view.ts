import { toBackupsView } from '../../../../src/api/views/backup-view.ts';
import { toBucketView } from '../../../../src/api/views/bucket-view.ts';
import type { AdviceView, ClusterView, MemberView, NodeWarningView } from '../../../../src/api/views/views.ts';
import { valuesByKey } from '../../../../src/base/by-key.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { Timestamp } from '../../../../src/base/time.ts';
import { formatDuration } from '../../../../src/base/units.ts';
import { isAllBlockedByParents } from '../../../../src/scheduling/index.ts';
import { upgradePolicyOf, voterPolicyOf } from '../../../../src/state/cluster/policies.ts';
import { clusterHas, LATEST_LEVEL, levelOf, levelOfVersion } from '../../../../src/state/tables/cluster-level.ts';
import type { ClusterState } from '../../../../src/state/index.ts';
import type { NodeWarning } from '../../../platform/node-warnings.ts';
import type { MemberPosition, MemberReport } from '../../p2p/dispatch-messages.ts';
import type { Replica } from '../../replica/replica.ts';
import {
  clockWarnings,
  clusterWarnings,
  faultTolerance,
  type MemberPicture,
  teamWarnings,
  workerWarnings,
} from './cluster-warnings.ts';

export interface ClusterSources {
  readonly self: NodeId;
  readonly replica: Pick<Replica, 'consensus' | 'state' | 'applier'>;
  readonly connected: readonly NodeId[];
  /** The leader's report, or null if the leader was not asked or did not answer. */
  readonly report: MemberReport | null;
  /** What the other members reported about themselves. */
  readonly positions: ReadonlyMap<NodeId, MemberPosition>;
  /** Whether the jobs of this node run as root because its operator configured no user. */
  readonly rootJobs: boolean;
  /** The warnings of this node. */
  readonly warnings: readonly NodeWarning[];
  /** The current time, in milliseconds since the epoch. */
  readonly now: number;
  /** The time of the monotonic clock at the same moment, in milliseconds. */
  readonly monotonic: number;
}

/** Combines what this node, the leader and the members themselves know of the cluster. */
export function describeCluster(sources: ClusterSources): ClusterView {
  const { self, replica } = sources;
  const { consensus, state } = replica;
  const picture = memberPicture(sources);
  const { voters, learners, learnersNext } = consensus.configuration;
  const policy = voterPolicyOf(state);
  const bucket = toBucketView(state);
  return {
    clusterId: state.cluster?.clusterId ?? '',
    node: self,
    leader: consensus.leader,
    term: consensus.term,
    commitIndex: consensus.commitIndex,
    appliedIndex: replica.applier.applied,
    members: [
      ...voters.map((id) => memberView(sources, id, 'voter')),
      ...[...learners, ...learnersNext].map((id) => memberView(sources, id, 'learner')),
    ],
    level: levelOf(state),
    upgrade: describeUpgrade(sources),
    faultTolerance: faultTolerance(picture),
    warnings: [...clusterWarnings(picture), ...clockWarnings(memberClocks(sources), state.cluster?.clock ?? 0)],
    advice: rootJobsAdvice(sources),
    nodeWarnings: collectNodeWarnings(sources),
    ...(bucket !== null && { bucket }),
    ...(clusterHas(state, 'backups') && { backups: toBackupsView(state) }),
    settings: {
      voters: policy.voters,
      replaceDeadAfter: durationText(policy.replaceDead),
      upgradeAfter: durationText(upgradePolicyOf(state).after),
      ...(state.cluster?.issuerUrl !== undefined && { issuerUrl: state.cluster.issuerUrl }),
    },
  };
}

/**
 * Returns the view of a node that has removed itself, which lists only the other members. The node no longer hears from
 * them, so it must not report them as dead.
 */
export function withoutSelf(view: ClusterView): ClusterView {
  const others = view.members.filter(({ id }) => id !== view.node);
  const voters = others.filter(({ role }) => role === 'voter').length;
  return {
    ...view,
    leader: null,
    members: others.map((member) => ({ ...member, health: 'unknown' })),
    faultTolerance: Math.max(0, Math.ceil(voters / 2) - 1),
    warnings: [],
    advice: [],
    nodeWarnings: [],
  };
}

/** Returns what the clocks of the members show now, as far as they reported it. */
function memberClocks({ self, positions, now, monotonic }: ClusterSources): ReadonlyMap<NodeId, Timestamp> {
  const others = [...positions].flatMap(([id, { clock }]) =>
    clock === null ? [] : [[id, clock + monotonic] as const],
  );
  return new Map([[self, now], ...others]);
}

/** Returns the warnings of all nodes, sorted by member so that the order does not depend on who responded first. */
function collectNodeWarnings({ self, warnings, positions, replica, now }: ClusterSources): NodeWarningView[] {
  // The warnings about teams and workers concern the whole cluster, but released clients accept new codes only in this
  // list.
  const own = [...teamWarnings(replica.state, now), ...workerWarnings(replica.state), ...warnings];
  return [[self, { warnings: own }] as const, ...positions]
    .toSorted(([one], [other]) => (one < other ? -1 : 1))
    .flatMap(([member, reported]) => reported.warnings.map((warning) => ({ ...warning, member })));
}

/**
 * Returns advice if jobs run as root. A cluster of one member, such as that of a developer, gets none, because its log
 * already has a warning.
 */
function rootJobsAdvice({ self, rootJobs, positions }: ClusterSources): AdviceView[] {
  const others = [...positions].flatMap(([id, position]) => (position.rootJobs ? [id] : []));
  const members = [...(rootJobs ? [self] : []), ...others].toSorted();
  const [first] = members;
  if (first === undefined || positions.size === 0) return [];
  const detail = `jobs run as root on ${members.join(', ')} and can read all data there, also the admin token: start ${members.length === 1 ? 'it' : 'them'} with --job-user USER, or with --job-user root if that is intended`;
  return [{ code: 'rootJobs', detail, member: members.length === 1 ? first : null }];
}

function describeUpgrade({ replica: { consensus, state }, report, now }: ClusterSources): ClusterView['upgrade'] {
  if (levelOf(state) >= LATEST_LEVEL) return null;
  const { voters, learners, learnersNext } = consensus.configuration;
  const supports = (id: NodeId): boolean => levelOfVersion(state.nodes.get(id)?.version ?? '') >= LATEST_LEVEL;
  const inMs = report?.upgradeInMs ?? null;
  return {
    level: LATEST_LEVEL,
    tooOld: [...voters, ...learners, ...learnersNext].filter((id) => !supports(id)),
    at: inMs === null ? null : new Date(now + inMs).toISOString(),
  };
}

/**
 * Returns the members as this node sees them: by the leader's report if there is one, or else by its own connections.
 */
export function memberPicture({
  self,
  replica,
  connected,
  report,
}: Pick<ClusterSources, 'self' | 'replica' | 'connected' | 'report'>): MemberPicture {
  const { consensus, state } = replica;
  const heard = report?.members.filter(({ isAlive }) => isAlive).map(({ id }) => id) ?? [...connected, self];
  const living = new Set<NodeId>(heard);
  if (report !== null && consensus.leader !== null) living.add(consensus.leader);
  return {
    configuration: consensus.configuration,
    isAlive: (node) => living.has(node),
    desiredRoleOf: (node) => desiredRoleOf(state, node),
    stateDifference: report?.stateDifference ?? null,
    isBlockedByParents: () => isAllBlockedByParents(state),
    pausedRunners: () =>
      valuesByKey(state.runners).flatMap(({ id, state: mode, paused }) =>
        paused === undefined || mode === 'lost' ? [] : [{ id, reason: paused.reason }],
      ),
  };
}

function memberView(sources: ClusterSources, id: NodeId, role: MemberView['role']): MemberView {
  const { self, replica, report, positions, now } = sources;
  const { consensus, state, applier } = replica;
  const node = state.nodes.get(id);
  const isHere = id === self;
  const reported = report?.members.find((member) => member.id === id);
  const position = isHere ? { commitIndex: consensus.commitIndex, appliedIndex: applier.applied } : positions.get(id);
  const isAlive = memberPicture(sources).isAlive(id);
  const heardMsAgo = isHere || positions.has(id) ? 0 : (reported?.heardMsAgo ?? null);
  return {
    id,
    role,
    addresses: node?.addresses ?? [],
    http: node?.http ?? null,
    health: isAlive || isHere || positions.has(id) ? 'alive' : 'unreachable',
    version: node?.version ?? 'unknown',
    wish: desiredRoleOf(state, id),
    commitIndex: position?.commitIndex ?? null,
    appliedIndex: position?.appliedIndex ?? null,
    lag: replicationLag(sources, id),
    lastSeen: heardMsAgo === null ? null : new Date(now - heardMsAgo).toISOString(),
  };
}

/** Returns how many entries of the leader's log the member lacks, or null if the leader has not reported that. */
function replicationLag({ replica, report }: ClusterSources, id: NodeId): number | null {
  if (report === null) return null;
  if (id === replica.consensus.leader) return 0;
  const member = report.members.find((reported) => reported.id === id);
  return member === undefined ? null : Math.max(0, report.lastIndex - member.matchIndex);
}

function desiredRoleOf(state: ClusterState, node: NodeId): MemberView['wish'] {
  return state.nodes.get(node)?.desiredRole ?? null;
}

function durationText(after: number | 'automatic' | 'never'): string {
  return typeof after === 'number' ? formatDuration(after) : after;
}
