import { assert } from '../../../../src/base/errors.ts';
import type { Incarnation, NodeId } from '../../../../src/base/ids.ts';
import { attemptOf } from '../../../../src/jobs/lifecycle.ts';
import { dueOf, nameOfSchedule } from '../../../../src/schedules/schedule.ts';
import { scheduleRound } from '../../../../src/scheduling/place.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { nameAtLevel } from '../../../../src/state/tables/project-table.ts';
import { nextDue } from '../../../../src/state/tables/queries.ts';
import { isLive } from '../../../../src/state/tables/state.ts';
import { amounts, ended, ending, register } from '../../builders.ts';
import { restartWaits, setBack } from './time-steps.ts';
import { numberOf, type StepKind, type World } from './world.ts';

type Propose = (by: StepKind['by'], commands: readonly Command[]) => void;

/** Longer than any backoff, queue timeout and claim of a history, and than its schedules are planned ahead. */
const SOON_MS = 180_000;
const MOST_ROUNDS = 1000;
/** A runner on which every job of a history fits. */
const LARGE = amounts({ cpuMilli: 1e6, memoryBytes: 2 ** 50, diskBytes: 2 ** 50, custom: { license: 1e6 } });

/** Whatever has happened: once the clocks are right, the queues open and a large runner idle, every job ends soon. */
export function finishAllJobs(world: World, propose: Propose): void {
  const { replica } = world;
  propose('cluster', setBack(world));
  propose('cluster', restartWaits(world));
  // At level 1 the time is not set back.
  replica.at = Math.max(replica.at, replica.state.cluster?.clock ?? 0);
  const until = replica.at + SOON_MS;
  for (const schedule of replica.state.schedules.values()) {
    const { timing } = schedule;
    const next = timing.state === 'unplanned' ? timing.after : (dueOf(schedule) ?? 0);
    assert(next <= until, 'an active schedule continues soon');
  }
  propose('client', [
    ...[...replica.state.schedules.values()].map((one): Command => ({
      kind: 'deleteSchedule',
      ...nameAtLevel(replica.state, nameOfSchedule(one)),
    })),
    ...[...replica.state.queues.keys()].map((name): Command => ({ kind: 'resetQueue', name })),
    ...[...replica.state.projects.keys()].map((name): Command => ({ kind: 'deleteProject', name })),
  ]);
  propose('cluster', [register('large' as NodeId, 'large' as Incarnation, LARGE, { zone: 'a', executor: 'fleet' })]);
  for (let round = 0; replica.state.jobs.size > 0; round += 1) {
    const commands = nextCommands(world);
    if (commands.length === 0) replica.at = Math.max(replica.at, nextDue(replica.state) ?? Infinity);
    assert(replica.at <= until && round < MOST_ROUNDS, 'every job ends soon');
    propose('cluster', commands.length === 0 ? [{ kind: 'clock' }] : commands);
  }
}

/** Starts what can start, and otherwise ends what runs. None: jobs wait for their time. */
function nextCommands({ replica: { state, at } }: World): readonly Command[] {
  const placed = scheduleRound(state, { limit: 100, random: () => 0.5 }).commands;
  if (placed.length > 0) return placed;
  const live = [...state.jobs.values()].filter((job) => isLive(job));
  return live.map((job) => ended(numberOf(job), attemptOf(job), ending(), job.current.incarnation, at));
}
