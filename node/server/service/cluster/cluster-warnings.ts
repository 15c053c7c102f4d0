import type { Configuration } from '../../../../raft/index.ts';
import { allows, type Grant, matchesAnyName, DEFAULT_ALLOWED_ISOLATIONS } from '../../../../src/access/grants.ts';
import type { WarningView } from '../../../../src/api/views/views.ts';
import { formatCount } from '../../../../src/api/wording/format.ts';
import { byKey } from '../../../../src/base/by-key.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { Timestamp } from '../../../../src/base/time.ts';
import { formatDuration } from '../../../../src/base/units.ts';
import { type Isolation, isolationLabel, OFFERED } from '../../../../src/jobs/isolation.ts';
import { isWorkerBelow } from '../../../../src/jobs/worker-level.ts';
import { declaredBy, poolsServing } from '../../../../src/matching/pool-fit.ts';
import { POOL_LABEL } from '../../../../src/matching/worker.ts';
import { LEVEL_LABEL } from '../../../../src/resources/constraint.ts';
import { type DesiredRole, SET_BACK_FROM_MS } from '../../../../src/state/member.ts';
import type { ClusterState } from '../../../../src/state/index.ts';
import { LATEST_LEVEL, levelOf } from '../../../../src/state/tables/cluster-level.ts';
import type { NodeWarning } from '../../../platform/node-warnings.ts';
import { quorumMargin } from '../../cluster/quorum-margin.ts';
import type { StateDifference } from '../../p2p/dispatch-messages.ts';
import { tablesText } from '../../recovery/wrong-state.ts';

/** The members as one node sees them now. */
export interface MemberPicture {
  readonly configuration: Configuration;
  isAlive(node: NodeId): boolean;
  desiredRoleOf(node: NodeId): DesiredRole | null;
  /** The difference between the members' states, as the leader reports it. */
  readonly stateDifference: StateDifference | null;
  /** Whether jobs that may be waiting for their children occupy all resources, so that no queued job fits. */
  isBlockedByParents(): boolean;
  /** Returns the runners that get no jobs because their machines could not start one, with the reason. */
  pausedRunners(): readonly { readonly id: NodeId; readonly reason: string }[];
}

interface IsolationOffer {
  readonly pool: string | undefined;
  /** The projects that the offer is limited to, or undefined if it is open to all. */
  readonly projects: readonly string[] | undefined;
}

/** Smaller differences between clocks are not reported. */
export const CLOCK_WRONG_FROM_MS = 5_000;

/**
 * The maximum number of paused runners with a warning of their own, because all workers of a pool may pause at once.
 */
const PAUSED_NAMED = 10;

/**
 * Returns how many more voters may fail before the cluster stops. It is also 0 when the cluster has already stopped.
 */
export function faultTolerance({ configuration, isAlive }: MemberPicture): number {
  return Math.max(0, quorumMargin(configuration, isAlive));
}

/**
 * Returns the warnings for operators, the most serious first. A cluster of one member gets no warning about its quorum,
 * because that size is intended.
 */
export function clusterWarnings(picture: MemberPicture): readonly WarningView[] {
  return [
    ...quorumWarnings(picture),
    ...stateWarnings(picture),
    ...voterWarnings(picture),
    ...roleWarnings(picture),
    ...runnerWarnings(picture),
    ...roomWarnings(picture),
  ];
}

function quorumWarnings({ configuration, isAlive }: MemberPicture): WarningView[] {
  const { voters, learners } = configuration;
  const margin = quorumMargin(configuration, isAlive);
  const living = voters.filter(isAlive).length;
  const count = `${living} of ${voters.length} voters ${living === 1 ? 'is' : 'are'} alive`;
  if (margin < 0) {
    const detail = `${count}, which is not a majority: no changes are accepted until ${-margin} more ${margin === -1 ? 'is' : 'are'} back`;
    return [{ code: 'quorumLost', detail, member: null }];
  }
  if (margin > 0 || voters.length + learners.length === 1) return [];
  const detail = `${count}: if one more fails, the cluster stops accepting changes; bring voters back or add nodes`;
  return [{ code: 'quorumAtRisk', detail, member: null }];
}

