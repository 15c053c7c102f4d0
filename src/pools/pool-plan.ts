import { LIMITS } from '../base/limits.ts';
import type { Timestamp } from '../base/time.ts';
import { type Resources, subtract, ZERO } from '../resources/resources.ts';
import type { MachineInput, Obstacle, PoolDecision, Removal } from './decision.ts';
import { shareOf } from './machine-hours.ts';
import type { Pool } from './pool.ts';
import { spareAt } from './spare-at.ts';

const MINUTE_MS = 60_000;
/** Up to this load, in machines, `spareFactor` adds nothing: a few jobs start only the machines that they need. */
const SMALL_LOAD = 2;

/** The room on a runner, or on a machine that will have one, while waiting jobs are packed into it. */
export interface Bin {
  readonly plan: PoolPlan | null;
  /** Null: a machine that is only planned, or a runner outside the pools. */
  readonly machine: MachineInput | null;
  /** Null: the machine has not joined. */
  readonly runner: string | null;
  free: Resources;
  attemptsLeft: number;
  /** Whether it has waiting jobs. */
  isNeeded: boolean;
}

/** The machines of one pool during one decision. */
export class PoolPlan {
  readonly pool: Pool;
  /** The machines that can take jobs now or later, including the planned ones. */
  readonly bins: Bin[] = [];
  queued: PoolDecision['queued'] = { jobs: 0, resources: ZERO };
  mismatch: string | null = null;
  /** Whether jobs wait because the pool is at its maximum. */
  isCramped = false;
  readonly #now: Timestamp;
  readonly #machines: readonly MachineInput[];
  /** The machines that must go, whatever the demand is. */
  readonly #retired = new Map<MachineInput, string>();
  /** How many more machines the maximum allows. */
  #vacancies: number;
  #decideAt = Infinity;
  /** Whether the manager is repeating a request that the engine has not answered. */
  #hasUnanswered = false;

