import { isNewJobId, isTime, listOf } from '../../base/checks.ts';
import { assert, unreachable } from '../../base/errors.ts';
import type { JobId, NodeId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import { withPrecaution } from '../../jobs/interruptions.ts';
import { expireJob, extendClaim, releaseJob } from '../../jobs/lifecycle.ts';
import { restartWait } from '../../jobs/restart-wait.ts';
import { dueTimesAlreadyFired, type Schedule, type Timing } from '../../schedules/schedule.ts';
import { removeRunner } from '../cluster/removal.ts';
import { releasePermits, restartLeases } from '../jobs/lost-attempts.ts';
import { type ChangeSet, DONE } from '../tables/change-set.ts';
import type { Due } from '../tables/due-times.ts';
import { hooksOf } from '../tables/layer-hooks.ts';
import { isLive } from '../tables/state.ts';
import type { StateTable } from '../tables/tables.ts';
import { defineLogCommand } from './definition.ts';

/**
 * The number of due items that one command processes, so that no entry takes long. The leader proposes the next command
 * at once.
 */
const DUE_PER_CLOCK = 1000;

/** Processes what is due: releases of jobs, queue timeouts and the expiry of records. The leader proposes this. */
export const clock = defineLogCommand({
  kind: 'clock',
  fields: {},
  scope: null,
  system: 'may',
  apply(changes) {
    const { due } = changes.state;
    for (let done = 0; done < DUE_PER_CLOCK; done += 1) {
      const first = due.first();
      if (first === null || first.at > changes.now.at) break;
      due.delete(first.kind, first.key);
      handleDue(changes, first);
    }
    return DONE;
  },
});

function handleDue(changes: ChangeSet, { kind, key }: Due<StateTable | 'claim'>): void {
  switch (kind) {
    case 'job':
      return handleDueJob(changes, key as JobId);
    case 'claim':
      return reviewClaim(changes, key as JobId);
    case 'runner':
    case 'workerCredential':
      return removeRunner(changes, key as NodeId, 'lost');
    case 'leasedPermits':
      return releasePermits(changes, key);
    default:
      return expire(changes, kind, key);
  }
}

function expire(changes: ChangeSet, kind: StateTable, key: string): void {
  const ofLayer = hooksOf(changes.state).find((layer) => layer.expire?.[kind] !== undefined)?.expire?.[kind];
  if (ofLayer !== undefined) return ofLayer(changes, key);
  const table = changes.state.tables.get(kind);
  assert(table !== undefined, 'a record that is due belongs to a table of the state');
  changes.put(table, key, null);
}

/**
 * Extends the claim of a job while attempts that were stopped for it have not ended, for example because their outputs
 * are being stored. Otherwise gives the claim up.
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

function handleDueJob(changes: ChangeSet, id: JobId): void {
  const job = changes.state.jobs.get(id);
  if (job?.state === 'waiting') changes.putJob(job, releaseJob(job, changes.now));
  if (job?.state !== 'queued') return;
  const { now } = changes;
  changes.putJob(job, job.precaution ? withPrecaution({ ...job, index: now.index }, null) : expireJob(job, now));
}

/**
 * The smallest difference for which the time of the log is set back. Smaller ones disappear because the leader lets the
 * time pass more slowly.
 */
export const SET_BACK_FROM_MS = 10_000;

/**
 * Sets the cluster's clock (`ClusterRecord.clock`) back, which nothing else does. The leader proposes this when that
 * clock is far ahead of the clocks of most voters, and then restarts the waits of jobs with `restartWaits`.
 */
export const setClock = defineLogCommand({
  kind: 'setClock',
  fields: { at: isTime },
  feature: 'clockCorrection',
  scope: null,
  system: 'may',
  apply(changes, { at }) {
    const { state, now } = changes;
    if (state.cluster === null) return refuse('wrongState', 'there is no cluster yet');
    // Another leader may have set the clock back meanwhile, so the difference is checked again.
    if (state.cluster.clock - at < SET_BACK_FROM_MS) return DONE;
    const { lostPace: _, ...cluster } = state.cluster;
    state.cluster = { ...cluster, clock: at };
    // What follows in this entry must not use the time that was ahead.
    changes.now = { ...now, at };
    restartLeases(changes);
    // The keys are sorted, because the order in memory is not the same at every replica.
    for (const key of [...state.schedules.keys()].toSorted()) {
      const schedule = state.schedules.get(key);
      if (schedule === undefined) continue;
      const timing: Timing = isPlannedFor(schedule, at) ? schedule.timing : { state: 'unplanned', after: at };
      const firedEarly = dueTimesAlreadyFired(schedule, at);
      if (timing === schedule.timing && firedEarly.length === 0) continue;
      changes.putSchedule({ ...schedule, timing, firedEarly, index: now.index });
    }
    return DONE;
  },
});

/** Returns whether the timing of a schedule is still right after the time was set back to `at`. */
function isPlannedFor({ timing }: Schedule, at: Timestamp): boolean {
  switch (timing.state) {
    case 'paused':
      return true;
    case 'unplanned':
      return timing.after <= at;
    case 'planned':
      return timing.at <= at;
    case 'over':
      // The schedule's last firing may be in the future again.
      return false;
    default:
      return unreachable(timing);
  }
}

/** The number of jobs in one `restartWaits`, so that no entry takes long. */
export const WAITS_PER_COMMAND = 1000;

/**
 * Restarts the waits of jobs whose deadlines were computed while the time of the log was ahead. The leader proposes
 * this.
 */
export const restartWaits = defineLogCommand({
  kind: 'restartWaits',
  fields: { jobs: listOf(WAITS_PER_COMMAND, isNewJobId) },
  feature: 'clockCorrection',
  scope: null,
  system: 'may',
  apply(changes, { jobs }) {
    for (const id of jobs) {
      const job = changes.state.jobs.get(id);
      const restarted = job === undefined ? null : restartWait(job, changes.now);
      if (job !== undefined && restarted !== null) changes.putJob(job, restarted);
    }
    return DONE;
  },
});