/** Warns of states that differ without a majority. If a majority had agreed, the other members would have stopped. */
function stateWarnings({ stateDifference }: MemberPicture): WarningView[] {
  if (stateDifference === null) return [];
  const { index, tables, groups } = stateDifference;
  const equal = groups.map((members) => members.join(' = ')).join('; ');
  const detail = `the states of the members differ in ${tablesText(tables)} at log index ${index}, and no majority agrees (${equal}): remove those whose state is wrong with \`quorate cluster remove ID\`, and let them join again`;
  return [{ code: 'stateDiffers', detail, member: null }];
}

function voterWarnings({ configuration, isAlive }: MemberPicture): WarningView[] {
  const { voters } = configuration;
  const dead = voters.filter((node) => !isAlive(node));
  const warnings: WarningView[] = dead.map((node) => ({
    code: 'voterUnreachable',
    detail: `the voter ${node} is unreachable: restart or remove it`,
    member: node,
  }));
  if (voters.length >= 4 && voters.length % 2 === 0) {
    const detail = `${voters.length} voters tolerate no more failures than ${voters.length - 1}: add one, or demote one`;
    warnings.push({ code: 'evenVoters', detail, member: null });
  }
  return warnings;
}

function roleWarnings({ configuration, desiredRoleOf }: MemberPicture): WarningView[] {
  const { voters, learners } = configuration;
  const leaving = [...voters, ...learners].filter((node) => desiredRoleOf(node) === 'leave');
  const demoted = voters.filter((node) => desiredRoleOf(node) === 'learner');
  const waits = 'waits until enough other voters are alive';
  return [
    ...leaving.map((node) => ({
      code: 'wishPending' as const,
      detail: `the removal of ${node} ${waits}`,
      member: node,
    })),
    ...demoted.map((node) => ({
      code: 'wishPending' as const,
      detail: `the demotion of ${node} ${waits}`,
      member: node,
    })),
  ];
}

function runnerWarnings({ pausedRunners }: MemberPicture): WarningView[] {
  const paused = pausedRunners();
  const named = paused.slice(0, PAUSED_NAMED).map(({ id, reason }): WarningView => ({
    code: 'runnerPaused',
    detail: `the runner ${id} gets no jobs until its machine can run them again: ${reason}`,
    member: id,
  }));
  if (paused.length === named.length) return named;
  const detail = `${paused.length} runners are paused in all: quorate runner list lists them`;
  return [...named, { code: 'runnerPaused', detail, member: null }];
}

function roomWarnings({ isBlockedByParents }: MemberPicture): WarningView[] {
  if (!isBlockedByParents()) return [];
  const detail =
    'jobs hold resources that their children need: if these jobs wait for their children, they are deadlocked; run quorate explain for a child, and cancel some or let them request less';
  return [{ code: 'heldByParents', detail, member: null }];
}

export function workerWarnings(state: ClusterState): NodeWarning[] {
  const outdated = [...state.runners.values()].filter((runner) => isWorkerBelow(LATEST_LEVEL, runner));
  if (outdated.length === 0) return [];
  const effect =
    levelOf(state) < LATEST_LEVEL ? 'the level does not rise by itself' : 'jobs with newer fields do not run there';
  const detail = `an earlier version runs on ${formatCount(outdated.length, 'worker')}, so ${effect}: upgrade those with the label ${LEVEL_LABEL}`;
  return [{ code: 'workersOutdated', detail }];
}

/**
 * Warns if the jobs of a team's token need an isolation that no runner or pool offers to them. It names no tokens or
 * projects, because the right to read the cluster's status does not include them.
 */
