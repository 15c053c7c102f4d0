import type { Identity, Scope } from '../../../../src/access/auth.ts';
import { Rejection, unreachable } from '../../../../src/base/errors.ts';
import { allowsIn, isVisibleTo } from '../../../../src/access/grants.ts';
import { findInvocation } from '../../../../src/api/endpoints/invocations.ts';
import { findGroup } from '../../../../src/api/endpoints/groups.ts';
import type { GroupId, JobId } from '../../../../src/base/ids.ts';
import { projectOfSpec } from '../../../../src/state/access/projects.ts';
import type { Replica } from '../../replica/replica.ts';
import type { JobStore } from '../jobs/job-store.ts';

/** Something that belongs to a project. */
export type InProject =
  | { readonly kind: 'job'; readonly id: JobId }
  | { readonly kind: 'group'; readonly id: GroupId }
  | { readonly kind: 'schedule'; readonly name: string }
  | { readonly kind: 'build'; readonly id: string };

/** What tokens that are limited to projects may reach. */
export class ProjectAccess {
  readonly #replica: Pick<Replica, 'state' | 'barrier'>;
  readonly #jobs: Pick<JobStore, 'get'>;

  constructor(dependencies: {
    readonly replica: Pick<Replica, 'state' | 'barrier'>;
    readonly jobs: Pick<JobStore, 'get'>;
  }) {
    this.#replica = dependencies.replica;
    this.#jobs = dependencies.jobs;
  }

  /**
   * @throws Rejection `forbidden` without the scope in the project. What is in a project of which the caller may read
   *   nothing is refused as if it did not exist
   */
  async check(identity: Identity, scope: Scope, thing: InProject): Promise<void> {
    const project = await this.#findProject(thing);
    if (allowsIn(identity, scope, project)) return;
    if (!isVisibleTo(identity, project)) throw unknown(thing);
    throw new Rejection('forbidden', `this needs the scope ${scope} in the project ${project}`);
  }

  /** @throws Rejection as for everybody, when it does not exist */
  async #findProject(thing: InProject): Promise<string> {
    // Only the project of a schedule can change.
    const known = thing.kind === 'schedule' ? null : await this.#projectOf(thing).catch(() => null);
    if (known !== null) return known;
    // This node may not have applied yet that it was created through another one.
    await this.#replica.barrier();
    return await this.#projectOf(thing);
  }

  async #projectOf(thing: InProject): Promise<string> {
    const { state } = this.#replica;
    switch (thing.kind) {
      case 'job':
        return (await this.#jobs.get(thing.id)).plan.project;
      case 'group':
        return findGroup(state, thing.id).project;
      case 'schedule': {
        const schedule = state.schedules.get(thing.name);
        if (schedule === undefined) throw unknown(thing);
        return projectOfSpec(schedule.spec);
      }
      case 'build':
        return findInvocation(state, thing.id).project;
      default:
        return unreachable(thing);
    }
  }
}

/** The same as for what does not exist. */
function unknown(thing: InProject): Rejection {
  switch (thing.kind) {
    case 'job':
      return new Rejection('notFound', `no job has the id ${thing.id}`);
    case 'group':
      return new Rejection('unknownGroup', `no group has the id ${thing.id}`);
    case 'schedule':
      return new Rejection('unknownSchedule', `there is no schedule ${thing.name}`);
    case 'build':
      return new Rejection('notFound', `no build has the invocation id ${thing.id}`);
    default:
      return unreachable(thing);
  }
}
