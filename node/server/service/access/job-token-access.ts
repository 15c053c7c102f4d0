import type { Identity, JobAttempt } from '../../../../src/access/auth.ts';
import { jobPrincipalId } from '../../../../src/access/auth.ts';
import { Rejection, unreachable } from '../../../../src/base/errors.ts';
import type { GroupId, JobId } from '../../../../src/base/ids.ts';
import type { Replica } from '../../replica/replica.ts';
import type { JobStore } from '../jobs/job-store.ts';

/** The object of a request, if a job may own it. `new`: the request creates it. */
export type Named =
  | { readonly kind: 'new' }
  | { readonly kind: 'job'; readonly id: JobId }
  | { readonly kind: 'group' | 'jobsOfGroup'; readonly id: GroupId };

/** What a job may see of the cluster with the token in its environment: itself, its children, and its groups. */
export class JobTokenAccess {
  readonly #replica: Pick<Replica, 'state'>;
  readonly #jobs: Pick<JobStore, 'find'>;

  constructor(dependencies: { readonly replica: Pick<Replica, 'state'>; readonly jobs: Pick<JobStore, 'find'> }) {
    this.#replica = dependencies.replica;
    this.#jobs = dependencies.jobs;
  }

  /** Only the tokens of jobs are limited. @throws Rejection `forbidden` */
  async check({ principal }: Identity, named: Named | null): Promise<void> {
    const { job } = principal;
    if (job === undefined) return;
    if (named === null || !(await this.#isOwn(job, named))) {
      throw new Rejection('forbidden', 'the token of a job is valid only for its own children and groups');
    }
  }

  async #isOwn({ id: own }: JobAttempt, named: Named): Promise<boolean> {
    const { jobs, groups } = this.#replica.state;
    const made = (id: GroupId) => groups.get(id)?.createdBy === jobPrincipalId(own);
    switch (named.kind) {
      case 'new':
        return true;
      case 'job':
        return named.id === own || (await this.#jobs.find(named.id))?.plan.parent === own;
      case 'group':
        return made(named.id) || jobs.get(own)?.plan.group === named.id;
      // A job must not see what other jobs of its group run, and with which environment.
      case 'jobsOfGroup':
        return made(named.id);
      default:
        return unreachable(named);
    }
  }
}
