import type { Identity } from '../../../../src/access/auth.ts';
import { allows } from '../../../../src/access/grants.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { projectAbove, type ProjectSettings } from '../../../../src/projects/project-settings.ts';
import type { ClusterState } from '../../../../src/state/index.ts';
import { RateLimiter } from '../../../platform/rate-limiter.ts';

/** The token bucket of each project refills with one unit per second, and a request costs 1 / rate units. */
const ONE_PER_SECOND = { everyMs: 1000, burst: 1, keys: LIMITS.projects } as const;

interface ProjectsAndJobs {
  readonly projects: ReadonlyMap<string, ProjectSettings>;
  readonly jobs: ClusterState['jobs'];
}

/**
 * Limits how many requests each project makes at this node per second. Requests with a token for the whole cluster do
 * not count. A burst may use one second's allowance at once.
 */
export class RequestRates {
  readonly #state: () => ProjectsAndJobs;
  readonly #limiter: RateLimiter;

  /** @param now a clock in milliseconds that never jumps */
  constructor(state: () => ProjectsAndJobs, now: () => number = () => performance.now()) {
    this.#state = state;
    this.#limiter = new RateLimiter(now, ONE_PER_SECOND);
  }

  /** @throws Rejection `tooManyRequests` */
  count(identity: Identity): void {
    for (const [project, rate] of this.#findRates(identity)) {
      if (this.#limiter.tryAcquire(project, 1 / rate) === 0) continue;
      const message = `the project ${project} may send ${rate} requests per second to a node`;
      throw new Rejection('tooManyRequests', message, { limit: { name: 'requests', value: rate } });
    }
  }

  #findRates({ principal, scopes, grants = [] }: Identity): ReadonlyMap<string, number> {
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
