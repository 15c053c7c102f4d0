import { LIMITS } from '../base/limits.ts';

/** The permissions of a request. Each route, RPC or command declares the scope that it needs; `admin` includes all. */
export const SCOPES = [
  'jobs:read',
  'jobs:write',
  'blobs:read',
  'blobs:write',
  'runners:read',
  'runners:write',
  'cluster:read',
  'cluster:write',
  'tokens:write',
  'secrets:read',
  'secrets:write',
  'metrics:read',
  'admin',
] as const;

export type Scope = (typeof SCOPES)[number];

/** The scopes that a token can have in some projects only. The others concern the whole cluster. */
export const PROJECT_SCOPES = [
  'jobs:read',
  'jobs:write',
  'blobs:read',
  'blobs:write',
  'secrets:read',
  'secrets:write',
] as const satisfies readonly Scope[];
export type ProjectScope = (typeof PROJECT_SCOPES)[number];

/** What a token may do in some projects. */
export interface Grant extends JobLimits {
  /** Names of projects; `team-a/*` stands for all that begin with `team-a/`. */
  readonly projects: readonly string[];
  readonly scopes: readonly ProjectScope[];
  /** Its jobs may have privileged services. It is not among the `JobLimits`, because jobs pass those on. */
  readonly privileged?: true;
}

/**
 * What the jobs of a token that is limited to projects may use, and so may their children. The type checker asks for the
 * rules of a new field in all places that need one: `COVERS` here, `REFUSALS` in limited-jobs.ts, its check in the log
 * and its schema in the API.
 */
export interface JobLimits {
  /** Names of queues; `ci/*` stands for all that begin with `ci/`. Absent: all. */
  readonly queues?: readonly string[];
  /** The highest priority. Absent: any, but one above the default counts only within the project. */
  readonly priority?: number;
  /** Absent: `SEPARATED`, because plain processes can reach the files of other jobs and the data of the node. */
  readonly isolation?: readonly ('process' | 'sandbox' | 'image')[];
  /** Names of images without tags, and with their registry unless they are of this cluster. Absent: all. */
  readonly images?: readonly string[];
  /** Names of secrets; `CI_*` stands for all that begin with `CI_`. Absent: all of the project. */
  readonly secrets?: readonly string[];
  /** Values of the label `pool` of the runners that may run them. Absent: all runners. */
  readonly pools?: readonly string[];
  /** They cannot ask for access to their project. Absent: they can. */
  readonly access?: 'own';
}

/** How jobs may be isolated whose limits do not say it. */
export const SEPARATED = ['sandbox', 'image'] as const;

/** What a caller may do: in the whole cluster, and in some projects. */
export interface Rights {
  readonly scopes: readonly Scope[];
  /** Absent: none. */
  readonly grants?: readonly Grant[];
}

/** Names for lists of scopes that a token has in some projects. */
export const ROLES = {
  reader: ['jobs:read', 'blobs:read'],
  submitter: ['jobs:read', 'jobs:write', 'blobs:read', 'blobs:write', 'secrets:read'],
  maintainer: PROJECT_SCOPES,
} as const satisfies Readonly<Record<string, readonly ProjectScope[]>>;

/** Names for lists of scopes that a token has in the whole cluster. */
export const CLUSTER_ROLES = {
  operator: [
    'jobs:read',
    'blobs:read',
    'runners:read',
    'runners:write',
    'cluster:read',
    'cluster:write',
    'metrics:read',
  ],
  admin: ['admin'],
} as const satisfies Readonly<Record<string, readonly Scope[]>>;

/** Whether one limit allows everything that the other allows. */
const COVERS: { readonly [Name in keyof Required<JobLimits>]: Covers<JobLimits[Name]> } = {
  queues: isNarrower,
  priority: (held = Infinity, given = Infinity) => given <= held,
  isolation: (held = SEPARATED, given = SEPARATED) => given.every((one) => held.includes(one)),
  images: isNarrower,
  secrets: isNarrower,
  pools: isNarrower,
  access: (held, given) => held === undefined || given === held,
};

type Covers<Limit> = (held: Limit | undefined, given: Limit | undefined) => boolean;

/** Whether the caller may see what is in a project. */
export type Sees = (project: string) => boolean;

