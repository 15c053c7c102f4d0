import { decideScaling } from '../../../src/pools/decide.ts';
import { checkPoolFile, toPoolSettings } from '../../../src/pools/settings.ts';
import { cpus, machineOf, poolOf, waitingOf } from '../../src/pools/decide-builders.ts';
import { type Fleet, MAX_MACHINES, type Policy, type SimMachine } from './fleet.ts';
import { MACHINE_CPUS, SIZES } from './load.ts';

/** The real `decide` with these keys of a pool file, and the real defaults. A machine that it drains is idle, and is stopped in the same step. */
export function pools(some: object = {}): Policy {
  const file = {
    driver: { kind: 'local' },
    machine: { cpu: MACHINE_CPUS, memory: '1GiB' },
    max: MAX_MACHINES,
    ...some,
  };
  const machine = { total: cpus(MACHINE_CPUS), labels: {} };
  const pool = poolOf({ ...toPoolSettings(checkPoolFile(file)), machine });
  return (fleet) => {
    const machines = fleet.machines.map(({ name, requestedAt, readyAt, free, jobs, idleSince }) =>
      machineOf(
        name,
        { state: readyAt <= fleet.now ? 'running' : 'starting', requestedAt: requestedAt * 1000 },
        { free: cpus(free), jobs, idleSince: idleSince * 1000 },
      ),
    );
    const waiting = [...Map.groupBy(fleet.queue, (job) => job.cpus)].map(([size, jobs]) =>
      waitingOf(jobs.length, { key: String(size), demand: cpus(size) }),
    );
    const decision = decideScaling({ now: fleet.now * 1000, pools: [pool], machines, runners: [], waiting });
    for (const { request, drain, stop } of decision.pools.values()) {
      const removed = new Set([...drain, ...stop].map((removal) => removal.machine));
      for (const one of fleet.machines) if (removed.has(one.name)) fleet.stop(one);
      for (let i = 0; i < request; i += 1) fleet.start();
      if (removed.size > 0) return fleet.now;
    }
    return (decision.decideAt ?? Infinity) / 1000;
  };
}

export function fixed(size: number): Policy {
  return (fleet) => resize(fleet, fleet.machines, size, Infinity);
}

/** One machine for every `perMachine` queued or running jobs, counting the machines that are starting. */
export function queueLength(perMachine: number, idle: number, spare: number): Policy {
  return (fleet) => {
    const jobs = fleet.machines.reduce((sum, machine) => sum + machine.jobs, fleet.queue.length);
    const wanted = Math.ceil(jobs / perMachine) + spare;
    // A large job may fit on none of the machines that this number gives.
    const isStuck = fleet.queue.length > 0 && fleet.machines.every((machine) => machine.jobs > 0);
    return resize(fleet, fleet.machines, Math.max(wanted, isStuck ? fleet.machines.length + 1 : 0), idle);
  };
}

export interface Taskscaler {
  /** `perSize`: one group of machines for each size of job, as GitLab needs. `shared`: a job takes a slot per processor. */
  readonly groups: 'perSize' | 'shared';
  readonly idleTime: number;
  readonly idleCount: number;
  readonly scaleFactor: number;
}

/** GitLab's policy: slots for the running and waiting jobs, and free slots by a count or in proportion to the busy ones. */
export function taskscaler({ groups, idleTime, idleCount, scaleFactor }: Taskscaler): Policy {
  function scale(fleet: Fleet, only?: number): number {
    const machines = fleet.machines.filter((machine) => machine.only === only);
    const busy = machines.reduce((sum, { free }) => sum + MACHINE_CPUS - free, 0);
    const waiting = fleet.queue.reduce((sum, job) => sum + ((only ?? job.cpus) === job.cpus ? job.cpus : 0), 0);
    const free = Math.max(idleCount * (only ?? 1), busy * scaleFactor);
    return resize(fleet, machines, Math.ceil((busy + waiting + free) / MACHINE_CPUS), idleTime, only);
  }
  return (fleet) => (groups === 'shared' ? scale(fleet) : Math.min(...SIZES.map((size) => scale(fleet, size))));
}

/** Starts the missing machines, or stops surplus ones that have been idle for long enough. */
function resize(fleet: Fleet, machines: readonly SimMachine[], wanted: number, idle: number, only?: number): number {
  let surplus = machines.length - wanted;
  if (surplus < 0) {
    for (; surplus < 0; surplus += 1) fleet.start(only);
    return fleet.now;
  }
  for (const machine of machines.filter(({ jobs }) => jobs === 0).toSorted((a, b) => a.idleSince - b.idleSince)) {
    if (surplus === 0) break;
    if (machine.idleSince + idle > fleet.now) return machine.idleSince + idle;
    fleet.stop(machine);
    surplus -= 1;
  }
  return Infinity;
}
