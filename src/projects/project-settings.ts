import type { QueueLimits } from '../jobs/queue-settings.ts';
import { LIMITS } from '../base/limits.ts';

/** The most that the jobs of a project may use at the same time, over all queues; null: no limit. */
export interface ProjectLimits extends QueueLimits {
  /** Jobs that neither run nor are final, those included that wait for something else than a runner. */
  readonly queued: number | null;
  /** Of the inputs of unfinished jobs and of schedules, the outputs of kept jobs, and names such as caches and images. */
  readonly storageBytes: number | null;
  /** Of the logs of kept jobs. */
  readonly logBytes: number | null;
  /** Per second, at each node. */
  readonly requests: number | null;
}

/**
 * What is set for a project. It counts for the project and everything below it: the settings of `team-a` for `team-a/web`
 * too, which may have settings of its own besides.
 */
export interface ProjectSettings {
  /** Its share of the cluster relative to the other projects beside it. */
  readonly weight: number;
  readonly limits: ProjectLimits;
  /** Images are deleted when they were not used for this long. Absent: as in the project above, or never. */
  readonly imageTtlMs?: number;
}

/** A change of settings. Fields that are left out keep their value. */
export interface ProjectChange extends Partial<Pick<ProjectSettings, 'weight'>> {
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
  return { weight, limits: { ...settings.limits, ...change.limits }, ...(imageTtlMs !== null && { imageTtlMs }) };
}

/**
 * The project that contains this one: `team-a` for `team-a/web`. Null: none does. Of names with more levels than
 * settings can have, only so many count.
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

/** The outermost project that contains this one, or the project itself: `team-a` for `team-a/web/ui`. */
export function topLevelOf(project: string): string {
  const end = project.indexOf('/');
  return end === -1 ? project : project.slice(0, end);
}

/** Whether the settings of `other` count for the project. */
export function isInProject(project: string, other: string): boolean {
  return project === other || project.startsWith(`${other}/`);
}
