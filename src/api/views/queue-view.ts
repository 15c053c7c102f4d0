import { z } from 'zod';
import { ISOLATIONS } from '../../jobs/isolation.ts';
import { type QueueLimits, STRATEGIES } from '../../jobs/queue-settings.ts';
import { dominantShare } from '../../queue/use.ts';
import { type ClusterState, memoryRuleOf, queueSettingsOf } from '../../state/index.ts';
import { count } from '../fields/fields.ts';
import { resourcesView, toResourcesView } from './resources-view.ts';
import type { Wire } from '../fields/wire.ts';

export const limitsView = z
  .object({
    running: z.int().nullable(),
    cpu: z.number().nullable(),
    memory: z.number().nullable().describe('The maximum total memory, in bytes.'),
  })
  .describe('Limits for running jobs. A value of null means no limit.');
export type QueueLimitsView = Wire<typeof limitsView>;

export const share = z
  .number()
  .describe('The dominant share: the largest fraction that these jobs use of any resource of the cluster.');

const projectInQueue = z.object({ project: z.string(), queued: count, running: count, used: resourcesView, share });

export const queueView = z
  .object({
    name: z.string(),
    weight: z.int(),
    paused: z.boolean(),
    strategy: z.enum(STRATEGIES),
    preemption: z
      .enum(['off', 'requeue'])
      .describe('Whether jobs of the queue may be stopped, and queued again, for jobs of higher priority.'),
    limits: limitsView,
    projectLimits: limitsView,
    memory: z
      .enum(['enforce', 'reserve'])
      .describe('Whether the memory that a job requests is also its limit, or is only kept free for it.'),
    retryMemory: z
      .exactOptional(z.int())
      .describe(
        'The most memory, in bytes, with which jobs that have run out of it are retried. Absent if they are not.',
      ),
    isolation: z
      .array(z.enum(ISOLATIONS))
      .nullable()
      .describe(
        'The isolation modes that jobs of the queue may use. With null, all are allowed, and the machine chooses the default.',
      ),
    queued: count.describe('The number of jobs that wait for a runner.'),
    running: count.describe('The number of attempts that are assigned or running.'),
    used: resourcesView,
    share,
    projects: z.array(projectInQueue).describe('The projects with queued or running jobs.'),
    index: z.int().nullable().describe('The log index of the last change; null if the queue has the default settings.'),
  })
  .meta({ id: 'Queue' });
export type QueueView = Wire<typeof queueView>;

export function toQueueView(state: ClusterState, name: string): QueueView {
  const settings = queueSettingsOf(state, name);
  const { weight, state: mode, strategy, preemption, limits, projectLimits, retryMemoryBytes, isolation } = settings;
  const use = state.use.useOf(name);
  const { running, taken } = use;
  return {
    name,
    weight,
    paused: mode === 'paused',
    strategy,
    preemption,
    limits: toLimitsView(limits),
    projectLimits: toLimitsView(projectLimits),
    memory: memoryRuleOf(state, name),
    ...(retryMemoryBytes !== undefined && { retryMemory: retryMemoryBytes }),
    isolation: isolation === undefined ? null : [...isolation],
    queued: state.queue.queues.get(name)?.size ?? 0,
    running,
    used: toResourcesView(taken),
    share: dominantShare(use, state.use.capacity),
    projects: projectsOf(state, name),
    index: state.queues.get(name)?.index ?? null,
  };
}

/** Returns the sorted names of the queues that have settings, a queued job or a running one. */
export function queueNames(state: ClusterState): readonly string[] {
  return [...new Set([...state.queues.keys(), ...state.use.queues.keys()])].toSorted();
}

function projectsOf({ use, queue }: ClusterState, name: string): Wire<typeof projectInQueue>[] {
  const projects = [...(use.queues.get(name)?.projects ?? [])].toSorted(([a], [b]) => (a < b ? -1 : 1));
  return projects.map(([project, { use: own }]) => ({
    project,
    queued: queue.sizeOfLane(name, project),
    running: own.running,
    used: toResourcesView(own.taken),
    share: dominantShare(own, use.capacity),
  }));
}

export function toLimitsView({ running, cpuMilli, memoryBytes }: QueueLimits): QueueLimitsView {
  return { running, cpu: cpuMilli === null ? null : cpuMilli / 1000, memory: memoryBytes };
}
