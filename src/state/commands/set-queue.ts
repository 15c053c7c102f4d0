import { ISOLATIONS } from '../../jobs/isolation.ts';
import { changeQueue, type QueueChange, type QueueLimits, STRATEGIES } from '../../jobs/queue-settings.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { type ChecksOf, isCount, isName, listOf, oneOf, orNull, partialShape, positiveUpTo } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { settingsOf } from '../tables/state.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Changes how the jobs of a queue are scheduled; what is left out stays as it is. */
export interface SetQueueCommand {
  readonly kind: 'setQueue';
  readonly name: string;
  readonly change: QueueChange;
}

const isQueueLimits = partialShape({
  running: orNull(isCount),
  cpuMilli: orNull(isCount),
  memoryBytes: orNull(isCount),
} satisfies ChecksOf<QueueLimits>);
const isQueueChange = partialShape({
  weight: positiveUpTo(LIMITS.queueWeightMax),
  state: oneOf('open', 'paused'),
  strategy: oneOf(...STRATEGIES),
  preemption: oneOf('off', 'requeue'),
  limits: isQueueLimits,
  projectLimits: isQueueLimits,
  memory: oneOf('enforce', 'reserve'),
  isolation: orNull(listOf(ISOLATIONS.length, oneOf(...ISOLATIONS))),
} satisfies ChecksOf<QueueChange>);

export const setQueue: CommandDefinition<SetQueueCommand> = {
  kind: 'setQueue',
  featuresOfFields: ({ change }) => ['isolation' in change && 'queueIsolation', 'memory' in change && 'enforcedMemory'],
  isValid: fieldsOf<SetQueueCommand>({ name: isName, change: isQueueChange }),
  scope: 'cluster:write',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'setQueue', kind: 'queue', objects: [name] }),
  apply(changes, { name, change }) {
    const { state, now } = changes;
    if (!state.queues.has(name) && state.queues.size >= LIMITS.queues) {
      return refuse(
        'tooManyRequests',
        `the cluster has reached its limit of ${LIMITS.queues} queues with settings (queues)`,
      );
    }
    changes.putQueue(name, { ...changeQueue(settingsOf(state, name), change), index: now.index });
    return DONE;
  },
};
