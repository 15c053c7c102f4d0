import type { Identity, JobAttempt } from '../../../../src/access/auth.ts';
import { jobOfPrincipal, jobPrincipalId } from '../../../../src/access/auth.ts';
import { Rejection, unreachable } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { GroupId, JobId } from '../../../../src/base/ids.ts';
import { isWithinReusableJob } from '../../../../src/jobs/reusable-job.ts';
import type { Replica } from '../../replica/replica.ts';
import type { JobStore } from '../jobs/job-store.ts';

/** The object of a request, if a job may own it. `new`: the request creates it. */
export type RequestObject =
  | { readonly kind: 'new' }
  | { readonly kind: 'job'; readonly id: JobId }
  | { readonly kind: 'group' | 'jobsOfGroup'; readonly id: GroupId };

/**
 * Decides what a job may see with its job token: itself, its children, and its groups. A job with access to its project
 * also sees all descendants of its children and groups.
 */
export class JobTokenAccess {
  readonly #replica: Pick<Replica, 'state'>;
  readonly #jobs: Pick<JobStore, 'find'>;

  constructor(dependencies: { readonly replica: Pick<Replica, 'state'>; readonly jobs: Pick<JobStore, 'find'> }) {
    this.#replica = dependencies.replica;
    this.#jobs = dependencies.jobs;
  }

  /**
   * Checks that a job's token may be used for the object. Other tokens always pass.
   * @throws Rejection `forbidden`
   */
  async check({ principal, access }: Identity, named: RequestObject | null): Promise<void> {
    const { job } = principal;
    if (job === undefined) return;
    if (named !== null && (await this.#isOwn(job, named))) return;
    if (named !== null && access?.state === 'granted' && (await this.#isBelow(job.id, named))) return;
    throw new Rejection('forbidden', 'the token of a job is valid only for its own children and groups');
  }

  /**
   * Returns the identity for a request. For an object that the job owns, it has the job's own scopes, so that access to
   * its project does not keep a job from what it owns in other projects.
   */
  async identityFor(identity: Identity, named: RequestObject | null): Promise<Identity> {
    const { principal, ownScopes } = identity;
    if (principal.job === undefined || ownScopes === undefined || named === null) return identity;
    return (await this.#isOwn(principal.job, named)) ? { ...identity, scopes: ownScopes } : identity;
  }

  async #isBelow(own: JobId, named: RequestObject): Promise<boolean> {
    if (named.kind === 'new') return true;
    let above = named.kind === 'job' ? named.id : this.#creatorOf(named.id);
    for (let depth = 0; above !== null && above !== own && depth <= LIMITS.childDepth; depth += 1) {
      const { parent = null, group = null } = (await this.#jobs.find(above))?.plan ?? {};
      const creator = this.#creatorOf(group);
      above = creator === own ? own : (parent ?? creator);
    }
    return above === own;
  }

  /** Returns the job that created the group, or null if no job did. */
  #creatorOf(group: GroupId | null): JobId | null {
    const createdBy = group === null ? '' : (this.#replica.state.groups.get(group)?.createdBy ?? '');
    return jobOfPrincipal(createdBy);
  }

  async #isOwn({ id: own }: JobAttempt, named: RequestObject): Promise<boolean> {
    const { jobs, groups } = this.#replica.state;
    const made = (id: GroupId) => groups.get(id)?.createdBy === jobPrincipalId(own);
    switch (named.kind) {
      case 'new':
        return true;
      case 'job':
        return named.id === own || (await this.#jobs.find(named.id))?.plan.parent === own;
      case 'group': {
        const job = jobs.get(own);
        // The group of a pipeline names its record, which leads to all files and variables of the commit.
        return made(named.id) || (job?.plan.group === named.id && !isWithinReusableJob(job));
      }
      // A job must not see what other jobs of its group run, and with which environment.
      case 'jobsOfGroup':
        return made(named.id);
      default:
        return unreachable(named);
    }
  }
}
