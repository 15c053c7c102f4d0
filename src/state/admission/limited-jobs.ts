import {
  allowsIn,
  areLimitsWithin,
  type Grant,
  matchesAnyName,
  type JobLimits,
  grantedJobLimits,
  privilegedGrants,
  ROLES,
  scopeNotHeld,
  DEFAULT_ALLOWED_ISOLATIONS,
  submissionGrants,
} from '../../access/grants.ts';
import { ACCESS_SCOPES, refuseWithoutAccess } from '../../access/job-access.ts';
import { LIMITS } from '../../base/limits.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import { clusterImage, qualifiedImageName, isClusterOnly } from '../../content/images/image-name.ts';
import { isOfProtectedRef } from '../../jobs/caches.ts';
import { deploymentAround } from '../../jobs/debug-copy.ts';
import type { Author } from '../../jobs/group.ts';
import { imagesOf, isolationOf, isPrivileged } from '../../jobs/isolation.ts';
import type { Job } from '../../jobs/job.ts';
import { confinePriority, DEFAULT_NAME, DEFAULT_PRIORITY, type JobPlan } from '../../jobs/plan.ts';
import { hasLocalChanges } from '../../jobs/ref-trust.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { formatConstraint } from '../../resources/constraint.ts';
import type { Caller, JobCaller } from '../access/permissions.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { refusePrivateSecrets, secretsOf } from '../tables/secrets.ts';
import type { ClusterState } from '../tables/state.ts';
import { isolateChild } from './child-jobs.ts';
import { planOrRefuse } from './planning.ts';
import { PRIVILEGED_BY_JOB, refusePrivileged } from './privileged-jobs.ts';

/** A spec after the limits of its submitter have been applied. */
export interface LimitedJob {
  readonly spec: JobSpec;
  /** The limits for the job's children. They are absent if the submitter is not limited to projects. */
  readonly limits?: JobLimits;
}

/**
 * Applies the caller's limits to a spec, or refuses the spec. Limits exist for tokens that are limited to projects, and
 * for the jobs of such tokens. A limited job that chooses no isolation runs in a sandbox, because as a plain process it
 * could reach what belongs to other projects.
 */
export function limitJob(caller: Caller, spec: JobSpec): LimitedJob | Refusal {
  const unprivileged = refusePrivileged(caller, spec);
  if (unprivileged !== null) return unprivileged;
  if (caller.kind === 'job') return limitChild(caller, spec);
  if (caller.kind !== 'token') return { spec };
  const { project = DEFAULT_NAME } = spec;
  const lacking =
    spec.access === 'project' ? ACCESS_SCOPES.find((scope) => !allowsIn(caller, scope, project)) : undefined;
  if (lacking !== undefined) {
    return refuse('forbidden', `access: "project" needs the scope ${lacking} in the project of the job`, 'access');
  }
  const grants = isPrivileged(spec) ? privilegedGrants(caller, project) : submissionGrants(caller, project);
  if (grants === null) return { spec };
  const malformed = refuseMalformed(spec);
  if (malformed !== null) return malformed;
  const refusals = grants.map((grant) => refusalBy(grant, spec));
  const [first, ...others] = grants.filter((_, at) => refusals[at] === null).map(grantedJobLimits);
  if (first === undefined) {
    return refusals[0] ?? refuse('forbidden', `this needs the scope jobs:write in the project ${project}`, 'project');
  }
  const hidden = refuseImages(spec, (owner) => owner === project || allowsIn(caller, 'blobs:read', owner));
  if (hidden !== null) return hidden;
  const limits = others.reduce((widest, next) => (areLimitsWithin(next, widest) ? next : widest), first);
  return { spec: complete(spec, limits), limits };
}

/**
 * Applies limits like `limitJob`, but to a spec that another token may have written. The narrower limits apply, or else
 * a stronger caller would lend its rights to a command that it has not chosen.
 * @param written the limits of the token that wrote the spec, or undefined if it had none
 */
