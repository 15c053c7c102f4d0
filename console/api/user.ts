import { allows, allowsIn, allowsSomewhere, type Scope } from '../../src/access/grants.ts';
import type { CallerView } from '../../src/api/views/token-view.ts';
import { client } from './client.ts';

let user: CallerView = { id: null, name: '', scopes: [], grants: [], defaultProject: 'default', expiresAt: null };

/** Sets the logged-in user. Must be called before the first page is shown. */
export function setUser(caller: CallerView): void {
  user = caller;
}

/** Returns the logged-in user. The `id` is that of the user's token, or null if the cluster needs no login. */
export function currentUser(): CallerView {
  return user;
}

/** Returns the project of requests that name none. */
export function defaultProject(): string {
  return user.defaultProject;
}

/**
 * Returns the projects to offer in a form: the default project, those that the token names, and the first page of those
 * in use. The caller must filter them with `can`.
 */
export async function knownProjects(signal?: AbortSignal): Promise<readonly string[]> {
  const named = user.grants.flatMap(({ projects }) => projects).filter((name) => !name.endsWith('*'));
  const used = canSomewhere('jobs:read') ? (await client.call('GET /v1/projects', { signal })).items : [];
  return [...new Set([user.defaultProject, ...[...named, ...used.map(({ name }) => name)].toSorted()])];
}

/**
 * Returns whether the user has a scope in a project or, if no project is given, in the whole cluster. Pages check this
 * first, so that they send no request that would be refused.
 */
export function can(scope: Scope, project?: string): boolean {
  return project === undefined ? allows(user.scopes, scope) : allowsIn(user, scope, project);
}

/** Returns whether the user has a scope in the whole cluster or in at least one project. */
export function canSomewhere(scope: Scope): boolean {
  return allowsSomewhere(user, scope);
}
