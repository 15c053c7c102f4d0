import { Shares, type Surplus } from '../../../src/base/shares.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import type { ClusterState } from '../../../src/state/tables/state.ts';
import type { Applier } from '../replica/applier.ts';
import type { KeptJob } from '../storage/ports.ts';

/** Jobs that are read together. */
const STEP = 256;

interface Source {
  readonly state: Pick<ClusterState, 'holdings'>;
  readonly applier: Pick<Applier, 'read'>;
}

/**
 * One pass over the final jobs that finds those above the limit: of the projects that have most, the jobs whose retention
 * ends first.
 */
export class SurplusJobs {
  readonly #applier: Source['applier'];
  readonly #surplus: Surplus;
  #after: KeptJob | null = null;

  /** Jobs that end during the count make it a little inexact. @param kept the number of final jobs */
  static async count({ state, applier }: Source, kept: number, limit: number): Promise<SurplusJobs> {
    const shares = new Shares();
    for (const [project, jobs] of await applier.read((store) => store.countByProject())) {
      shares.add(project, Math.max(0, jobs - state.holdings.liveJobs.of(project)));
    }
    shares.add(DEFAULT_NAME, Math.max(0, kept - shares.total));
    return new SurplusJobs(applier, shares.surplus(limit));
  }

  private constructor(applier: Source['applier'], surplus: Surplus) {
    this.#applier = applier;
    this.#surplus = surplus;
  }

  /** @returns fewer than `most` once the pass is over */
  async next(most: number): Promise<readonly KeptJob[]> {
    const found: KeptJob[] = [];
    while (found.length < most && !this.#surplus.isRemoved) {
      const jobs = await this.#applier.read((store) => store.firstToExpire(STEP, this.#after));
      if (jobs.length === 0) break;
      const records = await this.#applier.read((store) => Promise.all(jobs.map(({ id }) => store.get('job', id))));
      for (const [at, job] of jobs.entries()) {
        if (found.length === most) break;
        this.#after = job;
        const project = records[at]?.plan.project;
        if (project !== undefined && this.#surplus.take(project)) found.push(job);
      }
    }
    return found;
  }
}
