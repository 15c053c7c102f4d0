import { isSecretOfProtectedVariable } from '../../access/secret.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import { isProtectedKey } from '../../content/content-name.ts';
import { isOfProtectedRef } from '../../jobs/caches.ts';
import type { Job } from '../../jobs/job.ts';
import { hasLocalChanges, isMirrorCache, LOCAL_CHANGES_LABEL, type RefTrust } from '../../jobs/ref-trust.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { POOL_LABEL } from '../../matching/worker.ts';
import { parseConstraint } from '../../resources/constraint.ts';
import type { Caller } from '../access/permissions.ts';
import { projectOfSpec } from '../access/projects.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { requiresVerifiedRefs } from '../tables/layer-hooks.ts';
import { secretsOf } from '../tables/secrets.ts';
import type { ClusterState } from '../tables/state.ts';
import { planOrRefuse } from './planning.ts';
import { withoutProtectedLabel } from './protected-refs.ts';

/**
 * This file decides what a job may use, given its `RefTrust`. A job gets that from its group, or from the job that
 * submits it. Only the cluster adds jobs to such a group, so no client can put its own code in the place of a commit.
 */

export interface TrustedSpec extends Pick<Job, 'trust'> {
  readonly spec: JobSpec;
}

interface TrustRequest {
  readonly spec: JobSpec;
  readonly byCluster?: true | undefined;
}

export const MIRROR_CACHE = refuse('forbidden', 'only the cluster writes the cache of a connected repository');
const PROTECTION_LOST = refuse(
  'forbidden',
  'labels: the ref has lost its protection, so start a new pipeline',
  'labels',
);
const ONLY_VERIFIED = 'only for the protected refs of its connected repositories';

/**
 * Returns the trust of a new job, and its spec without what that trust does not allow.
 * @param given the trust of a job that a layer submits itself
 */
export function limitToTrust(
  state: ClusterState,
  { spec: asked, byCluster }: TrustRequest,
  by: Caller,
  given: RefTrust | undefined,
): TrustedSpec | Refusal {
  if (!clusterHas(state, 'repositories')) return { spec: asked };
  const parent = by.kind === 'job' ? by.job : null;
  const group = asked.group === undefined ? undefined : state.groups.get(asked.group);
  const ofGroup = group?.trust;
  if (ofGroup !== undefined && !byCluster && parent?.plan.group !== asked.group)
    return refuse('forbidden', 'group: only the cluster adds jobs to the pipeline of a connected repository', 'group');
  if (given === undefined && Array.isArray(asked.caches) && asked.caches.some((cache) => isMirrorCache(cache?.key)))
    return MIRROR_CACHE;
  const isChanged = (parent !== null && hasLocalChanges(parent.spec)) || group?.rights?.job?.hasLocalChanges === true;
  const placed = parent?.trust === undefined ? asked : withPoolsOf(parent, asked);
  const spec = isChanged ? withLocalChanges(placed) : placed;
  const trust = given ?? (parent === null ? ofGroup : parent.trust);
  if (trust === 'protected') return { spec, trust };
  if (trust === undefined && !requiresVerifiedRefs(state, projectOfSpec(spec))) return { spec };
  const plan = planOrRefuse(spec);
  if (isRefusal(plan)) return plan;
  const limited = refuseProtectedVariables(spec) ?? withoutProtection(spec);
  if (isRefusal(limited)) return limited;
  // The ref may get its protection back, and later jobs would then trust what this one has made without it.
  if (byCluster && ofGroup === 'unprotected' && isOfProtectedRef(spec)) return PROTECTION_LOST;
  return { spec: trust === 'fork' ? withoutSharedState(limited) : limited, ...(trust && { trust }) };
}

/** Returns whether the project lets a job with this trust use what belongs to protected refs. */
export function mayUseProtection(state: ClusterState, { spec, trust }: TrustedSpec): boolean {
  return trust === undefined ? !requiresVerifiedRefs(state, projectOfSpec(spec)) : trust === 'protected';
}

/** Refuses to retry a job that was submitted as protected before its project demanded verified refs, or its ref lost the protection. */
export function refuseUnverifiedRetry(state: ClusterState, job: Job): Refusal | null {
  const ofGroup = job.plan.group === null ? undefined : state.groups.get(job.plan.group)?.trust;
  if (mayUseProtection(state, job) && ofGroup !== 'unprotected') return null;
  const { spec, hasProtectedResults } = job;
  const isProtected =
    hasProtectedResults === true ||
    isOfProtectedRef(spec) ||
    refuseProtectedVariables(spec) !== null ||
    withoutProtection(spec).caches?.length !== spec.caches?.length;
  return isProtected
    ? refuse('forbidden', `the job ran as protected, which the project allows ${ONLY_VERIFIED}`)
    : null;
}

/** Returns a spec without the parts that `limitToTrust` may add or remove for this job. */
export function withoutPartsOfTrust(state: ClusterState, job: TrustedSpec, spec: JobSpec): JobSpec {
  const { trust } = job;
  const open = mayUseProtection(state, job) ? spec : withoutProtection(spec);
  if (trust === undefined) return open;
  const constraints = (spec.constraints ?? []).filter((text) => parseConstraint(text).label !== POOL_LABEL);
  return { ...(trust === 'fork' ? withoutSharedState(open) : open), constraints };
}

/** Gives a child its parent's constraints on pools, which keep the work of a repository off the machines for forks. */
function withPoolsOf(parent: Job, child: JobSpec): JobSpec {
  const { constraints = [] } = child;
  const inherited = (parent.spec.constraints ?? []).filter((text) => parseConstraint(text).label === POOL_LABEL);
  // The caller refuses a malformed spec.
  if (inherited.length === 0 || !Array.isArray(constraints)) return child;
  return { ...child, constraints: [...new Set([...constraints, ...inherited])] };
}

function withLocalChanges(spec: JobSpec): JobSpec {
  return { ...spec, labels: { ...spec.labels, [LOCAL_CHANGES_LABEL]: 'true' } };
}

function refuseProtectedVariables(spec: JobSpec): Refusal | null {
  const found = secretsOf(spec).find(({ name }) => isSecretOfProtectedVariable(name));
  if (found === undefined) return null;
  return refuse('forbidden', `secrets: the project provides ${found.name} ${ONLY_VERIFIED}`, 'secrets');
}

/** Removes the label and the caches of protected refs. The job still runs, as after a cache miss. */
function withoutProtection(spec: JobSpec): JobSpec {
  const { caches } = spec;
  const open = Array.isArray(caches) && { caches: caches.filter((cache) => !isProtectedKey(cache?.key)) };
  return withoutProtectedLabel({ ...spec, ...open });
}

/** Removes the fields through which a job affects later jobs of its project, or reads what earlier ones have left. */
function withoutSharedState({ caches: _caches, reuse: _reuse, resourceGroup: _group, ...spec }: JobSpec): JobSpec {
  return spec;
}
