import { LIMITS } from '../../base/limits.ts';
import type { Timestamp } from '../../base/time.ts';
import { exactSize } from '../../base/units.ts';
import { deploymentAround } from '../../jobs/debug-copy.ts';
import type { AttemptEnd, EndedAttempt, Job } from '../../jobs/job.ts';
import {
  allowedMemoryOf,
  DECLARED_SIZE_LABEL,
  grownMemory,
  maxMemoryOf,
  ranOutOfMemory,
  specWithRaisedMemory,
} from '../../jobs/more-memory.ts';
import { withMemory } from '../../jobs/plan.ts';
import { demandOverLimit, whyNoMachine } from '../admission/planning.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { type ClusterState, queueSettingsOf } from '../tables/state.ts';

/**
 * Returns the failed end of a command that has ignored the kill of a subprocess. Clients would take its exit code for a
 * success, and later jobs its outputs for complete.
 */
function asKilled({ outputs: _, ...end }: AttemptEnd): AttemptEnd {
  return { ...end, outcome: 'failed', exitCode: null, signal: 'SIGKILL' };
}

/**
 * Decides whether a job that has run out of memory is retried with more. It is not if it would then wait for ever.
 * A job that has a maximum or has declared its memory fails even if only a subprocess was killed.
 * @returns the end of the attempt, with the memory of the next one, or with the reason why that gets no more
 */
export function withNextMemory(
  state: ClusterState,
  job: Job,
  reported: AttemptEnd,
  now: Timestamp,
): AttemptEnd & Pick<EndedAttempt, 'nextMemoryBytes'> {
  if (!ranOutOfMemory(reported) || !clusterHas(state, 'memoryRetries')) return reported;
  const { spec, plan, past } = job;
  const maxBytes = maxMemoryOf(spec, queueSettingsOf(state, plan.queue).retryMemoryBytes);
  const isStrict = maxBytes !== undefined || spec.labels?.[DECLARED_SIZE_LABEL] !== undefined;
  const end = isStrict && reported.outcome === 'succeeded' ? asKilled(reported) : reported;
  if (maxBytes === undefined || end.outcome !== 'failed') return end;
  const without = (why: string): AttemptEnd => ({ ...end, reason: `${end.reason}; it gets no more memory: ${why}` });
  const hasAsked = maxMemoryOf(spec, undefined) !== undefined;
  if (!hasAsked && deploymentAround(job) !== undefined) return without('its queue repeats no part of a deployment');
  const bytes = allowedMemoryOf(specWithRaisedMemory(spec, past));
  if (bytes === 0) return without('it requests none that could be doubled');
  if (bytes >= maxBytes) return without(`its maximum is ${exactSize(maxBytes)}`);
  if (past.length + 1 >= LIMITS.attempts) return without(`it had ${LIMITS.attempts} attempts (attempts)`);
  const nextMemoryBytes = grownMemory(bytes, maxBytes);
  const larger = withMemory(plan, nextMemoryBytes);
  const infeasible = whyNoMachine(state, larger, now) ?? demandOverLimit(state, larger);
  return infeasible === null ? { ...end, nextMemoryBytes } : without(infeasible.message);
}
