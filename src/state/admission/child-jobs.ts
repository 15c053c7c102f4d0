import { type Refusal, refuse } from '../../base/refusal.ts';
import { isProtectedKey } from '../../content/content-name.ts';
import { isOfProtectedRef, PROTECTED_LABEL } from '../../jobs/caches.ts';
import type { Enclosure } from '../../jobs/group.ts';
import { isolationOf } from '../../jobs/isolation.ts';
import type { LiveJob } from '../../jobs/job.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import type { Caller, JobCaller } from '../access/permissions.ts';
import { projectOfSpec } from '../access/projects.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { refusePrivateSecrets, secretsOf } from '../tables/secrets.ts';
import type { ClusterState } from '../tables/state.ts';

/** What a job may submit with its own token. */

/** A job submits its own children, to its own group or to one that it created. */
export function permitChild(
  state: ClusterState,
  caller: JobCaller,
  { spec: given }: { readonly spec: JobSpec },
): Refusal | null {
  const { limits, plan } = caller.job;
  const spec = limits === undefined ? given : { project: plan.project, ...given };
  if (spec.parent !== caller.job.id) return refuse('forbidden', 'a job can submit only its own children', 'parent');
  const { group } = spec;
  const mayJoin =
    group === undefined || group === caller.job.plan.group || state.groups.get(group)?.createdBy === caller.id;
  if (!mayJoin) return refuse('forbidden', 'a job can submit only to its own group or to one that it created', 'group');
  if (caller.access?.state === 'granted')
    return refusePrivateSecrets({ ...caller.job.spec, inCi: caller.job.inCi }, spec);
  if (!sharesSecrets(caller.job, spec)) {
    return refuse(
      'forbidden',
      'a job can pass on only secrets that it has itself, unless its access is "project"',
      'secrets',
    );
  }
  if (spec.caches === undefined || !isFromOtherProject(caller.job, spec)) return null;
  return refuse('forbidden', 'caches: a job cannot use those of another project through its children', 'caches');
}

/** Caches are what later jobs of a project run. Without the ancestors, a child could get them for its own children. */
export function isFromOtherProject({ plan, fromOtherProject }: LiveJob, child: JobSpec): boolean {
  return fromOtherProject === true || projectOfSpec(child) !== plan.project;
}

/** Whether the caller is a job that must leave protected caches alone. */
export function isUnprotectedJob(state: ClusterState, caller: Caller): boolean {
  return caller.kind === 'job' && clusterHas(state, 'protectedCaches') && !isOfProtectedRef(caller.job.spec);
}

/** @param keys of the caches that such a job wants to change. */
export function refuseProtectedCaches(keys: readonly unknown[]): Refusal | null {
  if (!keys.some(isProtectedKey)) return null;
  return refuse('forbidden', 'caches: only the jobs of protected refs can change protected caches', 'caches');
}

/** The spec of a job that can change protected caches neither itself nor with its token. */
export function asUnprotected(spec: JobSpec): JobSpec | Refusal {
  const written = Array.isArray(spec.caches) ? spec.caches.filter((cache) => cache?.mode !== 'read') : [];
  const { [PROTECTED_LABEL]: _, ...labels } = spec.labels ?? {};
  return (
    refuseProtectedCaches(written.map((cache) => cache?.key)) ?? (isOfProtectedRef(spec) ? { ...spec, labels } : spec)
  );
}

/** For the jobs of a pipeline whose ref is not trusted. They still run, but store no protected cache. */
export function withoutProtectedWrites(spec: JobSpec): JobSpec {
  if (!Array.isArray(spec.caches)) return spec;
  const caches = spec.caches.flatMap((cache) => {
    if (!isProtectedKey(cache?.key)) return cache;
    return cache.mode === 'write' ? [] : { ...cache, mode: 'read' as const };
  });
  return { ...spec, caches };
}

/** A job passes on only secrets that it has itself: a child must not give it those of other jobs of its project. */
function sharesSecrets({ plan, spec }: LiveJob, child: JobSpec): boolean {
  const named = secretsOf(child);
  const own: readonly string[] = spec.secrets ?? [];
  return named.length === 0 || (projectOfSpec(child) === plan.project && named.every(({ name }) => own.includes(name)));
}

/**
 * The spec of a child that a job submits itself. It is isolated at least as its parent is: a job in a sandbox could
 * otherwise leave it through a child. What the child leaves open is taken from the parent.
 */
export function isolateChild(parent: Omit<Enclosure, 'secrets'>, child: JobSpec): JobSpec | Refusal {
  const own = parent.isolation;
  const chosen = isolationOf(child);
  // If the parent has not chosen either, its machine has, and the state does not know how.
  if (chosen === 'process' && own !== 'process') {
    return refuse(
      'forbidden',
      'isolation: a job can submit children as "process" only if it requested that itself',
      'isolation',
    );
  }
  if (parent.network === 'none' && child.network === 'outgoing') {
    return refuse('forbidden', 'network: a job without a network can submit only children without one', 'network');
  }
  if (own === null || own === 'process') return child;
  return {
    ...child,
    ...(chosen === null && { isolation: 'sandbox' as const }),
    ...(parent.network === 'none' && { network: 'none' as const }),
  };
}