/** Whether a name is one of the patterns, or begins as one that ends with `*`. */
export function isAmong(patterns: readonly string[], name: string): boolean {
  // Malformed commands in the log may have anything in its place.
  return patterns.some((pattern) =>
    pattern.endsWith('*') && typeof name === 'string' ? name.startsWith(pattern.slice(0, -1)) : pattern === name,
  );
}

export function allows(scopes: readonly Scope[], needed: Scope): boolean {
  return scopes.includes('admin') || scopes.includes(needed);
}

export function allowsIn({ scopes, grants = [] }: Rights, needed: Scope, project: string): boolean {
  return allows(scopes, needed) || grants.some((grant) => hasScope(grant, needed) && isAmong(grant.projects, project));
}

/** Whether the caller may know what is in a project. */
export function isVisibleTo(rights: Rights, project: string): boolean {
  return PROJECT_SCOPES.some((scope) => allowsIn(rights, scope, project));
}

/** Whether the scope is granted in any project. */
export function allowsSomewhere({ scopes, grants = [] }: Rights, needed: Scope): boolean {
  return allows(scopes, needed) || grants.some((grant) => hasScope(grant, needed));
}

/** The only project that a token names, apart from patterns. */
export function onlyNamedProject({ grants = [] }: Rights): string | null {
  const names = new Set(grants.flatMap(({ projects }) => projects).filter((name) => !name.endsWith('/*')));
  const [name = null] = names;
  return names.size === 1 ? name : null;
}

/** The grants by which jobs may be submitted to a project; null: they are not limited. */
export function submissionGrants(rights: Rights, project: string): readonly Grant[] | null {
  if (allows(rights.scopes, 'jobs:write')) return null;
  return (rights.grants ?? []).filter((grant) => hasScope(grant, 'jobs:write') && isAmong(grant.projects, project));
}

/** The grants by which jobs with privileged services may be submitted. No scope includes that right, not even `admin`. */
export function privilegedGrants({ grants = [] }: Rights, project: string): readonly Grant[] {
  return grants.filter(
    (grant) => grant.privileged && hasScope(grant, 'jobs:write') && isAmong(grant.projects, project),
  );
}

/** The same rights with fewer grants: those that differ only in their projects become one. */
export function joinGrants(grants: readonly Grant[]): readonly Grant[] {
  const alike = Map.groupBy(grants, ({ projects: _, ...rest }) => JSON.stringify(rest));
  return [...alike.values()].flatMap((group) => {
    const projects = [...new Set(group.flatMap((grant) => grant.projects))];
    const parts = Array.from({ length: Math.ceil(projects.length / LIMITS.grantNames) }, (_, n) =>
      projects.slice(n * LIMITS.grantNames, (n + 1) * LIMITS.grantNames),
    );
    return group.slice(0, 1).flatMap((grant) => parts.map((names) => ({ ...grant, projects: names })));
  });
}

/** The scope for which a token with the rights `held` may not create one with the grant `given`; null: it may. */
export function scopeNotHeld({ scopes, grants = [] }: Rights, given: Grant): Scope | null {
  if (given.privileged && !allows(scopes, 'admin')) return 'admin';
  const isHeld = (scope: ProjectScope): boolean =>
    allows(scopes, scope) || grants.some((grant) => hasScope(grant, scope) && covers(grant, given));
  return given.scopes.find((scope) => !isHeld(scope)) ?? null;
}

function covers(held: Grant, given: Grant): boolean {
  return isNarrower(held.projects, given.projects) && areWithin(held, given);
}

/** Whether jobs with the limits `given` may do nothing that those with the limits `held` may not. */
export function areWithin(held: JobLimits, given: JobLimits): boolean {
  return Object.entries(COVERS).every(([name, covers]) =>
    (covers as Covers<unknown>)(held[name as keyof JobLimits], given[name as keyof JobLimits]),
  );
}

/** The limits of the jobs that are submitted with a grant. */
export function grantedJobLimits(grant: Grant): JobLimits {
  const { projects: _projects, scopes: _scopes, privileged: _privileged, ...limits } = grant;
  return limits;
}

function isNarrower(wide: readonly string[] | undefined, narrow: readonly string[] | undefined): boolean {
  return wide === undefined || (narrow !== undefined && narrow.every((name) => isAmong(wide, name)));
}

export function hasScope({ scopes }: Grant, needed: Scope): boolean {
  return (scopes as readonly Scope[]).includes(needed);
}
