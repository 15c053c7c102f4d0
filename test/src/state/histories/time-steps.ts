import { keptUntil } from '../../../../src/jobs/job.ts';
import { restartWait } from '../../../../src/jobs/restart-wait.ts';
import { purgedJob } from '../../../../src/state/commands/purge.ts';
import { SET_BACK_FROM_MS } from '../../../../src/state/commands/clock.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { levelOf } from '../../../../src/state/tables/cluster-level.ts';
import { purgeAs } from './job-steps.ts';
import { pick, type StepKind, type World } from './world.ts';

const HOUR_MS = 60 * 60 * 1000;
const DAY_MS = 24 * HOUR_MS;

/** What becomes due, and what the leader does when the clocks were wrong. */
export const TIME_STEPS = {
  clock: { by: 'cluster', weight: 1, commands: () => [{ kind: 'clock' }] },
  days: {
    by: 'cluster',
    weight: 1,
    commands: (world, { n }) => {
      world.replica.at += pick([1, 8, 8, 91], n)! * DAY_MS;
      return [{ kind: 'clock' }, purgeOld(world)];
    },
  },
  clocksAhead: {
    by: 'cluster',
    weight: 1,
    commands: (world, { n }) => {
      world.setClocksAhead(pick([5_000, HOUR_MS, HOUR_MS, 30 * DAY_MS], n)!);
      return [{ kind: 'clock' }];
    },
  },
  setClock: { by: 'cluster', weight: 2, commands: setBack },
  restartWaits: { by: 'cluster', weight: 1, commands: restartWaits },
} satisfies Record<string, StepKind>;

/** The clocks are right again, and the leader notices. */
export function setBack(world: World): Command[] {
  world.correctClocks();
  const { at, state } = world.replica;
  if ((state.cluster?.clock ?? 0) - at >= SET_BACK_FROM_MS) world.deadlines = 'unchecked';
  return [{ kind: 'setClock', at }];
}

/** For the jobs that the leader finds after the time of the log was set back. */
export function restartWaits(world: World): Command[] {
  const { replica, deadlines } = world;
  if (deadlines === 'checked' || levelOf(replica.state) === 1) return [];
  world.deadlines = 'checked';
  const now = { at: replica.at, index: 0 };
  const late = [...replica.state.jobs.values()].filter((job) => restartWait(job, now) !== null);
  return [{ kind: 'restartWaits', jobs: late.map(({ id }) => id) }];
}

function purgeOld(world: World): Command {
  const old = world.finalJobs().filter((job) => keptUntil(job) <= world.replica.at);
  return purgeAs(
    world,
    old.map((job) => ({ job: purgedJob(job, job), at: world.replica.index })),
  );
}
