import { refuse } from '../../base/refusal.ts';
import { isTime, oneOf, orNull } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import type { VoterPolicy } from '../tables/records.ts';
import { VOTER_COUNTS, voterPolicyOf } from '../cluster/voter-policy.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Null leaves a part as it is. */
export interface SetVoterPolicyCommand {
  readonly kind: 'setVoterPolicy';
  readonly voters: number | null;
  readonly replaceDead: VoterPolicy['replaceDead'] | null;
}

export const setVoterPolicy: CommandDefinition<SetVoterPolicyCommand> = {
  kind: 'setVoterPolicy',
  isValid: fieldsOf<SetVoterPolicyCommand>({
    voters: orNull(oneOf(...VOTER_COUNTS)),
    replaceDead: orNull((value) => isTime(value) || value === 'automatic' || value === 'never'),
  }),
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
};
