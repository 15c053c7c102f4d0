import { allows, type Identity, type Scope } from '../../../../src/access/auth.ts';
import { allowsIn } from '../../../../src/access/grants.ts';
import type { Sees } from '../../../../src/access/grants.ts';

/** The filter that limits a list to the projects of a token; empty for a token with the scope in the whole cluster. */
export function projectFilter(identity: Identity, scope: Scope): { readonly sees?: Sees } {
  return allows(identity.scopes, scope) ? {} : { sees: (project) => allowsIn(identity, scope, project) };
}

/** The project of a token that is limited to a single one: there is an index of its jobs. */
export function onlyProject({ scopes, grants = [] }: Identity, scope: Scope): string | undefined {
  const [project, ...others] = grants.flatMap(({ projects }) => projects);
  const isOne = !allows(scopes, scope) && others.length === 0 && project?.endsWith('/*') === false;
  return isOne ? project : undefined;
}
