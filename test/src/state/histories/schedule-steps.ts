import { nameOfSchedule, OVERLAPS, type Schedule } from '../../../../src/schedules/schedule.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { nameAtLevel } from '../../../../src/state/tables/project-table.ts';
import { createSchedule, fireSchedule, jobId, planSchedule } from '../../builders.ts';
import { type Draw, pick, SPECS, type StepKind, type World } from './world.ts';

/** What clients do with schedules, and the leader's planning and firing of them. */
export const SCHEDULE_STEPS = {
  cron: { by: 'client', weight: 2, commands: (world, draw) => [changeSchedule(world, draw)] },
  fire: { by: 'cluster', weight: 3, commands: fire },
} satisfies Record<string, StepKind>;

function changeSchedule(world: World, { n, m }: Draw): Command {
  const name = `s${n % 3}`;
  const overlap = pick(OVERLAPS, m)!;
  const ofSchedules = [...SPECS, { group: world.group(n) }, { group: world.group(n) }];
  const change = { overlap, mode: m % 7 === 0 ? 'paused' : 'active', catchUpMs: 1 + (m % 5) * 200_000 } as const;
  const known = pick(world.replica.state.schedules.named(name), m);
  const named = known === undefined ? { name } : nameIn(world, known);
  const spec = { command: ['true'], ...pick(ofSchedules, m) };
  switch ((n >> 3) % 4) {
    case 0:
      return m % 3 === 0
        ? { kind: 'deleteSchedule', ...named }
        : { kind: 'setSchedule', ...named, change: { ...change, ...(m % 4 === 0 && { spec }) } };
    case 1:
      return { kind: 'triggerSchedule', ...named, job: jobId(world.nextJob()) };
    default:
      return createSchedule(name, { ...change, spec });
  }
}

function nameIn({ replica }: World, schedule: Schedule) {
  return nameAtLevel(replica.state, nameOfSchedule(schedule));
}

/** As a leader does, and now and then as one that is late or whose clock is ahead. */
function fire(world: World, { n, m }: Draw): Command[] {
  const stale = pick(world.firings, m);
  if (n % 5 === 0 && stale !== undefined) return [stale];
  return [...world.replica.state.schedules.values()].flatMap((schedule, i) => fireOne(world, schedule, m + i));
}

function fireOne(world: World, schedule: Schedule, m: number): Command[] {
  const { timing } = schedule;
  if (timing.state === 'unplanned') {
    return [
      {
        ...planSchedule(schedule, m % 9 === 0 ? null : timing.after + 1 + (m % 20_000)),
        ...nameIn(world, schedule),
      },
    ];
  }
  if (timing.state !== 'planned') return [];
  const count = m % 3 === 0 ? m % 4 : 0;
  const latest = timing.at + count * 100;
  const next = m % 19 === 0 ? null : latest + 1 + (m % 3_000);
  const command = fireSchedule(schedule, world.nextJob(), {
    ...nameIn(world, schedule),
    latest,
    next,
    missed: { count, of: 'exact' },
  });
  world.firings.push(command);
  return m % 4 === 0 ? [command, command] : [command];
}
