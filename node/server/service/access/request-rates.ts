import { allows, type Identity } from '../../../../src/access/auth.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { projectAbove, type ProjectSettings } from '../../../../src/projects/project-settings.ts';
import type { ClusterState } from '../../../../src/state/tables/state.ts';

const SECOND_MS = 1000;
/** Sums of fractions are not exact. */
const ROUNDING_MS = 0.001;

interface ProjectsAndJobs {
  readonly projects: ReadonlyMap<string, ProjectSettings>;
  readonly jobs: ClusterState['jobs'];
}

/**
 * Limits how many requests each project makes at this node per second. Requests with a token for the whole cluster do
 * not count. After a pause, those of one second may come at once (the generic cell rate algorithm).
 */
export class RequestRates {
  readonly #state: () => ProjectsAndJobs;
  readonly #now: () => number;
  /** By project, when its next request would come if it used its rate evenly. */
  readonly #nextAt = new Map<string, number>();

  /** @param now a clock in milliseconds that never jumps */
  constructor(state: () => ProjectsAndJobs, now: () => number = () => performance.now()) {
    this.#state = state;
    this.#now = now;
  }

  /** @throws Rejection `tooManyRequests` */
  count(identity: Identity): void {
    const limited = this.#limitsOf(identity);
    if (limited.size === 0) return;
    const now = this.#now();
    for (const [project, rate] of limited) {
      const next = Math.max(this.#nextAt.get(project) ?? 0, now) + SECOND_MS / rate;
      if (next - now > SECOND_MS + ROUNDING_MS) {
        throw new Rejection(
          'tooManyRequests',
          `the project ${project} may send ${rate} requests per second to a node`,
          {
            limit: { name: 'requests', value: rate },
          },
        );
      }
      this.#nextAt.set(project, next);
    }
  }

  #limitsOf({ principal, scopes, grants = [] }: Identity): ReadonlyMap<string, number> {
    const { projects, jobs } = this.#state();
    const found = new Map<string, number>();
    if (projects.size === 0 || allows(scopes, 'admin')) return found;
    const own = principal.job === undefined ? [] : [jobs.get(principal.job.id)?.plan.project ?? null];
    const named = grants.flatMap((grant) => grant.projects.map((pattern) => pattern.replace(/\/\*$/, '')));
    for (const project of [...own, ...named]) {
      for (let name = project; name !== null; name = projectAbove(name)) {
        const rate = projects.get(name)?.limits.requests ?? null;
        if (rate !== null) found.set(name, rate);
      }
    }
    return found;
  }
}
