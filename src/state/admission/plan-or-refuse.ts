import { Rejection } from '../../base/errors.ts';
import { type JobPlan, planOf, sharePlan } from '../../jobs/plan.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { OUTCOMES } from '../checks/attempt-end-checks.ts';
import { isCount, isName, isNewJobId, isTime, listOf, oneOf, orNull, shape } from '../checks/checks.ts';
import { isResources } from '../checks/field-checks.ts';

const isTimeOrNull = orNull(isTime);
const isNameOrNull = orNull(isName);
const isJobIdOrNull = orNull(isNewJobId);
const isDependencies = listOf(
  LIMITS.dependencies,
  shape({ job: isNewJobId, on: oneOf('succeeded', 'failed', 'finished') }),
);
const isOutcomes = listOf(OUTCOMES.length, oneOf(...OUTCOMES));

/**
 * The plan of a spec. The edge has validated the spec; a malformed one in the log is refused by every replica alike.
 */
export function planOrRefuse(spec: JobSpec): JobPlan | Refusal {
  try {
    const plan = planOf(spec);
    if (isValidPlan(plan)) return sharePlan(plan);
  } catch (error) {
    if (error instanceof Rejection) return refuse('invalidRequest', error.message);
  }
  return refuse('invalidRequest', 'the spec is malformed');
}

/** Whether the sums, keys and times that are computed from a plan are integers within their range. */
function isValidPlan(plan: JobPlan): boolean {
  const { priority, retry, timeoutMs, idleTimeoutMs, queueTimeoutMs, notBefore } = plan;
  return (
    isCount(priority) &&
    priority <= LIMITS.priorityMax &&
    isName(plan.project) &&
    isName(plan.queue) &&
    isResources(plan.demand) &&
    isTimeOrNull(timeoutMs) &&
    isTimeOrNull(idleTimeoutMs) &&
    isTimeOrNull(queueTimeoutMs) &&
    isTimeOrNull(notBefore) &&
    isTime(plan.retentionMs) &&
    isDependencies(plan.dependsOn) &&
    isJobIdOrNull(plan.parent) &&
    (plan.awaitedBy === undefined || isNewJobId(plan.awaitedBy)) &&
    isJobIdOrNull(plan.group) &&
    isNameOrNull(plan.resourceGroup) &&
    isCount(retry.max) &&
    isCount(retry.lostMax) &&
    isOutcomes(retry.on) &&
    (retry.exitCodes === null || Array.isArray(retry.exitCodes)) &&
    isTime(retry.backoff.initialMs) &&
    isTime(retry.backoff.factor) &&
    isTime(retry.backoff.maxMs)
  );
}
