import { z } from 'zod';
import { dominantShare, NO_USE } from '../../queue/use.ts';
import {
  type ClusterState,
  imageExpiryOf,
  projectSettingsOf,
  storageOf,
  usesDeclaredSizes,
} from '../../state/index.ts';
import { count } from '../fields/fields.ts';
import { limitsView, share, toLimitsView } from './queue-view.ts';
import { resourcesView, toResourcesView } from './resources-view.ts';
import { monthlyUsageView } from './usage-view.ts';
import type { Wire } from '../fields/wire.ts';

const bytes = z.int().describe('A size in bytes.');

export const projectView = z
  .object({
    name: z.string(),
    weight: z.int(),
    limits: limitsView
      .extend({
        queued: z.int().nullable(),
        storage: bytes.nullable(),
        logs: bytes.nullable(),
        requests: z.int().nullable().describe('The maximum number of HTTP requests per second, at each node.'),
      })
      .describe('Limits for the jobs of the project in all queues together. A value of null means no limit.'),
    imageExpiry: z
      .object({
        ttlMs: z
          .int()
          .describe('The time in milliseconds after which images that were neither pushed nor pulled are deleted.'),
        project: z.string().describe('The project that has this setting: this one, or one above it.'),
      })
      .optional()
      .describe('When the images of the project expire. Absent if they do not.'),
    declaredSizes: z
      .exactOptional(z.literal('use'))
      .describe("Present if the `KUBERNETES_*` variables of pipelines and BuildBuddy's properties size its jobs."),
    usage: z
      .exactOptional(z.array(monthlyUsageView))
      .describe(
        'What the attempts that ended in this month, and in the one before, have requested and used. Only the answer to a request for one project has it, from cluster level 6.',
      ),
    queued: count.describe('The number of jobs that are waiting or queued.'),
    running: count.describe('The number of attempts that are assigned or running.'),
    used: resourcesView,
    stored: z.object({
      files: bytes.describe('The size of inputs, output files of retained jobs, caches and images, in bytes.'),
      inputs: bytes.optional().describe('The part of `files` that is the inputs of unfinished jobs and of schedules.'),
      logs: bytes,
    }),
    share,
    index: z.int().nullable().describe('The log index of the last change; null if the project has no settings.'),
  })
  .meta({ id: 'Project', description: 'The settings and the usage of a project and everything below it.' });
export type ProjectView = Wire<typeof projectView>;

export function toProjectView(state: ClusterState, name: string): ProjectView {
  const { weight, limits } = projectSettingsOf(state, name);
  const { queued, use } = state.projectUse.accounts.get(name) ?? { queued: 0, use: NO_USE };
  const imageExpiry = imageExpiryOf(state, name);
  return {
    name,
    weight,
    limits: {
      queued: limits.queued,
      ...toLimitsView(limits),
      storage: limits.storageBytes,
      logs: limits.logBytes,
      requests: limits.requests,
    },
    ...(imageExpiry !== null && { imageExpiry }),
    ...(usesDeclaredSizes(state, name) && { declaredSizes: 'use' }),
    queued,
    running: use.running,
    used: toResourcesView(use.taken),
    stored: storageOf(state, name),
    share: dominantShare(use, state.use.capacity),
    index: state.projects.get(name)?.index ?? null,
  };
}

/** Adds the bytes of a project's inputs to the sizes in its view. */
export function withInputs(view: ProjectView, inputs: number): ProjectView {
  return { ...view, stored: { ...view.stored, files: view.stored.files + inputs, inputs } };
}

/** Returns the sorted names of the projects that have settings or jobs that are not final. */
export function projectNames({ projects, projectUse }: ClusterState): readonly string[] {
  return [...new Set([...projects.keys(), ...projectUse.accounts.keys()])].toSorted();
}
