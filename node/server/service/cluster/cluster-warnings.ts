import type { Configuration } from '../../../../raft/types.ts';
import type { WarningView } from '../../../../src/api/views/views.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { DesiredRole } from '../../../../src/state/tables/records.ts';
import type { StateDifference } from '../../p2p/member-messages.ts';
import { tablesText } from '../../recovery/wrong-state.ts';
import { quorumMargin } from '../../cluster/quorum-margin.ts';

/** The members as one node sees them now. */
export interface MemberPicture {
  readonly configuration: Configuration;
  isAlive(node: NodeId): boolean;
  desiredRoleOf(node: NodeId): DesiredRole | null;
  /** As the leader reports it. */
  readonly stateDifference: StateDifference | null;
  /** Jobs that may be waiting for their children take all the room, so that no queued job fits. */
  isHeldByParents(): boolean;
  /** Runners that get no jobs because their machines could not start one, with the reason. */
  pausedRunners(): readonly { readonly id: NodeId; readonly reason: string }[];
}

/** All workers of a pool may have the same fault. */
const PAUSED_NAMED = 10;

/** How many more voters may fail before the cluster stops. 0 as well when it has already stopped. */
export function faultTolerance({ configuration, isAlive }: MemberPicture): number {
  return Math.max(0, quorumMargin(configuration, isAlive));
}

/** Warnings for operators, the most serious first. There are none for a cluster of one member, which is intended. */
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

/** If a majority agreed, the others would have stopped. */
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
  const detail = `${paused.length} runners are paused in all: quorate runners lists them`;
  return [...named, { code: 'runnerPaused', detail, member: null }];
}

function roomWarnings({ isHeldByParents }: MemberPicture): WarningView[] {
  if (!isHeldByParents()) return [];
  const detail =
    'jobs hold resources that their children need: if these jobs wait for their children, they are deadlocked; run quorate explain for a child, and cancel some or let them request less';
  return [{ code: 'heldByParents', detail, member: null }];
}
