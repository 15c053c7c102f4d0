import { levelHas } from '../../base/features.ts';
import { unfinishedOf } from '../../jobs/group.ts';
import { refuse } from '../../base/refusal.ts';
import { noteLimitsOfSchedules } from '../jobs/schedules.ts';
import { isPositive } from '../checks/checks.ts';
import { expectKnownLevel, levelOf, levelOfVersion } from '../tables/cluster-level.ts';
import { memoryAfterRaise } from '../placement/memory-rule.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the leader, once every member has confirmed that it supports the level. */
export interface RaiseLevelCommand {
  readonly kind: 'raiseLevel';
  readonly level: number;
}

export const raiseLevel: CommandDefinition<RaiseLevelCommand> = {
  kind: 'raiseLevel',
  isValid: fieldsOf<RaiseLevelCommand>({ level: isPositive }),
  scope: null,
  system: 'may',
  /** @throws Rejection `wrongVersion`: what follows in the log may be unknown to this program */
  apply(changes, { level }) {
    const { state } = changes;
    if (state.cluster === null) return refuse('wrongState', 'there is no cluster yet');
    expectKnownLevel(level);
    const before = levelOf(state);
    if (level <= before) return DONE;
    // An older node may have joined after the leader asked all members.
    const old = [...state.nodes.values()].filter(({ version }) => levelOfVersion(version) < level);
    if (old.length > 0)
      return refuse('needsUpgrade', `these members do not support the level: ${old.map(({ id }) => id).join(', ')}`);
    state.cluster = { ...state.cluster, level, ...memoryAfterRaise(state) };
    // Groups that became idle at level 1 do not say since when. From now on they do. They are put in the order of their
    // ids, because the order of the table may differ between replicas, and that of the events must not.
    const idle = [...state.groups.values()].filter(
      (group) => group.state === 'open' && group.idleSince === undefined && unfinishedOf(group) === 0,
    );
    for (const group of idle.toSorted((a, b) => (a.id < b.id ? -1 : 1))) changes.putGroup(group);
    if (!levelHas(before, 'keptJobLimits') && levelHas(level, 'keptJobLimits')) noteLimitsOfSchedules(changes);
    return DONE;
  },
};
