import type { UpgradePolicy } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';

/** Long enough to notice that a new version does harm, and to go back to the old one. */
const DEFAULT_POLICY: UpgradePolicy = { after: 24 * 60 * 60 * 1000 };

export function upgradePolicyOf(state: Pick<ClusterState, 'cluster'>): UpgradePolicy {
  return state.cluster?.upgradePolicy ?? DEFAULT_POLICY;
}
