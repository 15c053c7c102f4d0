import type { Configuration, MembershipChange } from '../../../raft/index.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { DesiredRole } from '../../../src/state/member.ts';
import { marginAfter } from '../cluster/quorum-margin.ts';

/** What the leader knows about the members when it plans a change. */
export interface VoterPicture {
  readonly leader: NodeId;
  readonly configuration: Configuration;
  /** The desired number of voters. */
  readonly wanted: number;
  /** How long a voter may be silent before it is replaced; null for no limit. */
  readonly replaceDeadAfterMs: number | null;
  desiredRoleOf(node: NodeId): DesiredRole | null;
  /**
   * Whether a member is alive. At the beginning of a leadership that is assumed, until an election timeout has passed
   * without a response.
   */
  isAlive(node: NodeId): boolean;
  /** Whether a member is alive and has responded to this leader. Only such members count for a majority. */
  isResponding(node: NodeId): boolean;
  /** Whether a member is alive and its log is close enough to the leader's for it to vote. */
  isCaughtUp(node: NodeId): boolean;
  silentMs(node: NodeId): number;
}

export interface PlannedChange {
  readonly why: 'leave' | 'demote' | 'surplus' | 'promote' | 'replaceDead';
  readonly nodes: readonly NodeId[];
  readonly change: MembershipChange;
}

/**
 * Returns the next membership change that the leader has to make, or null if there is none that is safe now. Changes
 * are made one at a time, and never leave fewer live voters than a majority. Roles that users requested come first,
 * then the desired number of voters, then the replacement of voters that have been dead for long.
 */
export function planVoters(picture: VoterPicture): PlannedChange | null {
  if (picture.configuration.outgoing.length > 0) return null;
  const plans = [...leaving(picture), ...demotions(picture), ...surplus(picture), ...promotions(picture)];
  return [...plans, ...replacements(picture)].find((plan) => isSafe(picture, plan.change)) ?? null;
}

function isSafe({ configuration, isResponding }: VoterPicture, change: MembershipChange): boolean {
  const margin = marginAfter(configuration, change, isResponding);
  return margin !== null && margin >= 0;
}

function leaving({ configuration, desiredRoleOf }: VoterPicture): PlannedChange[] {
  const { voters, learners } = configuration;
  const gone = [...learners, ...voters].filter((node) => desiredRoleOf(node) === 'leave');
  return gone.map((node) => ({ why: 'leave', nodes: [node], change: { kind: 'remove', node } }));
}

function demotions({ configuration, desiredRoleOf }: VoterPicture): PlannedChange[] {
  const demoted = configuration.voters.filter((node) => desiredRoleOf(node) === 'learner');
  return demoted.map((node) => ({ why: 'demote', nodes: [node], change: { kind: 'demote', node } }));
}

/**
 * Plans demotions while there are more voters than desired, because that number was lowered. Dead voters are demoted
 * first, and the leader never.
 */
function surplus({ configuration, wanted, leader, isResponding }: VoterPicture): PlannedChange[] {
  if (configuration.voters.length <= wanted) return [];
  const others = configuration.voters
    .filter((node) => node !== leader)
    .toSorted((a, b) => Number(isResponding(a)) - Number(isResponding(b)));
  return others.map((node) => ({ why: 'surplus', nodes: [node], change: { kind: 'demote', node } }));
}

/**
 * Plans promotions while there are too few voters. An even number of voters tolerates no more failures than the odd
 * number below it, and its quorum is larger. So three voters become five in one joint change, once two learners are
 * ready. One voter does become two, because acknowledged data is then on two disks. A learner that a user requested as
 * a voter is promoted alone.
 */
function promotions(picture: VoterPicture): PlannedChange[] {
  const { configuration, wanted, desiredRoleOf } = picture;
  const { voters, learners } = configuration;
  if (voters.length >= wanted) return [];
  const [first, second] = candidates(picture);
  if (first === undefined) return [];
  const isAlone = desiredRoleOf(first) === 'voter' || voters.length === 1 || voters.length % 2 === 0;
  if (isAlone) return [{ why: 'promote', nodes: [first], change: { kind: 'promote', node: first } }];
  if (second === undefined) return [];
  const pair = [first, second];
  const rest = learners.filter((node) => !pair.includes(node));
  return [{ why: 'promote', nodes: pair, change: { kind: 'replace', voters: [...voters, ...pair], learners: rest } }];
}

/**
 * Plans the replacement of dead voters. A dead voter becomes a learner: it keeps its data, catches up when it returns,
 * and can be promoted again.
 */
function replacements(picture: VoterPicture): PlannedChange[] {
  const { configuration, replaceDeadAfterMs, desiredRoleOf, isAlive, silentMs } = picture;
  const [replacement] = candidates(picture);
  if (replacement === undefined) return [];
  const dead = configuration.voters.filter((node) => !isAlive(node));
  const isDue = (node: NodeId): boolean =>
    desiredRoleOf(replacement) === 'voter' || (replaceDeadAfterMs !== null && silentMs(node) >= replaceDeadAfterMs);
  return dead.filter(isDue).map((node) => ({
    why: 'replaceDead',
    nodes: [node, replacement],
    change: {
      kind: 'replace',
      voters: [...configuration.voters.filter((voter) => voter !== node), replacement],
      learners: [...configuration.learners.filter((learner) => learner !== replacement), node],
    },
  }));
}

/** Returns the learners that are ready to vote. Those that a user requested as voters come first. */
function candidates({ configuration, desiredRoleOf, isCaughtUp }: VoterPicture): readonly NodeId[] {
  const ready = configuration.learners.filter((node) => {
    const desired = desiredRoleOf(node);
    return desired !== 'learner' && desired !== 'leave' && isCaughtUp(node);
  });
  return ready.toSorted((a, b) => Number(desiredRoleOf(b) === 'voter') - Number(desiredRoleOf(a) === 'voter'));
}
