import { type Refusal, refuse } from '../../base/refusal.ts';
import {
  type BarredWriter,
  IMAGE_SPACE,
  isProtectedCache,
  isProtectedKey,
  mayReplaceImage,
  nameKey,
  type NameReference,
} from '../../content/content-name.ts';
import { isOfProtectedRef, PROTECTED_LABEL } from '../../jobs/caches.ts';
import type { Author } from '../../jobs/group.ts';
import type { Job } from '../../jobs/job.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { type Caller, mayIn } from '../access/permissions.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { requiresVerifiedRefs } from '../tables/layer-hooks.ts';
import type { ClusterState } from '../tables/state.ts';

/** This file keeps the code of unprotected refs away from the caches and images of protected refs. */

const PROTECTED_CACHE = refuse(
  'forbidden',
  'caches: only the jobs of protected refs can use protected caches',
  'caches',
);

/**
 * Returns whether a job is barred from the caches and images of protected refs. A job outside CI with `access: project`
 * may use them, because it acts for its submitter, who may use protected variables too.
 */
export function isUnprotectedJob(state: ClusterState, { spec, plan, inCi, trust }: Job): boolean {
  if (trust === undefined ? requiresVerifiedRefs(state, plan.project) : trust !== 'protected') return true;
  return clusterHas(state, 'protectedRefs') && !isOfProtectedRef(spec) && (inCi === true || spec.access !== 'project');
}

/** Returns why a caller may not change the protected caches and images of these projects, or null if it may. */
export function classifyWriter(
  state: ClusterState,
  caller: Caller,
  names: readonly Pick<NameReference, 'project'>[],
): BarredWriter | null {
  if (caller.kind === 'job' && isUnprotectedJob(state, caller.job)) {
    const { spec, inCi, trust } = caller.job;
    return trust === undefined && inCi !== true && spec.access === 'project' ? 'unverified' : 'unprotectedJob';
  }
  const isBarred = (project: string): boolean =>
    requiresVerifiedRefs(state, project) && !mayIn(caller, 'secrets:write', project);
  return names.some(({ project }) => isBarred(project)) ? 'unverified' : null;
}

export function isUnprotectedCaller(state: ClusterState, caller: Caller): boolean {
  return caller.kind === 'job' && isUnprotectedJob(state, caller.job);
}

/**
 * Returns the spec with the label of protected refs removed or inherited, so that a job is protected only if its
 * submitters are. Refuses protected caches that an unprotected job requests for a child.
 * @param author the author of the job's pipeline, if it belongs to a pipeline whose rights are limited
 */
export function limitProtection(
  state: ClusterState,
  caller: Caller,
  author: Author | undefined,
  { spec, keyScope }: { readonly spec: JobSpec; readonly keyScope?: 'group' | undefined },
): JobSpec | Refusal {
  if (!clusterHas(state, 'protectedRefs')) return spec;
  // Malformed commands may have any value here.
  const caches = Array.isArray(spec.caches) ? spec.caches : [];
  const open = caches.filter((cache) => !isProtectedKey(cache?.key));
  const usesProtected = open.length < caches.length;
  // A job can claim any ref for a pipeline that it starts, so a pipeline from an unprotected CI job is never protected.
  // Its jobs lose the protected caches but still run, as after a cache miss.
  if (author?.job?.inCi && !author.job.ofProtectedRef)
    return withoutProtectedLabel(usesProtected ? { ...spec, caches: open } : spec);
  if (isUnprotectedCaller(state, caller)) return usesProtected ? PROTECTED_CACHE : withoutProtectedLabel(spec);
  // A child with `access: project` inherits the label, because it continues the work of its parent. The job of a
  // pipeline, which has a `keyScope`, does not, because the pipeline has a ref of its own.
  const inherits = keyScope === undefined && caller.kind === 'job' && isOfProtectedRef(caller.job.spec);
  return inherits && spec.access === 'project'
    ? { ...spec, labels: { [PROTECTED_LABEL]: 'true', ...spec.labels } }
    : spec;
}

export function withoutProtectedLabel(spec: JobSpec): JobSpec {
  const { [PROTECTED_LABEL]: _, ...labels } = spec.labels ?? {};
  return isOfProtectedRef(spec) ? { ...spec, labels } : spec;
}

/**
 * Refuses a change of protected caches or images.
 * @param changed the names that the writer wants to set or delete
 */
export function refuseProtectedNames(
  { names }: ClusterState,
  writer: BarredWriter,
  changed: readonly NameReference[],
): Refusal | null {
  if (changed.some(isProtectedCache)) return PROTECTED_CACHE;
  const image = changed
    .flatMap((name) => names.get(nameKey(name)) ?? [])
    .find((known) => known.space === IMAGE_SPACE && !mayReplaceImage(writer, known));
  if (image === undefined) return null;
  if (writer === 'unverified') {
    const what = `${image.project}/${image.name}`;
    return refuse('forbidden', `only a maintainer or a protected ref can replace or delete ${what}: use another tag`);
  }
  return refuse(
    'forbidden',
    `a job of an unprotected ref cannot replace or delete ${image.project}/${image.name}, because no such job pushed it: use another tag, or delete it with a token of the project`,
  );
}