export function limitStoredJob(caller: Caller, spec: JobSpec, written: JobLimits | undefined): LimitedJob | Refusal {
  const limited = limitJob(caller, spec);
  if (isRefusal(limited) || written === undefined) return limited;
  const limits = limited.limits === undefined ? written : narrowerOf(written, limited.limits);
  if (limits !== null) return { spec: complete(spec, limits), limits };
  const remedy = 'submit the job yourself, or replace that of a schedule with: quorate schedule set NAME --file FILE';
  return refuse('forbidden', `the job was written with a token whose limits conflict with yours: ${remedy}`);
}

/** Returns the rights of a caller whose jobs in a project are limited, or undefined if they are not limited. */
export function limitedRightsOf(state: ClusterState, caller: Caller, project: string): Author | undefined {
  if (caller.kind === 'job') return rightsOfParent(state, caller.job, project);
  if (caller.kind !== 'token' || submissionGrants(caller, project) === null) return undefined;
  return { scopes: caller.scopes, grants: caller.grants ?? [] };
}

/**
 * Limits that allow everything. Having limits at all keeps the jobs of a pipeline that a job starts, and their
 * descendants, in the project of that job.
 */
const NO_LIMITS: JobLimits = { priority: LIMITS.priorityMax, isolation: [...DEFAULT_ALLOWED_ISOLATIONS, 'process'] };

/** Returns the rights for work that is submitted on behalf of a job, which may do no more than the job's children. */
function rightsOfParent(state: ClusterState, creator: Job, project: string): Author | undefined {
  const { spec, limits, depth = 0, inCi } = creator;
  const grant = { projects: [project], scopes: ROLES.submitter };
  if (spec.access !== 'project') return limits && { scopes: [], grants: [{ ...grant, ...limits, access: 'own' }] };
  const { network, secrets } = spec;
  const deployment = clusterHas(state, 'debugCopies') ? deploymentAround(creator) : undefined;
  const job = {
    depth,
    ...(deployment !== undefined && { deployment }),
    isolation: isolationOf(spec),
    ...(network && { network }),
    ...(secrets && { secrets }),
    ...(inCi && { inCi }),
    ...(clusterHas(state, 'protectedRefs') && isOfProtectedRef(spec) && { ofProtectedRef: true as const }),
    ...(creator.belowProtectedRef && { belowProtectedRef: true as const }),
    ...(clusterHas(state, 'repositories') && hasLocalChanges(spec) && { hasLocalChanges: true as const }),
  };
  return { scopes: [], grants: [{ ...grant, ...(limits ?? NO_LIMITS) }], job };
}

/**
 * Applies limits like `limitStoredJob`, but to a spec that the cluster has not seen yet, such as the next job of a
 * stored pipeline.
 * @param author the rights with which the spec was written, or undefined if they were not limited
 */
export function limitAuthoredJob(author: Author | undefined, caller: Caller, given: JobSpec): LimitedJob | Refusal {
  if (author === undefined) return limitJob(caller, given);
  const { job, ...rights } = author;
  if (job !== undefined && isPrivileged(given)) return PRIVILEGED_BY_JOB;
  const spec = job === undefined ? given : (refusePrivateSecrets(job, given) ?? isolateChild(job, given));
  if (isRefusal(spec)) return spec;
  const written = limitJob({ kind: 'token', id: caller.id, token: null, until: null, ...rights }, spec);
  return isRefusal(written) ? written : limitStoredJob(caller, spec, written.limits);
}

/** Returns the narrower of two sets of limits, or null if each allows something that the other does not. */
function narrowerOf(
  { priority: first, ...one }: JobLimits,
  { priority: second, ...other }: JobLimits,
): JobLimits | null {
  let limits: JobLimits | null = null;
  if (areLimitsWithin(other, one)) limits = one;
  else if (areLimitsWithin(one, other)) limits = other;
  const priority = Math.min(first ?? Infinity, second ?? Infinity);
  // If limits name no highest priority, priorities above the default count only within the project.
  const isConfined = (first === undefined || second === undefined) && priority > DEFAULT_PRIORITY;
  return limits === null || isConfined ? limits : { ...limits, priority };
}

