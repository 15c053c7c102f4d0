import {
  anyOf,
  type Check,
  type ChecksOf,
  isAmount,
  isAnyJobId,
  isCount,
  isName,
  isNewJobId,
  isString,
  listOf,
  oneOf,
  optional,
  orNull,
  recordOf,
  shape,
} from '../../base/checks.ts';
import type { JobId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import type { EndedAttempt, LookUpJob } from '../../jobs/job.ts';
import { releaseJob, succeedAsReused } from '../../jobs/lifecycle.ts';
import { resultKeyOf, tainted } from '../../jobs/reusable-job.ts';
import { KEY_PART_KINDS, type KeyFacts, type Miss, MISS_CAUSES, type ResultKey } from '../../jobs/reuse.ts';
import { isEndedAttempt } from '../admission/field-checks.ts';
import { replaceResults } from '../tables/replaced-results.ts';
import { isKeyCurrent } from '../jobs/result-keys.ts';
import { DONE } from '../tables/change-set.ts';
import { logKey } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';
import { findJob, putStep } from './attempts.ts';
import { defineLogCommand } from './definition.ts';

/** The leader proposes these commands for jobs that ask for reuse. `src/jobs/reuse.ts` has an overview. */

const isResultKey = shape({
  hash: isName,
  facts: shape({
    outputs: listOf(LIMITS.dependencies, orNull(isName)),
    images: listOf(1 + LIMITS.services, isString),
    secrets: recordOf(isName),
    memoryRule: isName,
    version: orNull(isName),
  } satisfies ChecksOf<KeyFacts>),
  readAt: isCount,
  secretsVersion: isCount,
} satisfies ChecksOf<ResultKey>);

const isMiss = shape({
  cause: oneOf(...MISS_CAUSES),
  earlier: optional(isNewJobId),
  changes: optional(listOf(LIMITS.reuseChanges, shape({ kind: oneOf(...KEY_PART_KINDS), name: isString }))),
  hasMoreChanges: optional(oneOf(true)),
  detail: optional(isString),
} satisfies ChecksOf<Miss>);

const LOG_EXTENT = { at: isCount, times: isCount, stdout: isCount, stderr: isCount };
const isLogLocation = anyOf(shape({ ...LOG_EXTENT, blob: isName }), shape({ ...LOG_EXTENT, bytes: isString }));

const WAITING_JOB = {
  job: isAnyJobId,
  /** The `index` of the job's record when its look-up began. */
  index: isCount,
};

const BY_LEADER = { feature: 'spec.reuse', scope: null, system: 'may' } as const;

/** Lets a job succeed with the result of an equal one. */
export const reuseResult = defineLogCommand({
  kind: 'reuseResult',
  fields: {
    ...WAITING_JOB,
    key: isResultKey,
    /** The equal job, with its last attempt and the log of that. Final jobs are not in memory. */
    source: isNewJobId,
    attempt: isEndedAttempt as Check<EndedAttempt>,
    log: orNull(isLogLocation),
    ranMs: isAmount,
  },
  ...BY_LEADER,
  apply(changes, { key, source, attempt, log, ranMs, ...named }) {
    const { state, now } = changes;
    const job = findWaiting(state, named);
    if (isRefusal(job)) return job;
    const wasDiscarded = (state.cacheDiscards.get(job.plan.project)?.index ?? 0) > key.readAt;
    if (wasDiscarded || !isKeyCurrent(state, job, key)) return refuse('conflict', 'the key of the job is outdated');
    if (job.past.length > 0) return refuse('wrongState', 'a job that is retried runs again');
    if (log !== null) changes.putLog(logKey(job.id, 1), log);
    return putStep(changes, job, succeedAsReused(job, attempt, { kind: 'hit', source, ranMs }, now));
  },
});

/** Queues a job for which there is no result. */
export const missResult = defineLogCommand({
  kind: 'missResult',
  fields: { ...WAITING_JOB, key: optional(isResultKey), miss: isMiss },
  ...BY_LEADER,
  apply(changes, { key, miss, ...named }) {
    const job = findWaiting(changes.state, named);
    if (isRefusal(job)) return job;
    const reuse = { kind: 'miss', miss, ...(key && { key }) } as const;
    if (key !== undefined && miss.cause !== 'new' && miss.cause !== 'changed')
      replaceResults(changes, { ...job, reuse }, key.readAt);
    return putStep(changes, job, releaseJob({ ...job, reuse }, changes.now));
  },
});

/** Records that a job waits for an equal one. It is looked up again when that one has ended. */
export const awaitEqualJob = defineLogCommand({
  kind: 'awaitEqualJob',
  fields: { ...WAITING_JOB, equal: isNewJobId },
  ...BY_LEADER,
  apply(changes, { equal, ...named }) {
    const job = findWaiting(changes.state, named);
    return isRefusal(job) ? job : putStep(changes, job, { ...job, equal, index: changes.now.index });
  },
});

/** Keeps other jobs from reusing the result of a job. A member proposes this before it lets a client into the job. */
export const taintResult = defineLogCommand({
  kind: 'taintResult',
  fields: { job: isAnyJobId },
  ...BY_LEADER,
  apply(changes, { job: id }) {
    const job = findJob(changes, id);
    if (isRefusal(job) || resultKeyOf(job) === undefined) return DONE;
    return putStep(changes, job, { ...tainted(job), index: changes.now.index });
  },
});

function findWaiting(
  { jobs }: ClusterState,
  { job: id, index }: { readonly job: JobId; readonly index: number },
): LookUpJob | Refusal {
  const job = jobs.get(id);
  if (job?.state === 'waiting' && job.why === 'reuse' && job.index === index) return job;
  return refuse('wrongState', 'the job has changed since its look-up began');
}
