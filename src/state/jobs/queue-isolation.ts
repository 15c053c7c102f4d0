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
