import { isolationOf } from '../../jobs/isolation.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';

/**
 * The spec of a child that a job submits itself. It is isolated at least as its parent is: a job in a sandbox could
 * otherwise leave it through a child. What the child leaves open is taken from the parent.
 */
export function isolateChild(parent: JobSpec, child: JobSpec): JobSpec | Refusal {
  const own = isolationOf(parent);
  const chosen = isolationOf(child);
  // If the parent has not chosen either, its machine has, and the state does not know how.
  if (chosen === 'process' && own !== 'process') {
    return refuse(
      'forbidden',
      'isolation: a job submits children as "process" only if it asked for that itself',
      'isolation',
    );
  }
  if (parent.network === 'none' && child.network === 'outgoing') {
    return refuse('forbidden', 'network: a job without a network submits only children without one', 'network');
  }
  if (own === null || own === 'process') return child;
  return {
    ...child,
    ...(chosen === null && { isolation: 'sandbox' as const }),
    ...(parent.network === 'none' && { network: 'none' as const }),
  };
}
