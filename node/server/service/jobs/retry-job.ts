import type { Principal } from '../../../../src/access/auth.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import { type FinalJob, isFinal } from '../../../../src/jobs/job.ts';
import { levelOf } from '../../../../src/state/tables/cluster-level.ts';
import { type DependencyOutcome, RETRY_WITH_DEPENDENCIES } from '../../../../src/state/commands/retry.ts';
import type { Replica } from '../../replica/replica.ts';
import type { JobStore } from './job-store.ts';
import { throwIfRefused } from '../../replica/throw-if-refused.ts';

export interface RetryDependencies {
  readonly replica: Replica;
  readonly jobs: JobStore;
}

/**
 * Gives a final job another attempt. Apply cannot read final jobs, so the command names how the dependencies of the job
 * ended. If one of them ends in the same moment, the command is refused as `conflict` and proposed again.
 * @throws Rejection `notFound`, `wrongState`
 */
export async function retryJob({ replica, jobs }: RetryDependencies, by: Principal, id: JobId): Promise<void> {
  await replica.barrier();
  for (let conflicts = 0; ; conflicts += 1) {
    const record = await jobs.get(id);
    if (!isFinal(record))
      throw new Rejection('wrongState', `the job is ${record.state}: only a final job can be retried`);
    const hasOutcomes = levelOf(replica.state) >= RETRY_WITH_DEPENDENCIES;
    const outcomes = hasOutcomes ? { outcomes: await outcomesFor(record, { replica, jobs }) } : {};
    const results = await replica.propose(by, [{ kind: 'retry', job: id, record, ...outcomes }]);
    const isConflict = results.some((result) => !result.ok && result.code === 'conflict');
    if (isConflict && conflicts < record.plan.dependsOn.length) continue;
    return throwIfRefused(results);
  }
}

async function outcomesFor(
  { plan }: FinalJob,
  { replica, jobs }: RetryDependencies,
): Promise<readonly DependencyOutcome[]> {
  const outcomes: DependencyOutcome[] = [];
  for (const { job: id } of plan.dependsOn) {
    if (replica.state.jobs.has(id)) continue;
    const job = await jobs.find(id);
    if (job === null) outcomes.push({ job: id, state: null });
    else if (isFinal(job)) outcomes.push({ job: id, state: job.state });
  }
  return outcomes;
}
