import type { NodeId } from '../../../src/base/ids.ts';
import type { MachineInput, MachineRunner, WaitingClass } from '../../../src/pools/decision.ts';
import type { Pool, PoolSettings } from '../../../src/pools/pool.ts';
import { type Resources, ZERO } from '../../../src/resources/resources.ts';

export function cpus(count: number): Resources {
  return { ...ZERO, cpuMilli: count * 1000 };
}

export function poolOf(settings: Partial<PoolSettings> = {}, fields: Partial<Pool> = {}): Pool {
  return {
    name: 'p',
    revision: 1,
    state: 'active',
    manager: { node: 'a' as NodeId, epoch: 1 },
    problem: null,
    startMs: null,
    ...fields,
    settings: {
      driver: { kind: 'local', engine: 'local', options: {} },
      machine: { total: cpus(4), labels: {} },
      min: 0,
      max: 10,
      maxStarting: 10,
      spare: 0,
      spareFactor: 0,
      periods: [],
      idleMs: 300_000,
      startTimeoutMs: 600_000,
      cost: 1,
      ...settings,
    },
  };
}

/** A machine with 4 processors whose jobs take one each. */
export function machineOf(
  name: string,
  fields: Partial<MachineInput> = {},
  runner: Partial<MachineRunner> = {},
): MachineInput {
  const machine = { name, pool: 'p', revision: 1, state: 'running', requestedAt: 0, ...fields } as const;
  if (machine.state !== 'running' && machine.state !== 'draining') return machine;
  const { jobs = 0 } = runner;
  const free = cpus(4 - jobs);
  return {
    ...machine,
    runner: { id: name, free, attemptsLeft: 100, jobs, idleSince: 0, condition: 'usable', ...runner },
  };
}

export function waitingOf(jobs: number, fields: Partial<WaitingClass> = {}): WaitingClass {
  return { key: 'k', demand: cpus(1), jobs, since: 0, pools: ['p'], mismatches: [], runsOn: () => true, ...fields };
}
