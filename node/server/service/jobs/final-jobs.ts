import type { Principal } from '../../../../src/access/auth.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { levelHas } from '../../../../src/base/features.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import { type FinalJob, isFinal } from '../../../../src/jobs/job.ts';
import { levelOf } from '../../../../src/state/tables/cluster-level.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { purgedJob } from '../../../../src/state/commands/purge.ts';
import type { DependencyOutcome } from '../../../../src/state/commands/retry.ts';
import type { Replica } from '../../replica/replica.ts';
import type { JobStore } from './job-store.ts';
import { throwIfRefused } from '../../replica/throw-if-refused.ts';

export interface FinalJobDependencies {
  readonly replica: Replica;
  readonly jobs: JobStore;
}

/** How often a command is proposed again because other jobs were purged while its job was read. */
const PURGE_CONFLICTS = 10;

/**
 * Gives a final job another attempt. The command names how the dependencies of the job ended, and is proposed again if
 * one of them ends in the same moment.
 * @throws Rejection `notFound`, `wrongState`
 */
export function retryJob(parts: FinalJobDependencies, by: Principal, id: JobId): Promise<void> {
  return proposeAbout(parts, by, id, 'retried', async (record, readAt) => {
    const level = levelOf(parts.replica.state);
    const outcomes = levelHas(level, 'retryWithDependencies') && { outcomes: await outcomesFor(record, parts) };
    return { kind: 'retry', job: id, record, ...outcomes, ...(levelHas(level, 'jobDeletion') && { readAt }) };
  });
}

/** @throws Rejection `notFound`, `wrongState`, `needsUpgrade` */
export function deleteJob(parts: FinalJobDependencies, by: Principal, id: JobId): Promise<void> {
  return proposeAbout(parts, by, id, 'deleted', (record, readAt) => ({
    kind: 'deleteJob',
    purged: purgedJob(record, record),
    readAt,
  }));
}

/** Apply cannot read final jobs, so a command carries what was read here. It is refused as `conflict` if that is outdated. */
async function proposeAbout(
  { replica, jobs }: FinalJobDependencies,
  by: Principal,
  id: JobId,
  participle: 'retried' | 'deleted',
  commandOf: (record: FinalJob, readAt: number) => Command | Promise<Command>,
): Promise<void> {
  await replica.barrier();
  for (let conflicts = 0; ; conflicts += 1) {
    const readAt = replica.applier.applied;
    const record = await jobs.get(id);
    if (!isFinal(record))
      throw new Rejection('wrongState', `the job is ${record.state}: only a final job can be ${participle}`);
    const results = await replica.propose(by, [await commandOf(record, readAt)]);
    const isConflict = results.some((result) => !result.ok && result.code === 'conflict');
    if (isConflict && conflicts < record.plan.dependsOn.length + PURGE_CONFLICTS) continue;
    return throwIfRefused(results);
  }
}

async function outcomesFor(
  { plan }: FinalJob,
  { replica, jobs }: FinalJobDependencies,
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
