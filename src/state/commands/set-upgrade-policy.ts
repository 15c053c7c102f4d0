import { refuse } from '../../base/refusal.ts';
import { isTime } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import type { UpgradePolicy } from '../tables/records.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

export interface SetUpgradePolicyCommand {
  readonly kind: 'setUpgradePolicy';
  readonly after: UpgradePolicy['after'];
}

export const setUpgradePolicy: CommandDefinition<SetUpgradePolicyCommand> = {
  kind: 'setUpgradePolicy',
  feature: 'upgradePolicy',
  isValid: fieldsOf<SetUpgradePolicyCommand>({ after: (value) => isTime(value) || value === 'never' }),
  scope: 'cluster:write',
  system: 'mayNot',
  audit: () => ({ action: 'setVoterPolicy', kind: 'cluster', objects: [] }),
  apply({ state }, { after }) {
    if (state.cluster === null) return refuse('wrongState', 'there is no cluster yet');
    state.cluster = { ...state.cluster, upgradePolicy: { after } };
    return DONE;
  },
};
