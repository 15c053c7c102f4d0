import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Enclosure } from '../../jobs/group.ts';
import { isolationOf } from '../../jobs/isolation.ts';
import type { LiveJob } from '../../jobs/job.ts';
import { isWithinReusableJob } from '../../jobs/reusable-job.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import type { JobCaller } from '../access/permissions.ts';
import { projectOfSpec } from '../access/projects.ts';
import { refusePrivateSecrets, secretsOf } from '../tables/secrets.ts';
import type { ClusterState } from '../tables/state.ts';

/** This file decides what a job may submit with its own token. */

/**
 * Returns why a job may not submit a spec, or null if it may. A job submits only its own children, and only to its own
 * group or to one that it created.
 */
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
  if (caller.access?.state === 'granted') {
    const outsideKey = isWithinReusableJob(caller.job) ? refuseOtherSecrets(caller.job, spec) : null;
    return outsideKey ?? refusePrivateSecrets({ ...caller.job.spec, inCi: caller.job.inCi }, spec);
  }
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

/** Refuses a child that names a secret which its parent does not use, and which the key of no ancestor covers. */
function refuseOtherSecrets({ spec }: LiveJob, child: JobSpec): Refusal | null {
  const own = new Set(secretsOf(spec).map(({ name }) => name));
  const other = secretsOf(child).find(({ name }) => !own.has(name));
  if (other === undefined) return null;
  const why = `a job that asks for reuse can pass on only secrets that it has itself, not ${other.name}`;
  return refuse('forbidden', `secrets: ${why}`, other.field);
}

/**
 * Returns whether a child's project differs from that of any of its ancestors. Such a child may use no caches, because
 * later jobs of the project run what the caches contain. If only the parent counted, a child could reach the caches
 * through its own children.
 */
export function isFromOtherProject({ plan, fromOtherProject }: LiveJob, child: JobSpec): boolean {
  return fromOtherProject === true || projectOfSpec(child) !== plan.project;
}

/**
 * Returns whether the parent has every secret that the child names. Otherwise a job could obtain the secrets of other
 * jobs of its project through a child.
 */
function sharesSecrets({ plan, spec }: LiveJob, child: JobSpec): boolean {
  const named = secretsOf(child);
  const own: readonly string[] = spec.secrets ?? [];
  return named.length === 0 || (projectOfSpec(child) === plan.project && named.every(({ name }) => own.includes(name)));
}

/**
 * Returns the spec of a child that a job submits itself, isolated at least as strictly as the parent. A job in a
 * sandbox could otherwise escape through a child. Settings that the child omits are taken from the parent.
 */
export function isolateChild(parent: Omit<Enclosure, 'secrets'>, child: JobSpec): JobSpec | Refusal {
  const own = parent.isolation;
  const chosen = isolationOf(child);
  // If the parent chose no isolation, its machine may have sandboxed it without the state knowing. So only a parent
  // that explicitly asked for `process` may submit such a child.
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