  constructor(pool: Pool, machines: readonly MachineInput[], now: Timestamp) {
    this.pool = pool;
    this.#now = now;
    this.#machines = machines.filter(({ state }) => state !== 'stopping').toSorted(compareWorth);
    const { max } = pool.settings;
    // Machines that are slow to stop do not block new ones, unless there are more than `max` of them.
    this.#vacancies = Math.min(max - this.#machines.length, 2 * max - machines.length);
    for (const machine of this.#machines) this.#add(machine);
  }

  /** Valid after `conclude`. Infinity: only after a change. */
  get decideAt(): Timestamp {
    return this.#decideAt;
  }

  /** Why no further machine can be planned; null: one can. */
  obstacle(): Obstacle | null {
    const { name: pool, state, problem, settings } = this.pool;
    if (state !== 'active') return { pool, kind: 'paused' };
    if (problem !== null && (!this.#hasPassed(problem.retryAt) || this.#hasUnanswered))
      return { pool, kind: 'backingOff', problem };
    return this.#vacancies > 0 ? null : { pool, kind: 'atMax', max: settings.max };
  }

  /** Plans one more machine. */
  grow(): Bin {
    this.#vacancies -= 1;
    return this.#addEmpty(null);
  }

  /** Decides on each machine, once the waiting jobs are packed. */
  conclude(): PoolDecision {
    const kept = this.#chooseKept();
    const removed = new Map(this.#retired);
    const undrain: string[] = [];
    for (const bin of this.bins) {
      const { machine } = bin;
      if (machine === null) continue;
      if (!kept.has(bin)) {
        const reason = this.#whySurplus(machine);
        if (reason !== null) removed.set(machine, reason);
      } else if (machine.state === 'draining') undrain.push(machine.name);
    }
    const drain: Removal[] = [];
    const stop: Removal[] = [];
    for (const [{ name, state, runner }, reason] of removed) {
      if (state === 'running') drain.push({ machine: name, reason });
      else if ((runner?.jobs ?? 0) === 0) stop.push({ machine: name, reason });
    }
    const planned = this.bins.filter(({ machine }) => machine === null).length;
    const request = Math.max(0, Math.min(planned, this.#mostStarting() - this.#machines.filter(isStarting).length));
    return { request, drain, undrain, stop, queued: this.queued, mismatch: this.mismatch };
  }

  #add(machine: MachineInput): void {
    const reason = this.#whyRetired(machine);
    const { runner, requestedAt } = machine;
    if (reason !== null) this.#retired.set(machine, reason);
    else if (runner?.condition === 'usable') {
      const { id, free, attemptsLeft } = runner;
      this.bins.push({ plan: this, machine, runner: id, free, attemptsLeft, isNeeded: false });
    } else if (isStarting(machine) && !this.#hasPassed(requestedAt + this.pool.settings.startTimeoutMs)) {
      // An overdue machine is no capacity. The manager stops it, and counts that as a failure.
      // Nor is one that the engine may never have heard of: its jobs go to other pools.
      if (machine.state === 'requested' && this.pool.problem?.kind === 'unreachable') this.#hasUnanswered = true;
      else this.#addEmpty(machine);
    }
  }

  #addEmpty(machine: MachineInput | null): Bin {
    const { machine: declared, jobsPerMachine = Infinity } = this.pool.settings;
    const attemptsLeft = Math.min(jobsPerMachine, LIMITS.runnerAttempts);
    const bin = { plan: this, machine, runner: null, free: declared.total, attemptsLeft, isNeeded: false };
    this.bins.push(bin);
    return bin;
  }

  #whyRetired({ revision, state, runner }: MachineInput): string | null {
    const { max, idleMs } = this.pool.settings;
    if (this.pool.state === 'deleting') return 'the pool is deleted';
    if (revision !== this.pool.revision) return 'the settings of the pool have changed';
    if (this.bins.length >= max) return `the pool has more than its maximum of ${max}`;
    if (runner?.condition === 'usedUp') return 'it has run all its jobs';
    if (runner?.condition === 'usable') return null;
    if (state === 'draining') return 'it takes no jobs';
    const isIdle = runner !== undefined && runner.jobs === 0;
    return isIdle && this.#hasPassed(runner.idleSince + idleMs) ? 'it takes no jobs' : null;
  }

  /** The machines that have work, and those that `min`, `spare` and `spareFactor` ask for. Plans the missing ones. */
  #chooseKept(): ReadonlySet<Bin> {
    const { settings, state } = this.pool;
    const kept = new Set(this.bins.filter(({ isNeeded, machine }) => isNeeded || isWorking(machine)));
    // Idle machines that the waiting jobs cannot use must make way for new ones.
    if (state === 'deleting' || this.isCramped) return kept;
    if (settings.periods.length > 0) this.#hasPassed(this.#now - (this.#now % MINUTE_MS) + MINUTE_MS);
    const least = Math.max(settings.min, this.#sizeFor(kept));
    let spare = spareAt(settings, this.#now);
    for (const bin of this.bins) {
      const isIdle = (bin.machine?.runner?.jobs ?? 0) === 0;
      if (kept.has(bin) || !(kept.size < least || (isIdle && spare > 0))) continue;
      kept.add(bin);
      if (isIdle) spare -= 1;
    }
    for (; (kept.size < least || spare > 0) && this.obstacle() === null; spare -= 1) kept.add(this.grow());
    return kept;
  }

  /** The machines for the load of these bins and its spare room. Random load varies by about its square root. */
  #sizeFor(bins: ReadonlySet<Bin>): number {
    const { machine, spareFactor } = this.pool.settings;
    let load = 0;
    for (const { free, attemptsLeft } of bins)
      load += attemptsLeft > 0 ? shareOf(subtract(machine.total, free), machine.total) : 1;
    return load > SMALL_LOAD ? Math.ceil(load + spareFactor * Math.sqrt(load)) : 0;
  }

  #whySurplus({ state, runner, requestedAt }: MachineInput): string | null {
    if (state === 'draining') return 'it is idle';
    if (this.isCramped) return 'the waiting jobs need a new machine';
    // The next job is likely to come soon, so a machine that is starting gets the same time as an idle one.
    if (!this.#hasPassed((runner?.idleSince ?? requestedAt) + this.pool.settings.idleMs)) return null;
    return runner === undefined ? 'it is no longer needed' : 'it is idle';
  }

  /** While machines fail, they are tried one at a time. */
  #mostStarting(): number {
    const { problem, settings } = this.pool;
    return problem?.kind === 'machine' ? 1 : settings.maxStarting;
  }

  /** Notes a future time as one at which to decide again. */
  #hasPassed(time: Timestamp): boolean {
    if (time > this.#now) this.#decideAt = Math.min(this.#decideAt, time);
    return time <= this.#now;
  }
}

function isStarting({ state }: MachineInput): boolean {
  return state === 'requested' || state === 'starting';
}

function isWorking(machine: MachineInput | null): boolean {
  return machine?.state === 'running' && (machine.runner?.jobs ?? 0) > 0;
}

/** The machines to keep come first: running, draining, then starting ones, and among these the busiest and oldest. */
function compareWorth(a: MachineInput, b: MachineInput): number {
  const rankOf = ({ state }: MachineInput): number => (state === 'running' ? 0 : state === 'draining' ? 1 : 2);
  return (
    rankOf(a) - rankOf(b) ||
    (b.runner?.jobs ?? 0) - (a.runner?.jobs ?? 0) ||
    (b.runner?.idleSince ?? 0) - (a.runner?.idleSince ?? 0) ||
    a.requestedAt - b.requestedAt ||
    (a.name < b.name ? -1 : 1)
  );
}
