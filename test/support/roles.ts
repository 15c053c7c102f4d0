import { type Identity, JOB_SCOPES } from '../../src/access/auth.ts';
import { allows, CLUSTER_ROLES, type Grant, ROLES, type Scope } from '../../src/access/grants.ts';
import type { TokenId } from '../../src/base/ids.ts';

/** The project of the limited tokens, and one of others. */
export const PROJECTS = ['own', 'another'] as const;
export type Project = (typeof PROJECTS)[number];

const inOwn = (scopes: Grant['scopes']): Pick<Identity, 'scopes' | 'grants'> => ({
  scopes: [],
  grants: [{ projects: ['own'], scopes }],
});

/** Tokens with each role. That of a job is none of them. */
export const TOKENS: Readonly<Record<string, Pick<Identity, 'scopes' | 'grants'>>> = {
  none: { scopes: [] },
  ...Object.fromEntries(Object.entries(ROLES).map(([name, scopes]) => [name, inOwn(scopes)])),
  ...Object.fromEntries(Object.entries(CLUSTER_ROLES).map(([name, scopes]) => [name, { scopes }])),
};

export function tokenIdentity(role: string): Identity {
  const rights = TOKENS[role];
  if (rights === undefined) throw new Error(`there is no role ${role}`);
  return { principal: { id: `token:${role}`, token: role as TokenId, kind: 'token' }, ...rights };
}

/** The roles of the token of a job, by its field `access`. */
export const JOB_ROLES: Readonly<Record<string, 'own' | 'project'>> = { job: 'own', projectJob: 'project' };

export const ALL_ROLES: readonly string[] = [...Object.keys(TOKENS), ...Object.keys(JOB_ROLES)];

/** What a role may do by its definition alone: this must not use the functions that it tests. */
export function hasScope(role: string, scope: Scope, where: Project | 'cluster'): boolean {
  const ofJob = inOwn(role === 'job' ? JOB_SCOPES : ROLES.submitter);
  const { scopes = [], grants = [] } = role in JOB_ROLES ? ofJob : (TOKENS[role] ?? {});
  const granted = where === 'own' ? grants.flatMap((grant): readonly Scope[] => grant.scopes) : [];
  return allows([...scopes, ...granted], scope);
}

/** Whether it has rights in some projects only. */
export function isLimited(role: string): boolean {
  return TOKENS[role]?.grants !== undefined;
}
