import type { UpgradePolicy, VoterPolicy } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';

/**
 * The allowed numbers of voters. They are odd, because an even number tolerates no more failures than the next lower
 * one, and needs a larger majority.
 */
export const VOTER_COUNTS = [1, 3, 5, 7] as const;

const DEFAULT_VOTER_POLICY: VoterPolicy = { voters: 3, replaceDead: 'automatic' };
/**
 * The silence after which a voter is replaced by default. This applies only with more than three voters: three are
 * often all the nodes that exist, and they come back after a restart.
 */
const AUTOMATIC_REPLACE_MS = 10 * 60 * 1000;
const AUTOMATIC_ABOVE_VOTERS = 3;

export function voterPolicyOf(state: ClusterState): VoterPolicy {
  return state.cluster?.voterPolicy ?? DEFAULT_VOTER_POLICY;
}

/**
 * Returns how long a voter may be silent before a learner replaces it, or null if there is no limit.
 * @param voters the current number of voters
 */
export function replaceDeadAfterMs({ replaceDead }: VoterPolicy, voters: number): number | null {
  if (replaceDead === 'never') return null;
  if (replaceDead !== 'automatic') return replaceDead;
  return voters > AUTOMATIC_ABOVE_VOTERS ? AUTOMATIC_REPLACE_MS : null;
}

/** The default delay is long enough to notice that a new version does harm, and to go back to the old one. */
const DEFAULT_UPGRADE_POLICY: UpgradePolicy = { after: 24 * 60 * 60 * 1000 };

export function upgradePolicyOf(state: Pick<ClusterState, 'cluster'>): UpgradePolicy {
  return state.cluster?.upgradePolicy ?? DEFAULT_UPGRADE_POLICY;
}
