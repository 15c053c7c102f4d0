import { secretKey } from '../../access/secret.ts';
import { hash32 } from '../../base/hash.ts';
import type { Timestamp } from '../../base/time.ts';
import type { Job } from '../../jobs/job.ts';
import { resultKeyOf, systemAt, tainted } from '../../jobs/reusable-job.ts';
import type { ResultKey } from '../../jobs/reuse.ts';
import { rightsOfJob } from '../access/permissions.ts';
import { hasOpenWork } from '../tables/layer-hooks.ts';
import { memoryRuleOf } from '../tables/queries.ts';
import { secretsOf } from '../tables/secrets.ts';
import type { ClusterState } from '../tables/state.ts';

/**
 * Returns a number that changes whenever a secret of the job is set. That holds even if a secret gets an earlier value
 * back, because each encryption has a new nonce.
 */
export function secretsVersionOf({ secrets }: ClusterState, { spec, plan: { project } }: Job): number {
  return hash32(
    secretsOf(spec)
      .map(({ name }) => secrets.get(secretKey({ project, name }))?.sealed)
      .join(' '),
  );
}

/** Whether a job's secrets, its queue's rule for memory and its dependencies' outputs are still those of its key. */
export function isKeyCurrent(state: ClusterState, job: Job, { readAt, secretsVersion, facts }: ResultKey): boolean {
  if (memoryRuleOf(state, job.plan.queue) !== facts.memoryRule) return false;
  const wasRetried = job.spec.inputs?.outputsOf?.some(
    ({ job: id }) => state.jobs.has(id) || (state.revived.get(id)?.index ?? 0) > readAt,
  );
  return wasRetried !== true && secretsVersionOf(state, job) === secretsVersion;
}

/**
 * Taints a job whose attempt ends, if that attempt may have seen something that its key does not cover. A child or
 * a test run that has not ended counts too, because its end could no longer taint the job.
 */
export function taintedIfOutdated<Marked extends Job>(state: ClusterState, job: Marked, at: Timestamp): Marked {
  const key = resultKeyOf(job);
  if (key === undefined) return job;
  const hasLostAccess = rightsOfJob(state, job, at).access?.state === 'ended';
  const isCovered = isKeyCurrent(state, job, key) && !hasSystemChanged(state, job) && !hasLostAccess;
  return isCovered && state.relations.countChildrenOf(job.id) === 0 && !hasOpenWork(state, job.id) ? job : tainted(job);
}

/**
 * Whether any attempt of a job began on another system than the one that the machine of its last attempt reports now.
 * Earlier attempts count, because the last one may have used their children.
 */
function hasSystemChanged({ runners }: ClusterState, { past, spec }: Job): boolean {
  const last = past.at(-1);
  const runner = last && runners.get(last.runner);
  const current = runner === undefined ? last?.system : systemAt(runner, spec);
  return past.some(({ system }) => system !== undefined && system !== current);
}