/** Applies a job's limits to its child, which could otherwise do what the parent may not. */
function limitChild({ job, access }: JobCaller, child: JobSpec): LimitedJob | Refusal {
  const { limits, plan, spec: parent } = job;
  if (child.access === 'project' && access?.state !== 'granted') {
    if (access !== undefined || parent.access !== 'project') return refuseWithoutAccess(access);
    return refuse('forbidden', `access: this job can give "project" only in its own project ${plan.project}`, 'access');
  }
  if (limits === undefined) return { spec: child };
  const malformed = refuseMalformed(child);
  if (malformed !== null) return malformed;
  const { project } = plan;
  if ((child.project ?? project) !== project) {
    return refuse('forbidden', `project: this job can submit children only to its own project ${project}`, 'project');
  }
  const spec = { ...child, project };
  const own = new Set(imagesOf(parent));
  const refusal = refusalBy(limits, spec) ?? refuseImages(spec, (owner) => owner === project, own);
  return refusal ?? { spec: complete(spec, limits), limits };
}

/** Refuses a malformed spec. The API validates specs, but a malformed one in the log must not stop the replicas. */
function refuseMalformed(spec: JobSpec): Refusal | null {
  const plan = planOrRefuse(spec);
  return isRefusal(plan) ? plan : null;
}

/** Fills in the settings that the spec omits, so that the job is within the limits. */
function complete(
  spec: JobSpec,
  { priority = DEFAULT_PRIORITY, isolation = DEFAULT_ALLOWED_ISOLATIONS, pools }: JobLimits,
): JobSpec {
  const isLowered = spec.priority === undefined && priority < DEFAULT_PRIORITY;
  const isSeparated = isolationOf(spec) === null && !isolation.includes('process');
  const { constraints = [] } = spec;
  const inPools = pools === undefined ? null : constraintTo(pools);
  return {
    ...spec,
    ...(isLowered && { priority }),
    ...(isSeparated && { isolation: 'sandbox' as const }),
    ...(inPools !== null && !constraints.includes(inPools) && { constraints: [...constraints, inPools] }),
  };
}

/** Returns the constraint that keeps the jobs of a limited token on its runners. */
function constraintTo(pools: readonly string[]): string {
  return formatConstraint({ label: 'pool', operator: 'in', values: pools });
}

/** Returns the spec of a job without the constraint on pools that its limits have added. */
export function withoutPoolConstraint({ spec, limits }: Pick<Job, 'spec' | 'limits'>): JobSpec {
  const { constraints, ...rest } = spec;
  if (constraints === undefined || limits?.pools === undefined) return spec;
  const inPools = constraintTo(limits.pools);
  const own = constraints.filter((text) => text !== inPools);
  return own.length === 0 ? rest : { ...rest, constraints: own };
}

type Refuse<Limit> = (limit: Limit | undefined, spec: JobSpec) => Refusal | null;

