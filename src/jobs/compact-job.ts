import type { JobLimits } from '../access/grants.ts';
import { Memo } from '../base/memo.ts';
import { ownCopy } from '../base/own-copy.ts';
import { type Job, NO_PAST } from './job.ts';
import { raisedMemoryAfter } from './more-memory.ts';
import { confinePriority, planOf, sharePlan, withMemory } from './plan.ts';

const submitters = new Memo<string>(1024);
const allLimits = new Memo<JobLimits>(1024);

/**
 * Restores a job that was stored without its plan. Equal values are shared, so that a million jobs use little memory.
 * @throws as `planOf`
 */
export function compactJob(stored: Job): Job {
  const spec = ownCopy(stored.spec);
  const { submittedBy, past, limits, priorityScope, precaution } = stored;
  const sized = withMemory(planOf(spec), raisedMemoryAfter(past));
  const plan = precaution === undefined ? sized : { ...sized, precaution };
  return {
    ...stored,
    ...(limits && { limits: allLimits.get(JSON.stringify(limits), () => limits) }),
    spec,
    plan: priorityScope === undefined ? sharePlan(plan) : confinePriority(plan),
    submittedBy: submitters.get(submittedBy, () => submittedBy),
    past: past.length === 0 ? NO_PAST : past,
  };
}
