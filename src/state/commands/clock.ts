import type { GroupId, JobId, NodeId } from '../../base/ids.ts';
import { withPrecaution } from '../../jobs/interruptions.ts';
import { expireJob, extendClaim, releaseJob } from '../../jobs/lifecycle.ts';
import { asLost } from '../../test-runs/test-run.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { DONE } from '../checks/command-result.ts';
import type { Due } from '../tables/due-times.ts';
import { removeRunner } from '../cluster/members.ts';
import { releasePermits } from '../jobs/leased-permits.ts';
import { removePipeline } from '../pipelines/pipelines.ts';
import { isLive } from '../tables/state.ts';
import type { StateTable } from '../tables/tables.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the leader, when something is due: releases of jobs, queue timeouts, the expiry of records. */
export interface ClockCommand {
  readonly kind: 'clock';
}

/** Due things that one command processes, so that no entry takes long. The leader proposes the next one at once. */
const DUE_PER_CLOCK = 1000;

export const clock: CommandDefinition<ClockCommand> = {
  kind: 'clock',
  isValid: fieldsOf<ClockCommand>({}),
  scope: null,
  system: 'may',
  apply(changes) {
    const { due } = changes.state;
    for (let done = 0; done < DUE_PER_CLOCK; done += 1) {
      const first = due.first();
      if (first === null || first.at > changes.now.at) break;
      due.delete(first.kind, first.key);
      carryOut(changes, first);
    }
    return DONE;
  },
};

function carryOut(changes: ChangeSet, { kind, key }: Due): void {
  switch (kind) {
    case 'job':
      return carryOutJob(changes, key as JobId);
    case 'claim':
      return reviewClaim(changes, key as JobId);
    case 'runner':
    case 'workerCredential':
      return removeRunner(changes, key as NodeId, 'lost');
    case 'leasedPermits':
      return releasePermits(changes, key);
    case 'testRun':
      return expireTestRun(changes, key);
    case 'pipeline':
      return removePipeline(changes, key as GroupId);
    default:
      return expire(changes, kind, key);
  }
}

function expireTestRun(changes: ChangeSet, id: string): void {
  const run = changes.state.testRuns.get(id);
  if (run?.state === 'running') changes.putTestRun(asLost(run, 'its program stopped reporting', changes.now.at));
  else if (run !== undefined) changes.removeTestRun(run);
}

function expire(changes: ChangeSet, kind: StateTable, key: string): void {
  const table = changes.state.tables.get(kind);
  if (table !== undefined) changes.put(table, key, null);
}

/**
 * Extends the claim of a job while attempts that were stopped for it have not ended, as while their outputs are stored.
 */
function reviewClaim(changes: ChangeSet, id: JobId): void {
  const { state, now } = changes;
  const job = state.jobs.get(id);
  if (job?.state !== 'queued' || job.claim === undefined) return;
  const victims = [...(state.allocations.get(job.claim.runner)?.jobs ?? [])].filter((victim) => {
    const live = state.jobs.get(victim);
    return live !== undefined && isLive(live) && live.preempt?.by === id;
  });
  if (victims.length === 0) changes.giveUpClaim(id);
  else changes.putJob(job, extendClaim(job, job.claim, now));
}

function carryOutJob(changes: ChangeSet, id: JobId): void {
  const job = changes.state.jobs.get(id);
  if (job?.state === 'waiting') changes.putJob(job, releaseJob(job, changes.now));
  if (job?.state !== 'queued') return;
  const { now } = changes;
  changes.putJob(job, job.precaution ? withPrecaution({ ...job, index: now.index }, null) : expireJob(job, now));
}
