import { allowsIn } from '../../../../src/access/grants.ts';
import type { Identity } from '../../../../src/access/auth.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import type { Refusal } from '../../../../src/base/refusal.ts';
import { type FinalState, isFinal } from '../../../../src/jobs/job.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import type { Replica } from '../../replica/replica.ts';
import type { JobStore } from './job-store.ts';

export type KnownEnds = ReadonlyMap<JobId, KnownEnd>;
type KnownEnd = { readonly job: JobId; readonly state: FinalState };
type Dependent = { readonly id: JobId; readonly spec: Pick<JobSpec, 'dependsOn'> };
type Verdict = { readonly ok: true } | Refusal;
type Propose<Job, Result> = (jobs: readonly Job[], ends: KnownEnds) => Promise<readonly Result[]>;

/**
 * Lets new jobs depend on jobs that have ended. Those are only in the database, which `apply` cannot read, so the
 * submission must say how they ended.
 */
export class EndedDependencies {
  readonly #replica: Replica;
  readonly #jobs: JobStore;
  /**
   * The jobs whose submissions are not applied yet. `apply` sees earlier submissions first, so these need no lookup.
   */
  readonly #inFlight = new Set<JobId>();

  constructor({ replica, jobs }: { readonly replica: Replica; readonly jobs: JobStore }) {
    this.#replica = replica;
    this.#jobs = jobs;
  }

  /** Calls `propose` with the jobs and the ends that they depend on, and returns a result for each job. */
  async proposeWithEnds<Job extends Dependent, Result extends Verdict>(
    identity: Identity,
    jobs: readonly Job[],
    propose: Propose<Job, Result>,
  ): Promise<readonly Result[]> {
    for (const { id } of jobs) this.#inFlight.add(id);
    try {
      const stored = listDependencies(jobs).filter(
        (id) => !this.#inFlight.has(id) && !this.#replica.state.jobs.has(id),
      );
      const results = await propose(jobs, await this.#readEnds(stored, identity));
      return results.some(isUnknownDependency) ? await this.#proposeAgain(identity, jobs, results, propose) : results;
    } finally {
      for (const { id } of jobs) this.#inFlight.delete(id);
    }
  }

  /**
   * Repeats the jobs that were refused because a dependency ended just before. The next dependency may end in the same
   * moment, so this continues as long as further ends are found. A refused job had no effect, so it keeps its id.
   */
  async #proposeAgain<Job extends Dependent, Result extends Verdict>(
    identity: Identity,
    jobs: readonly Job[],
    first: readonly Result[],
    propose: Propose<Job, Result>,
  ): Promise<readonly Result[]> {
    let results = first;
    const ends = new Map<JobId, KnownEnd>();
    for (let round = 1; results.some(isUnknownDependency); round += 1) {
      const refused = jobs.filter((_, i) => isUnknownDependency(results[i]));
      const known = ends.size;
      for (const [id, end] of await this.#readEnds(listDependencies(refused), identity)) ends.set(id, end);
      const complete = this.#withKnownDependencies(refused, ends);
      if (complete.size === 0 || (round > 1 && ends.size === known)) return results;
      const again = jobs.filter(({ id }) => complete.has(id));
      const further = new Map((await propose(again, ends)).map((result, i) => [again[i]?.id, result]));
      results = results.map((result, i) => further.get(jobs[i]?.id) ?? result);
    }
    return results;
  }

  #withKnownDependencies(refused: readonly Dependent[], ends: KnownEnds): ReadonlySet<JobId> {
    const complete = new Set<JobId>();
    const isKnown = (id: JobId) => ends.has(id) || complete.has(id) || this.#replica.state.jobs.has(id);
    for (const { id, spec } of refused) if (spec.dependsOn?.every(({ job }) => isKnown(job)) === true) complete.add(id);
    return complete;
  }

  /** Returns how the final ones of these jobs ended. The token of a job may see only the children of that job. */
  async #readEnds(jobs: readonly JobId[], { principal, ...rights }: Identity): Promise<KnownEnds> {
    const ends = new Map<JobId, KnownEnd>();
    if (jobs.length === 0) return ends;
    await this.#replica.barrier();
    for (const id of new Set(jobs)) {
      const job = await this.#jobs.find(id);
      if (job === null || !isFinal(job)) continue;
      const callerJob = principal.job?.id;
      const { parent, project } = job.plan;
      const mayRead = allowsIn(rights, 'jobs:read', project) || allowsIn(rights, 'jobs:write', project);
      const isVisible = callerJob === undefined ? mayRead : parent === callerJob;
      if (isVisible) ends.set(id, { job: id, state: job.state });
    }
    return ends;
  }
}

function listDependencies(jobs: readonly Dependent[]): readonly JobId[] {
  return jobs.flatMap(({ spec }) => spec.dependsOn ?? []).map(({ job }) => job);
}

function isUnknownDependency(result: Verdict | undefined): boolean {
  return result?.ok === false && result.code === 'unknownDependency';
}
