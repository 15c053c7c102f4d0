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
  /**
   * Allows jobs with privileged services. This right is not among the `JobLimits`, because a job passes its limits on
   * to its children.
   */
  readonly privileged?: true;
}

/**
 * The limits on the jobs of a token that is limited to projects, and on the children of those jobs. For a new field,
 * the type checker demands a rule in every place that needs one: `COVERS` here, `REFUSALS` in limited-jobs.ts, the
 * check in the log and the schema in the API.
 */
export interface JobLimits {
  /** Names of queues; `ci/*` stands for all that begin with `ci/`. Absent: all. */
  readonly queues?: readonly string[];
  /**
   * The highest allowed priority. If absent, any priority is allowed, but a priority above the default counts only
   * within the project.
   */
  readonly priority?: number;
  /**
   * The allowed isolations. The default is `DEFAULT_ALLOWED_ISOLATIONS`, because plain processes can reach the files of
   * other jobs and the data of the node.
   */
  readonly isolation?: readonly ('process' | 'sandbox' | 'image')[];
  /** The allowed images, without tags. A name includes its registry, unless that is the cluster's own. Absent: all. */
  readonly images?: readonly string[];
  /** Names of secrets; `CI_*` stands for all that begin with `CI_`. Absent: all of the project. */
  readonly secrets?: readonly string[];
  /** The allowed values of the runners' label `pool`. If absent, the jobs may run on all runners. */
  readonly pools?: readonly string[];
  /** If set, the jobs cannot ask for access to their project. */
  readonly access?: 'own';
}

/** The isolations that jobs may use if their limits list none. */
export const DEFAULT_ALLOWED_ISOLATIONS = ['sandbox', 'image'] as const;

/** What a caller may do: in the whole cluster, and in some projects. */
export interface Rights {
  readonly scopes: readonly Scope[];
  /** The rights in particular projects. Absent if there are none. */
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

/** For each field of `JobLimits`, a test of whether the `held` limit allows everything that the `given` one allows. */
const COVERS: { readonly [Name in keyof Required<JobLimits>]: Covers<JobLimits[Name]> } = {
  queues: isNarrower,
  priority: (held = Infinity, given = Infinity) => given <= held,
  isolation: (held = DEFAULT_ALLOWED_ISOLATIONS, given = DEFAULT_ALLOWED_ISOLATIONS) =>
    given.every((one) => held.includes(one)),
  images: isNarrower,
  secrets: isNarrower,
  pools: isNarrower,
  access: (held, given) => held === undefined || given === held,
};

type Covers<Limit> = (held: Limit | undefined, given: Limit | undefined) => boolean;

/** Whether the caller may see what is in a project. */
export type Sees = (project: string) => boolean;

/** Whether a name equals one of the patterns, or begins with the prefix of a pattern that ends with `*`. */
export function matchesAnyName(patterns: readonly string[], name: string): boolean {
  // A malformed command in the log may have a name of any type, so check the type before calling `startsWith`.
  return patterns.some((pattern) =>
    pattern.endsWith('*') && typeof name === 'string' ? name.startsWith(pattern.slice(0, -1)) : pattern === name,
  );
}

/** Whether the scopes include the needed scope. `admin` includes every scope. */
export function allows(scopes: readonly Scope[], needed: Scope): boolean {
  return scopes.includes('admin') || scopes.includes(needed);
}

/** Whether the caller has the scope in this project, through its cluster-wide scopes or through a grant. */
export function allowsIn({ scopes, grants = [] }: Rights, needed: Scope, project: string): boolean {
  return (
    allows(scopes, needed) || grants.some((grant) => hasScope(grant, needed) && matchesAnyName(grant.projects, project))
  );
}

/** Whether the caller may know what is in a project. */
export function isVisibleTo(rights: Rights, project: string): boolean {
  return PROJECT_SCOPES.some((scope) => allowsIn(rights, scope, project));
}

/** Whether the scope is granted in any project. */
export function allowsSomewhere({ scopes, grants = [] }: Rights, needed: Scope): boolean {
  return allows(scopes, needed) || grants.some((grant) => hasScope(grant, needed));
}

/** Returns the only project that a token names, ignoring patterns. Returns null if it names none or several. */
export function onlyNamedProject({ grants = [] }: Rights): string | null {
  const names = new Set(grants.flatMap(({ projects }) => projects).filter((name) => !name.endsWith('/*')));
  const [name = null] = names;
  return names.size === 1 ? name : null;
}

/** Returns the grants that allow submitting jobs to a project, or null if the caller may submit without limits. */
export function submissionGrants(rights: Rights, project: string): readonly Grant[] | null {
  if (allows(rights.scopes, 'jobs:write')) return null;
  return (rights.grants ?? []).filter(
    (grant) => hasScope(grant, 'jobs:write') && matchesAnyName(grant.projects, project),
  );
}

/**
 * Returns the grants that allow submitting jobs with privileged services. No scope includes that right, not even
 * `admin`.
 */
export function privilegedGrants({ grants = [] }: Rights, project: string): readonly Grant[] {
  return grants.filter(
    (grant) => grant.privileged && hasScope(grant, 'jobs:write') && matchesAnyName(grant.projects, project),
  );
}

/** Merges the grants that differ only in their projects. The rights stay the same. */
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

/** Returns a scope that the caller lacks to create a token with the grant `given`, or null if it lacks none. */
export function scopeNotHeld({ scopes, grants = [] }: Rights, given: Grant): Scope | null {
  if (given.privileged && !allows(scopes, 'admin')) return 'admin';
  const isHeld = (scope: ProjectScope): boolean =>
    allows(scopes, scope) || grants.some((grant) => hasScope(grant, scope) && covers(grant, given));
  return given.scopes.find((scope) => !isHeld(scope)) ?? null;
}

function covers(held: Grant, given: Grant): boolean {
  return isNarrower(held.projects, given.projects) && areLimitsWithin(held, given);
}

/** Whether the `given` limits are at least as strict as the `held` limits in every field. */
export function areLimitsWithin(held: JobLimits, given: JobLimits): boolean {
  return Object.entries(COVERS).every(([name, covers]) =>
    (covers as Covers<unknown>)(held[name as keyof JobLimits], given[name as keyof JobLimits]),
  );
}

/** Returns the limits of the jobs that are submitted with a grant. */
export function grantedJobLimits(grant: Grant): JobLimits {
  const { projects: _projects, scopes: _scopes, privileged: _privileged, ...limits } = grant;
  return limits;
}

function isNarrower(wide: readonly string[] | undefined, narrow: readonly string[] | undefined): boolean {
  return wide === undefined || (narrow !== undefined && narrow.every((name) => matchesAnyName(wide, name)));
}

export function hasScope({ scopes }: Grant, needed: Scope): boolean {
  return (scopes as readonly Scope[]).includes(needed);
}
