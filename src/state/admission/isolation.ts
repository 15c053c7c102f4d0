import type { Enclosure } from '../../jobs/group.ts';
import { isolationOf } from '../../jobs/isolation.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { type ClusterState, settingsOf } from '../tables/state.ts';

/** The spec with the isolation that the job's queue sets for jobs that do not choose; or a refusal of what it chose. */
export function isolateForQueue(state: ClusterState, spec: JobSpec): JobSpec | Refusal {
  const queue = spec.queue ?? DEFAULT_NAME;
  const { isolation: allowed } = settingsOf(state, queue);
  if (allowed === undefined) return spec;
  const chosen = isolationOf(spec);
  if (chosen === null) {
    const isolation = allowed.find((way) => way !== 'image');
    if (isolation !== undefined) return { ...spec, isolation };
    return refuse('forbidden', `image: the queue ${queue} allows only jobs with an image`, 'image');
  }
  if (allowed.includes(chosen)) return spec;
  const field = chosen === 'image' ? 'image' : 'isolation';
  return refuse('forbidden', `${field}: the queue ${queue} allows only ${allowed.join(', ')}`, field);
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
