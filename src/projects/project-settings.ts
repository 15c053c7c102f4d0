import type { QueueLimits } from '../jobs/queue-settings.ts';
import { LIMITS } from '../base/limits.ts';

/** The most that the jobs of a project may use at the same time, over all queues; null: no limit. */
export interface ProjectLimits extends QueueLimits {
  /**
   * The number of jobs that are neither running nor final, including those that wait for something other than a runner.
   */
  readonly queued: number | null;
  /**
   * The size of the inputs of unfinished jobs and of schedules, the outputs of kept jobs, and named content such as
   * caches and images.
   */
  readonly storageBytes: number | null;
  /** The size of the logs of kept jobs. */
  readonly logBytes: number | null;
  /** The number of requests per second at each node. */
  readonly requests: number | null;
}

/** Whether the sizes apply that pipelines and actions declare for other systems, such as Kubernetes. */
export const DECLARED_SIZES = ['use', 'ignore'] as const;

/**
 * The settings of a project. They apply to the project and everything below it: those of `team-a` also apply to
 * `team-a/web`, which may have settings of its own as well.
 */
export interface ProjectSettings {
  /** The project's share of the cluster relative to its sibling projects. */
  readonly weight: number;
  readonly limits: ProjectLimits;
  /** Images are deleted when they were not used for this long. Absent: as in the project above, or never. */
  readonly imageTtlMs?: number;
  /** Absent: as in the project above, or `ignore`. */
  readonly declaredSizes?: (typeof DECLARED_SIZES)[number];
}

/** A change of settings. Fields that are left out keep their value. */
export interface ProjectChange extends Partial<Pick<ProjectSettings, 'weight' | 'declaredSizes'>> {
  readonly limits?: Partial<ProjectLimits>;
  /** Null removes the setting. */
  readonly imageTtlMs?: number | null;
}

/** The settings of a project for which nothing was set. */
export const DEFAULT_PROJECT: ProjectSettings = {
  weight: 1,
  limits: {
    queued: null,
    running: null,
    cpuMilli: null,
    memoryBytes: null,
    storageBytes: null,
    logBytes: null,
    requests: null,
  },
};

export function changeProject(settings: ProjectSettings, change: ProjectChange): ProjectSettings {
  const { weight = settings.weight, imageTtlMs = settings.imageTtlMs ?? null } = change;
  const { declaredSizes = settings.declaredSizes } = change;
  return {
    weight,
    limits: { ...settings.limits, ...change.limits },
    ...(imageTtlMs !== null && { imageTtlMs }),
    ...(declaredSizes !== undefined && { declaredSizes }),
  };
}

/**
 * Returns the project that contains this one, such as `team-a` for `team-a/web`, or null for a top-level project.
 * Levels beyond `projectLevels` cannot have settings, and are skipped.
 */
export function projectAbove(name: string): string | null {
  let end = -1;
  for (let level = 0; level < LIMITS.projectLevels; level += 1) {
    end = name.indexOf('/', end + 1);
    if (end === -1) break;
  }
  if (end === -1) end = name.lastIndexOf('/');
  return end === -1 ? null : name.slice(0, end);
}

/** Returns the outermost project that contains this one, or the project itself: `team-a` for `team-a/web/ui`. */
export function topLevelOf(project: string): string {
  const end = project.indexOf('/');
  return end === -1 ? project : project.slice(0, end);
}

/** Whether the project is `other` or below it, so that the settings of `other` apply to it. */
export function isInProject(project: string, other: string): boolean {
  return project === other || project.startsWith(`${other}/`);
}
