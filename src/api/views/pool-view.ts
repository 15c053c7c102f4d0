import { z } from 'zod';
import { allows, allowsIn, matchesAnyName, type Rights } from '../../access/grants.ts';
import { type PoolMachine, MACHINE_STATES } from '../../pools/machine.ts';
import { machineAgeMs, DRIVER_KINDS, indexOfPool, type Pool, PROBLEM_KINDS } from '../../pools/pool.ts';
import { currentPoolProblem } from '../../pools/problem.ts';
import { poolFileSchema, toPoolFile } from '../../pools/settings.ts';
import type { ClusterState } from '../../state/index.ts';
import { count, time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { toTime } from './job-view.ts';

const HOUR_MS = 60 * 60 * 1000;

export const poolStatus = z.object({
  name: z.string(),
  state: z.enum(['active', 'paused', 'deleting']),
  revision: count.describe('A number that increases with each change of the settings.'),
  manager: z
    .string()
    .nullable()
    .describe('The member that manages the pool, or null if no live member has its engine.'),
  problem: z
    .object({
      kind: z.enum(PROBLEM_KINDS),
      message: z.string(),
      since: time,
      failures: count,
      retryAt: time.describe('The time until which the pool requests no machine.'),
    })
    .nullable(),
  mismatch: z
    .string()
    .nullable()
    .describe("How the pool's machines differ from its settings, if that keeps a job waiting; otherwise null."),
});
/** What an event says about a pool. */
export type PoolStatusView = Wire<typeof poolStatus>;

export const poolView = z
  .object({
    ...poolStatus.shape,
    settings: z
      .object({
        ...poolFileSchema.shape,
        driver: z.looseObject({ kind: z.enum(DRIVER_KINDS), engine: z.string().optional() }),
      })
      .describe(
        'The settings of the pool, in the form that `PUT` accepts. Only administrators get the options of the driver, `url` and `ca`. A token that is limited to projects gets only its own in `projects`.',
      ),
    written: z
      .exactOptional(z.record(z.string(), z.unknown()))
      .describe(
        'The settings as they were sent, without defaults. Only administrators get them, and lists of pools omit them.',
      ),
    index: z.exactOptional(count).describe('The version of these settings, for `ifIndex`.'),
    machines: z.record(z.enum(MACHINE_STATES), count).describe('The number of machines in each state.'),
    startMs: count
      .nullable()
      .describe(
        'The moving average of the time from a request until the machine runs, in milliseconds; null until one has started.',
      ),
    machineHours: z
      .number()
      .describe(
        'The total hours of all machines that the pool has ever had, busy or not, counted from when the engine accepted them.',
      ),
    projectHours: z
      .array(z.object({ project: z.string().nullable(), hours: z.number() }))
      .describe(
        'The hours that each project has used: the durations of its ended attempts, each multiplied by the largest share that the attempt requested of any resource of its machine. The project null stands for all further projects. Empty in lists of pools.',
      ),
  })
  .meta({ id: 'Pool' });
export type PoolView = Wire<typeof poolView>;

export const machineView = z
  .object({
    name: z.string(),
    pool: z.string(),
    state: z.enum(MACHINE_STATES),
    revision: count.describe("The last revision of the pool's settings that would give the same machine."),
    id: z.string().nullable().describe('The id of the machine in the engine, or null if it is not known yet.'),
    worker: z
      .string()
      .nullable()
      .describe("The id of the machine's worker, even after the worker has ended; null if none has joined."),
    requestedAt: time,
    changedAt: time.describe('When the machine entered its current state.'),
    joinedAt: time.nullable(),
    lostAt: time.nullable().describe("When the machine's worker was lost, or null if it is not lost."),
    attempts: count.describe('The number of attempts that have ended on the machine.'),
    message: z
      .string()
      .nullable()
      .describe(
        'What the engine reports about the machine, why it is being removed, or what it lacks; otherwise null.',
      ),
  })
  .meta({ id: 'Machine' });
/** What an event says about a machine. */
export type MachineStatusView = Wire<typeof machineView>;

export const busyMachineView = z.object({
  ...machineView.shape,
  jobs: count.describe('The number of jobs that the machine has now.'),
});
export type MachineView = Wire<typeof busyMachineView>;

/**
 * Returns whether the caller may see a pool. A token that is limited to projects sees only the pools that serve one of
 * them.
 */
export function seesPool(rights: Rights, { settings: { projects } }: Pool): boolean {
  return projects === undefined || visibleOf(rights, projects).length > 0;
}

/** Returns the intersection of a pool's project patterns with the projects in which the caller may read jobs. */
function visibleOf(rights: Rights, projects: readonly string[]): string[] {
  if (allows(rights.scopes, 'jobs:read')) return [...projects];
  const own = (rights.grants ?? []).flatMap((grant) => (grant.scopes.includes('jobs:read') ? grant.projects : []));
  return [
    ...new Set([
      ...projects.filter((name) => matchesAnyName(own, name)),
      ...own.filter((name) => matchesAnyName(projects, name)),
    ]),
  ];
}

export function toPoolStatusView({ name, state, revision, manager, problem, mismatch }: Pool): PoolStatusView {
  const shown = problem && { ...problem, since: toTime(problem.since), retryAt: toTime(problem.retryAt) };
  return { name, state, revision, manager: manager?.node ?? null, problem: shown, mismatch: mismatch ?? null };
}

/**
 * Returns the view of a pool. Only administrators see the options of its driver, its URL and its CA.
 * @param machines all machines of the pool
 */
export function toPoolView(pool: Pool, machines: readonly PoolMachine[], rights: Rights, now: number): PoolView {
  const file = toPoolFile(pool.settings);
  const { driver: _, url: __, ca: ___, projects, ...open } = file;
  const { kind, engine } = pool.settings.driver;
  const counts = { requested: 0, starting: 0, running: 0, draining: 0, stopping: 0 };
  for (const { state } of machines) counts[state] += 1;
  return {
    ...toPoolStatusView({ ...pool, problem: currentPoolProblem(pool, machines, now) }),
    settings: allows(rights.scopes, 'admin')
      ? (file as PoolView['settings'])
      : { driver: { kind, engine }, ...open, ...(projects && { projects: visibleOf(rights, projects) }) },
    index: indexOfPool(pool),
    machines: counts,
    startMs: pool.startMs,
    machineHours:
      machines.reduce((sum, machine) => sum + machineAgeMs(machine, now), pool.endedMachineMs ?? 0) / HOUR_MS,
    projectHours: [],
  };
}

/** Returns the machine hours that each project visible to the caller has used in a pool, the largest first. */
export function projectHoursOf({ poolUse }: ClusterState, name: string, rights: Rights): PoolView['projectHours'] {
  const maySee = (project: string | null): boolean =>
    project === null ? allows(rights.scopes, 'jobs:read') : allowsIn(rights, 'jobs:read', project);
  return [...poolUse.values()]
    .filter(({ pool, project }) => pool === name && maySee(project))
    .sort((a, b) => b.machineMs - a.machineMs)
    .map(({ project, machineMs }) => ({ project, hours: machineMs / HOUR_MS }));
}

export function toMachineStatusView(machine: PoolMachine): MachineStatusView {
  const {
    name,
    pool,
    state,
    revision,
    id = null,
    worker = null,
    joinedAt,
    lostAt,
    attempts = 0,
    message,
    lacks,
  } = machine;
  return {
    name,
    pool,
    state,
    revision,
    id,
    worker,
    requestedAt: toTime(machine.requestedAt),
    changedAt: toTime(machine.changedAt),
    joinedAt: joinedAt === undefined ? null : toTime(joinedAt),
    lostAt: lostAt === undefined ? null : toTime(lostAt),
    attempts,
    message: message ?? (lacks === undefined ? null : `its worker does not offer ${lacks}`),
  };
}

export function toMachineView({ allocations }: ClusterState, machine: PoolMachine): MachineView {
  const held = machine.worker && allocations.get(machine.worker)?.jobs.size;
  return { ...toMachineStatusView(machine), jobs: held ?? 0 };
}
