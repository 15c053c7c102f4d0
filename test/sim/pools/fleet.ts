import { DAY, HOUR, type Load, MACHINE_CPUS, type Pipeline, type SimJob } from './load.ts';

/** The limit of all policies. */
export const MAX_MACHINES = 40;
/** Jobs are placed and policies are asked this often, in seconds. */
const STEP = 10;

export interface SimMachine {
  readonly name: string;
  readonly requestedAt: number;
  readonly readyAt: number;
  /** The only size of jobs that it takes. Absent: any. */
  readonly only: number | undefined;
  free: number;
  jobs: number;
  idleSince: number;
}

export interface Queued extends SimJob {
  readonly since: number;
  readonly run: { readonly pipeline: Pipeline; stage: number; left: number };
}

export interface Fleet {
  readonly now: number;
  readonly machines: readonly SimMachine[];
  readonly queue: readonly Queued[];
  /** Does nothing at the limit. */
  start(only?: number): void;
  stop(machine: SimMachine): void;
}

/** Is called after each change. @returns when to call it again without one */
export type Policy = (fleet: Fleet) => number;

export interface Result {
  readonly meanWait: number;
  readonly p95Wait: number;
  readonly hours: number;
}

/** Replays the load. All policies get the same placement: in the order of the queue, on the fullest machine with room. */
export function replay({ days, pipelines, boots }: Load, policy: Policy): Result {
  const ends = new Map<number, { readonly job: Queued; readonly machine: SimMachine }[]>();
  const waits: number[] = [];
  let requests = 0;
  let seconds = 0;
  let arrived = 0;
  let askAt = 0;
  const fleet = {
    now: 0,
    machines: [] as SimMachine[],
    queue: [] as Queued[],
    start(only?: number): void {
      if (fleet.machines.length >= MAX_MACHINES) return;
      const readyAt = fleet.now + inSteps(boots[requests % boots.length] ?? 0);
      const name = `m${(requests += 1)}`;
      fleet.machines.push({
        name,
        requestedAt: fleet.now,
        readyAt,
        only,
        free: MACHINE_CPUS,
        jobs: 0,
        idleSince: readyAt,
      });
    },
    stop(machine: SimMachine): void {
      if (machine.jobs > 0) throw new Error(`the policy stops the busy machine ${machine.name}`);
      fleet.machines = fleet.machines.filter((other) => other !== machine);
    },
  };
  function enqueue(run: Queued['run']): void {
    const stage = run.pipeline.stages[run.stage] ?? [];
    run.left = stage.length;
    fleet.queue.push(...stage.map((job) => ({ ...job, since: fleet.now, run })));
  }
  function place(job: Queued): boolean {
    let machine: SimMachine | undefined;
    for (const one of fleet.machines) {
      const takes = one.readyAt <= fleet.now && one.free >= job.cpus && (one.only ?? job.cpus) === job.cpus;
      if (takes && one.free < (machine?.free ?? Infinity)) machine = one;
    }
    if (machine === undefined) return false;
    machine.free -= job.cpus;
    machine.jobs += 1;
    waits.push(fleet.now - job.since);
    const end = fleet.now + inSteps(job.duration);
    ends.set(end, [...(ends.get(end) ?? []), { job, machine }]);
    return true;
  }
  for (; fleet.now < days * DAY || fleet.queue.length + ends.size > 0; fleet.now += STEP) {
    const { now } = fleet;
    if (now > (days + 2) * DAY) throw new Error('the policy leaves jobs waiting for ever');
    seconds += fleet.machines.length * STEP;
    let hasChanged = ends.has(now) || fleet.machines.some(({ readyAt }) => readyAt === now);
    for (const { job, machine } of ends.get(now) ?? []) {
      machine.free += job.cpus;
      machine.jobs -= 1;
      machine.idleSince = now;
      job.run.left -= 1;
      if (job.run.left > 0) continue;
      job.run.stage += 1;
      enqueue(job.run);
    }
    ends.delete(now);
    for (let next = pipelines[arrived]; next !== undefined && next.at <= now; next = pipelines[(arrived += 1)]) {
      enqueue({ pipeline: next, stage: 0, left: 0 });
      hasChanged = true;
    }
    if (hasChanged) fleet.queue = fleet.queue.filter((job) => !place(job));
    if (hasChanged || now >= askAt) askAt = policy(fleet);
  }
  const sorted = Float64Array.from(waits).toSorted();
  const meanWait = sorted.reduce((sum, wait) => sum + wait, 0) / sorted.length;
  return { meanWait, p95Wait: sorted[Math.floor(sorted.length * 0.95)] ?? 0, hours: seconds / HOUR };
}

function inSteps(seconds: number): number {
  return Math.max(1, Math.round(seconds / STEP)) * STEP;
}
