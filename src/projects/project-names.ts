import type { Identity } from '../access/auth.ts';
import { allows, onlyNamedProject, type Scope } from '../access/grants.ts';
import { DEFAULT_NAME } from '../jobs/plan.ts';

/**
 * The scopes of the requests that use the default project if they name none. The scopes for lists are not included,
 * because a list without a project shows everything that the caller may read.
 */
const NAMING_SCOPES: readonly Scope[] = ['jobs:write', 'blobs:read', 'blobs:write', 'secrets:write'];

/** The name of something that belongs to a project. Other projects may use the same name. */
export interface ScopedName {
  readonly name: string;
  /** If absent, the name refers to the only object that has it, in whichever project. */
  readonly project?: string | undefined;
}

/**
 * Returns the project of a request that names none. A job gets its own project. A token gets the only project that it
 * names, or `default` if it names none or several, or has one of the `NAMING_SCOPES` in the whole cluster. The result
 * is the same for all requests of a token, so that the token finds what it has stored.
 */
export function defaultProject(identity: Identity): string {
  if (identity.project !== undefined) return identity.project;
  if (NAMING_SCOPES.some((scope) => allows(identity.scopes, scope))) return DEFAULT_NAME;
  return onlyNamedProject(identity) ?? DEFAULT_NAME;
}

/** Adds the default project of the caller to a spec or request that names none. The project `default` is not added. */
export function withDefaultProject<Given extends { readonly project?: string | undefined }>(
  identity: Identity,
  given: Given,
): Given {
  if (given.project !== undefined) return given;
  const project = defaultProject(identity);
  return project === DEFAULT_NAME ? given : { ...given, project };
}

/** Returns the key of a scoped name. Keys sort by name first, because a blank comes before all characters of a name. */
export function scopedNameKey({ name, project }: ScopedName): string {
  return project === undefined ? name : `${name} ${project}`;
}