/** For each limit, a function that returns why a job is not within it, or null. */
const REFUSALS: { readonly [Name in keyof Required<JobLimits>]: Refuse<JobLimits[Name]> } = {
  queues(queues, { queue = DEFAULT_NAME }) {
    if (queues === undefined || matchesAnyName(queues, queue)) return null;
    return refuse('forbidden', `queue: only ${queues.join(', ')} may be used here`, 'queue');
  },
  priority(highest = Infinity, { priority = 0 }) {
    if (priority <= highest) return null;
    return refuse('forbidden', `priority: at most ${highest} may be used here`, 'priority');
  },
  isolation(allowed = DEFAULT_ALLOWED_ISOLATIONS, spec) {
    // A job that chooses no isolation runs in a sandbox, unless it may be a plain process.
    const chosen = isolationOf(spec) ?? (allowed.includes('process') ? 'process' : 'sandbox');
    if (allowed.includes(chosen)) return null;
    const field = chosen === 'image' ? 'image' : 'isolation';
    return refuse('forbidden', `${field}: only ${allowed.join(', ')} may be used here`, field);
  },
  images(images, spec) {
    const other = images && imagesOf(spec).find((image) => !matchesAnyName(images, qualifiedImageName(image)));
    if (images === undefined || other === undefined) return null;
    return refuse(
      'forbidden',
      `image: only ${images.join(', ')} may be used here, not ${qualifiedImageName(other)}`,
      'image',
    );
  },
  secrets(secrets, spec) {
    const other = secrets && secretsOf(spec).find(({ name }) => !matchesAnyName(secrets, name));
    if (secrets === undefined || other === undefined) return null;
    return refuse('forbidden', `secrets: only ${secrets.join(', ')} may be used here, not ${other.name}`, other.field);
  },
  // Nothing is refused here, because `complete` adds a constraint that keeps the job in the allowed pools.
  pools: () => null,
  access(limit, { access }) {
    if (limit === undefined || access !== 'project') return null;
    return refuse('forbidden', 'access: only own may be used here, because the token forbids project', 'access');
  },
};

function refusalBy(limits: JobLimits, spec: JobSpec): Refusal | null {
  for (const [name, rule] of Object.entries(REFUSALS)) {
    const refusal = (rule as Refuse<unknown>)(limits[name as keyof JobLimits], spec);
    if (refusal !== null) return refusal;
  }
  return null;
}

/**
 * Refuses images whose name could refer to a project that the caller may not read. Whether that project or image exists
 * is not checked, because the answer must reveal nothing about other projects.
 */
function refuseImages(
  spec: JobSpec,
  mayRead: (project: string) => boolean,
  allowed: ReadonlySet<string> = new Set(),
): Refusal | null {
  for (const image of imagesOf(spec)) {
    const repository = allowed.has(image) ? undefined : clusterImage(image)?.repository;
    if (repository === undefined || mayRead(repository.project)) continue;
    if (isClusterOnly(image))
      return refuse('notFound', `image: the registry of this cluster has no ${image} that the job may read`, 'image');
    const next = `for Docker Hub write docker.io/${image}`;
    return refuse('forbidden', `image: ${image} may be of the project ${repository.project}: ${next}`, 'image');
  }
  return null;
}

/**
 * Returns the plan with the scope of its priority. Priorities come before shares, so a team could occupy the whole
 * cluster with a high one. A priority above the default from a limited token therefore counts only within the project,
 * unless the token's grant names a highest priority.
 */
export function scopePriority(
  state: ClusterState,
  plan: JobPlan,
  limits: JobLimits | undefined,
): Pick<Job, 'plan' | 'priorityScope'> {
  const isConfined = limits !== undefined && limits.priority === undefined && plan.priority > DEFAULT_PRIORITY;
  return isConfined && clusterHas(state, 'priorityScopes')
    ? { plan: confinePriority(plan), priorityScope: 'project' }
    : { plan };
}

/**
 * Refuses to create a token whose high priorities would count in the whole cluster, if the caller's own high priorities
 * count only within its project. See `scopePriority`.
 */
export function refuseWiderPriority(
  state: ClusterState,
  caller: Caller,
  grants: readonly Grant[] = [],
): Refusal | null {
  if (caller.kind !== 'token' || !clusterHas(state, 'priorityScopes')) return null;
  const held = { ...caller, grants: (caller.grants ?? []).map((grant) => ({ priority: DEFAULT_PRIORITY, ...grant })) };
  const wider = grants.find((grant) => grant.priority !== undefined && scopeNotHeld(held, grant) !== null);
  if (wider === undefined) return null;
  return refuse('forbidden', `this needs a token with the highest priority ${wider.priority} or more`, 'grants');
}