export function teamWarnings(state: ClusterState, now: Timestamp): NodeWarning[] {
  const tokens = [...state.tokens.values()].filter(
    ({ scopes, expiresAt }) => !allows(scopes, 'jobs:write') && (expiresAt ?? Infinity) > now,
  );
  return DEFAULT_ALLOWED_ISOLATIONS.flatMap((isolation) => {
    const offers = isolationOffers(state, isolation);
    const lacks = (grant: Grant): boolean => neededBy(grant) === isolation && !offers.some((one) => serves(one, grant));
    const count = tokens.filter(({ grants = [] }) => grants.some(lacks)).length;
    if (count === 0) return [];
    const where = offers.length === 0 ? '' : ' for their projects and pools';
    const detail = `the jobs of teams (${formatCount(count, 'token')}) need the isolation "${isolation}", and no runner or pool offers it${where}: set it up on a machine, see docs/operations/isolation-setup.md`;
    return [{ code: 'noMachineForTeams', detail }];
  });
}

/**
 * Returns the isolation that the jobs of a grant need. A job that chooses none gets a sandbox, unless it may be a plain
 * process.
 */
function neededBy({ scopes, isolation = DEFAULT_ALLOWED_ISOLATIONS }: Grant): Isolation | null {
  if (!scopes.includes('jobs:write') || isolation.includes('process')) return null;
  return DEFAULT_ALLOWED_ISOLATIONS.find((one) => isolation.includes(one)) ?? null;
}

/** Returns where an isolation is offered. Duplicates are removed, since thousands of workers may be alike. */
function isolationOffers({ runners, pools }: ClusterState, isolation: Isolation): readonly IsolationOffer[] {
  const machines = [
    ...[...runners.values()].filter(({ state }) => state !== 'lost'),
    ...poolsServing(pools.values(), undefined).map((pool) => ({ ...declaredBy(pool), worker: pool.settings })),
  ];
  const offers = machines
    .filter(({ labels }) => labels[isolationLabel(isolation)] === OFFERED)
    .map(({ labels, worker }) => ({ pool: labels[POOL_LABEL], projects: worker?.projects }));
  return [...new Map(offers.map((offer) => [JSON.stringify(offer), offer])).values()];
}

/** Whether an offer is open to a grant. Both may name projects by patterns, and one common project is enough. */
function serves({ pool, projects }: IsolationOffer, grant: Grant): boolean {
  if (grant.pools !== undefined && (pool === undefined || !grant.pools.includes(pool))) return false;
  if (projects === undefined) return true;
  return (
    grant.projects.some((one) => matchesAnyName(projects, one)) ||
    projects.some((one) => matchesAnyName(grant.projects, one))
  );
}

/**
 * Warns of clocks that differ from those of most members, and of a time in the log that is ahead of the clocks.
 * @param clocks what the clocks of the members show now
 * @param logged the time of the last log entry
 */
export function clockWarnings(clocks: ReadonlyMap<NodeId, Timestamp>, logged: Timestamp): readonly WarningView[] {
  const inOrder = [...clocks.values()].toSorted((a, b) => a - b);
  const usual = inOrder[(inOrder.length - 1) >> 1];
  if (usual === undefined) return [];
  const warnings: WarningView[] = [];
  for (const [member, shown] of [...clocks].toSorted(byKey)) {
    const difference = shown - usual;
    if (Math.abs(difference) < CLOCK_WRONG_FROM_MS) continue;
    const detail = `the clock of ${member} is ${describeClockOffset(difference)} those of other members: synchronise the clocks, for example with NTP`;
    warnings.push({ code: 'clockWrong', detail, member });
  }
  if (logged - usual > SET_BACK_FROM_MS) {
    const detail = `the time of the cluster is ${describeClockOffset(logged - usual)} the clocks of its members, because one was wrong: schedules and jobs with notBefore start early`;
    warnings.push({ code: 'clockWrong', detail, member: null });
  }
  return warnings;
}

function describeClockOffset(difference: number): string {
  const seconds = Math.round(Math.abs(difference) / 1000);
  return `${formatDuration(seconds * 1000)} ${difference > 0 ? 'ahead of' : 'behind'}`;
}
