import type { Identity } from '../../../../src/access/auth.ts';
import { allows, allowsIn, hasScope, isVisibleTo, type Scope, type Sees } from '../../../../src/access/grants.ts';
import { findGroup } from '../../../../src/api/endpoints/groups.ts';
import { Rejection, unreachable } from '../../../../src/base/errors.ts';
import type { GroupId, JobId } from '../../../../src/base/ids.ts';
import type { Replica } from '../../replica/replica.ts';
import type { JobStore } from '../jobs/job-store.ts';

/** A job or a group, each of which belongs to a project. */
export type ProjectObject =
  | { readonly kind: 'job'; readonly id: JobId }
  | { readonly kind: 'group'; readonly id: GroupId };

/** Checks the access of tokens that are limited to projects. */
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
   * Checks that the caller has the scope in the object's project.
   * @throws Rejection `forbidden` if it has not. An object in a project that the caller cannot read is reported as not
   *   found
   */
  async check(identity: Identity, scope: Scope, target: ProjectObject): Promise<void> {
    const project = await this.#findProject(target);
    if (allowsIn(identity, scope, project)) return;
    if (!isVisibleTo(identity, project)) throw unknown(target);
    throw new Rejection('forbidden', `this needs the scope ${scope} in the project ${project}`);
  }

  /** @throws the usual Rejection if the object does not exist */
  async #findProject(target: ProjectObject): Promise<string> {
    // A failed lookup is repeated after the barrier, and the error of that second lookup is thrown.
    const known = await this.#projectOf(target).catch(() => null);
    if (known !== null) return known;
    // The object may have been created through another node, and this one may not have applied that yet.
    await this.#replica.barrier();
    return await this.#projectOf(target);
  }

  async #projectOf(target: ProjectObject): Promise<string> {
    const { state } = this.#replica;
    switch (target.kind) {
      case 'job':
        return (await this.#jobs.get(target.id)).plan.project;
      case 'group':
        return findGroup(state, target.id).project;
      default:
        return unreachable(target);
    }
  }
}

/** Returns the same error as for an object that does not exist. */
function unknown(target: ProjectObject): Rejection {
  switch (target.kind) {
    case 'job':
      return new Rejection('notFound', `no job has the id ${target.id}`);
    case 'group':
      return new Rejection('unknownGroup', `no group has the id ${target.id}`);
    default:
      return unreachable(target);
  }
}

/**
 * Returns the filter that limits a list to the projects of a token. It is empty for a token with the scope in the whole
 * cluster.
 */
export function projectFilter(identity: Identity, scope: Scope): { readonly sees?: Sees } {
  return allows(identity.scopes, scope) ? {} : { sees: (project) => allowsIn(identity, scope, project) };
}

/**
 * Returns the filter of `projectFilter` as the projects of the token's grants, for a list that has an index of
 * projects.
 */
export function grantedProjects(
  { scopes, grants = [] }: Identity,
  scope: Scope,
): { readonly projects?: readonly string[] } {
  if (allows(scopes, scope)) return {};
  const withScope = grants.filter((grant) => hasScope(grant, scope));
  return { projects: [...new Set(withScope.flatMap(({ projects }) => projects))] };
}
