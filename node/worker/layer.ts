import type { LiveJob } from '../../src/jobs/job.ts';
import type { RoutePaths } from './control/control.ts';

/** The part of a layer that runs wherever jobs are started: on members and on workers. */
export interface WorkerLayer {
  /**
   * The routes whose addresses a job with `access: "project"` finds in variables. With `{ QUORATE_X_URL: '/x/' }`, that
   * variable is the job's `QUORATE_URL` followed by `/x/`. The function must be pure and cheap, because it is called
   * for every attempt of such a job.
   */
  readonly routePaths?: (project: string) => RoutePaths;
}

/** Where the jobs of a machine reach the API, and the layers that add routes to it. */
export interface JobApi {
  readonly url: string;
  readonly layers: readonly WorkerLayer[];
}

/**
 * Returns the routes that the layers name for a job, or null if there are none. A job that sets a variable keeps its
 * value.
 */
export function routePathsOf(layers: readonly WorkerLayer[], { spec, plan }: LiveJob): RoutePaths | null {
  if (spec.access !== 'project') return null;
  const paths = layers
    .flatMap(({ routePaths }) => Object.entries(routePaths?.(plan.project) ?? {}))
    .filter(([name]) => spec.env?.[name] === undefined);
  return paths.length === 0 ? null : Object.fromEntries(paths);
}
