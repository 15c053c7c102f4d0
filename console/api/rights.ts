import { allows, type Scope } from '../../src/access/auth.ts';
import { allowsIn, allowsSomewhere, type Rights } from '../../src/access/grants.ts';

let rights: Rights = { scopes: [] };

/** Called before the first page is shown. */
export function setRights(ofLogin: Rights): void {
  rights = ofLogin;
}

/** Whether the user has a scope in a project, or without one in the whole cluster. Pages ask for nothing else. */
export function can(scope: Scope, project?: string): boolean {
  return project === undefined ? allows(rights.scopes, scope) : allowsIn(rights, scope, project);
}

export function canSomewhere(scope: Scope): boolean {
  return allowsSomewhere(rights, scope);
}
