import {
  type ChecksOf,
  isCount,
  isName,
  isPositive,
  listOf,
  oneOf,
  optional,
  orNull,
  partialShape,
  positiveUpTo,
} from '../../base/checks.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { ISOLATIONS } from '../../jobs/isolation.ts';
import { changeQueue, type QueueChange, type QueueLimits, STRATEGIES } from '../../jobs/queue-settings.ts';
import {
  changeProject,
  DECLARED_SIZES,
  type ProjectChange,
  type ProjectLimits,
} from '../../projects/project-settings.ts';
import { refuseSimilarProjects } from '../access/projects.ts';
import { refuseStaleChange } from '../admission/stale-change.ts';
import { DONE } from '../tables/change-set.ts';
import { projectSettingsOf, queueSettingsOf } from '../tables/state.ts';
import { defineLogCommand } from './definition.ts';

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
  retryMemoryBytes: orNull(isCount),
  isolation: orNull(listOf(ISOLATIONS.length, oneOf(...ISOLATIONS))),
} satisfies ChecksOf<QueueChange>);

/** Changes how the jobs of a queue are scheduled; what is left out stays as it is. */
export const setQueue = defineLogCommand({
  kind: 'setQueue',
  fields: { name: isName, change: isQueueChange, ifIndex: optional(isCount) },
  featuresOfFields: ({ change, ifIndex }) => [
    'isolation' in change && 'queueIsolation',
    'memory' in change && 'enforcedMemory',
    'retryMemoryBytes' in change && 'memoryRetries',
    ifIndex !== undefined && 'conditionalChanges',
  ],
  scope: 'cluster:write',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'setQueue', kind: 'queue', objects: [name] }),
  apply(changes, { name, change, ifIndex }) {
    const { state, now } = changes;
    const stale = refuseStaleChange(`the queue ${name}`, state.queues.get(name)?.index, ifIndex);
    if (stale !== null) return stale;
    if (!state.queues.has(name) && state.queues.size >= LIMITS.queues) {
      return refuse(
        'tooManyRequests',
        `the cluster has reached its limit of ${LIMITS.queues} queues with settings (queues)`,
      );
    }
    changes.putQueue(name, { ...changeQueue(queueSettingsOf(state, name), change), index: now.index });
    return DONE;
  },
});

/** Gives a queue its default settings again; its jobs stay. */
export const resetQueue = defineLogCommand({
  kind: 'resetQueue',
  fields: { name: isName },
  scope: 'cluster:write',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'resetQueue', kind: 'queue', objects: [name] }),
  apply(changes, { name }) {
    if (changes.state.queues.has(name)) changes.putQueue(name, null);
    return DONE;
  },
});

const isProjectChange = partialShape({
  weight: positiveUpTo(LIMITS.projectWeightMax),
  limits: partialShape({
    queued: orNull(isCount),
    running: orNull(isCount),
    cpuMilli: orNull(isCount),
    memoryBytes: orNull(isCount),
    storageBytes: orNull(isCount),
    logBytes: orNull(isCount),
    requests: orNull(isPositive),
  } satisfies ChecksOf<ProjectLimits>),
  imageTtlMs: orNull(isPositive),
  declaredSizes: oneOf(...DECLARED_SIZES),
} satisfies ChecksOf<ProjectChange>);

/** Changes what a project may use; what is left out stays as it is. */
export const setProject = defineLogCommand({
  kind: 'setProject',
  fields: { name: isName, change: isProjectChange, ifIndex: optional(isCount) },
  feature: 'projectSettings',
  featuresOfFields: ({ change, ifIndex }) => [
    ifIndex !== undefined && 'conditionalChanges',
    'imageTtlMs' in change && 'unusedImages',
    'declaredSizes' in change && 'declaredSizes',
  ],
  scope: 'cluster:write',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'setProject', kind: 'project', objects: [name] }),
  apply(changes, { name, change, ifIndex }, caller) {
    const { state, now } = changes;
    const stale = refuseStaleChange(`the project ${name}`, state.projects.get(name)?.index, ifIndex);
    if (stale !== null) return stale;
    if (name.split('/').length > LIMITS.projectLevels) {
      const message = `a project with settings can have at most ${LIMITS.projectLevels} levels (projectLevels)`;
      return refuse('invalidRequest', message, 'name');
    }
    const similar = refuseSimilarProjects(state, caller, [name]);
    if (similar !== null) return similar;
    if (!state.projects.has(name) && state.projects.size >= LIMITS.projects) {
      return refuse(
        'tooManyRequests',
        `the cluster has reached its limit of ${LIMITS.projects} projects with settings (projects)`,
      );
    }
    changes.putProject(name, { ...changeProject(projectSettingsOf(state, name), change), index: now.index });
    return DONE;
  },
});

/** Deletes what is set for a project; its jobs stay. */
export const deleteProject = defineLogCommand({
  kind: 'deleteProject',
  fields: { name: isName },
  feature: 'projectSettings',
  scope: 'cluster:write',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'deleteProject', kind: 'project', objects: [name] }),
  apply(changes, { name }) {
    if (changes.state.projects.has(name)) changes.putProject(name, null);
    return DONE;
  },
});
