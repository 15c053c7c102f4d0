import { LIMITS } from '../base/limits.ts';
import type { Timestamp } from '../base/time.ts';
import { type Resources, subtract, ZERO } from '../resources/resources.ts';
import type { SettingsEdit, MachineInput, GrowthObstacle, PoolDecision, MachineRemoval } from './decision.ts';
import { isStarting } from './machine.ts';
import { type Pool, type PoolSettings, machineShare, type SparePeriod } from './pool.ts';
import { lateToJoinAt } from './problem.ts';
import { drainedUntil, nextReplacement } from './replacement.ts';

const MINUTE_MS = 60_000;
/** Up to this load, in machines, `spareFactor` adds nothing: a few jobs start only the machines that they need. */
const SMALL_LOAD = 2;
const OUTDATED = 'the settings of the pool have changed';

const DAYS = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];

/** The room on a runner, or on a machine that will have one, while waiting jobs are packed into it. */
export interface Bin {
  readonly plan: PoolPlan | null;
  /** The machine, or null for one that is only planned and for a runner outside the pools. */
  readonly machine: MachineInput | null;
  /** The id of the runner, or null if the machine has not joined. */
  readonly runner: string | null;
  free: Resources;
  attemptsLeft: number;
  /** Whether waiting jobs were packed into the bin. */
  isNeeded: boolean;
}

/** The machines of one pool during one decision. */
export class PoolPlan {
  readonly pool: Pool;
  /** The machines that can take jobs now or later, including the planned ones. */
  readonly bins: Bin[] = [];
  /** The bins of machines that are late to join, on which no job should rely. */
  readonly late = new Set<Bin>();
  queued: PoolDecision['queued'] = { jobs: 0, resources: ZERO };
  mismatch: string | null = null;
  /** Whether jobs wait because the pool is at its maximum. */
  jobsWaitAtMax = false;
  readonly #now: Timestamp;
  readonly #edit: SettingsEdit;
  readonly #machines: readonly MachineInput[];
  /** The machines that must go whatever the demand is, each with the reason. */
  readonly #retired = new Map<MachineInput, string>();
  readonly #starting: number;
  #planned = 0;
  #decideAt = Infinity;

  constructor(
    pool: Pool,
    machines: readonly MachineInput[],
    now: Timestamp,
    edit: SettingsEdit = { at: 0, isProven: false },
  ) {
    this.pool = pool;
    this.#now = now;
    this.#edit = edit;
    this.#machines = machines;
    this.#starting = machines.filter(isStarting).length;
    const isTrusted = ({ revision }: MachineInput): boolean => (revision === pool.revision) === edit.isProven;
    const live = machines.filter(({ state }) => state !== 'stopping');
    for (const machine of live.sort((a, b) => compareWorth(a, b, isTrusted))) this.#add(machine);
  }

  /** When to decide again, or Infinity for only after a change. The value is valid after `conclude`. */
  get decideAt(): Timestamp {
    return this.#decideAt;
  }

  /** Returns why no further machine can be planned, or null if one can. */
  obstacle(): GrowthObstacle | null {
    const { name: pool, state, manager, problem, settings } = this.pool;
    if (state !== 'active') return { pool, kind: 'paused' };
    if (manager === null) return { pool, kind: 'unmanaged' };
    if (problem !== null && problem.failures > 0) {
      // While machines fail, they are tried one at a time.
      const isTrying = problem.kind === 'machine' && this.#starting + this.#planned > 0;
      if (isTrying || !this.#hasPassed(problem.retryAt)) return { pool, kind: 'backingOff', problem };
    }
    if (this.late.size >= settings.maxStarting) return { pool, kind: 'late' };
    // Stopping machines count, because they may cost money until they are gone.
    return this.#machines.length + this.#planned < settings.max ? null : { pool, kind: 'atMax', max: settings.max };
  }

  /** Plans one more machine. */
  grow(): Bin {
    this.#planned += 1;
    return this.#addEmpty(null);
  }

  /** Decides on each machine, once the waiting jobs are packed. */
  conclude(): PoolDecision {
    // Ignore `jobsWaitAtMax` while there are outdated machines. Replacing them makes room gradually, without giving up
    // all machines that work.
    this.jobsWaitAtMax &&= !this.bins.some(({ machine }) => this.#isOutdated(machine));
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
    this.#replaceOutdated(removed);
    const drain: MachineRemoval[] = [];
    const stop: MachineRemoval[] = [];
    for (const [{ name, state, runner }, reason] of removed) {
      if (state === 'running') drain.push({ machine: name, reason });
      else if ((runner?.jobs ?? 0) === 0) stop.push({ machine: name, reason });
    }
    const request = Math.max(0, Math.min(this.#planned, this.pool.settings.maxStarting - this.#starting));
    return { request, drain, undrain, stop, queued: this.queued, mismatch: this.mismatch };
  }

  #add(machine: MachineInput): void {
    const reason = this.#whyRetired(machine);
    const { runner, requestedAt, state } = machine;
    if (reason !== null) this.#retired.set(machine, reason);
    else if (runner?.condition === 'usable') {
      // Only a manager can cancel a drain, so without one the machine does not count as capacity.
      if (state === 'draining' && this.pool.manager === null) return;
      const { id, free, attemptsLeft } = runner;
      this.bins.push({ plan: this, machine, runner: id, free, attemptsLeft, isNeeded: false });
    } else if (isStarting(machine) && !this.#hasPassed(requestedAt + this.pool.settings.startTimeoutMs)) {
      // An overdue machine does not count as capacity. The manager stops it, and counts that as a failure.
      const bin = this.#addEmpty(machine);
      if (this.#hasPassed(lateToJoinAt(this.pool, machine))) this.late.add(bin);
    }
  }

  #isOutdated(machine: MachineInput | null): boolean {
    return machine !== null && machine.revision !== this.pool.revision;
  }

  #replaceOutdated(removed: Map<MachineInput, string>): void {
    const serving = this.bins.flatMap(({ machine }) =>
      machine?.state === 'running' && this.#isOutdated(machine) && !removed.has(machine) ? [machine] : [],
    );
    if (serving.length === 0 || this.late.size > 0) return;
    const next = nextReplacement({
      pool: this.pool,
      edit: this.#edit,
      machines: this.#machines,
      serving,
      planned: this.#planned,
      obstacle: this.obstacle(),
      hasPassed: (time) => this.#hasPassed(time),
    });
    if (next === 'try') this.grow();
    else for (const machine of next) removed.set(machine, OUTDATED);
  }

  #addEmpty(machine: MachineInput | null): Bin {
    const { machine: declared, jobsPerMachine = Infinity } = this.pool.settings;
    const attemptsLeft = Math.min(jobsPerMachine, LIMITS.runnerAttempts);
    const bin = { plan: this, machine, runner: null, free: declared.total, attemptsLeft, isNeeded: false };
    this.bins.push(bin);
    return bin;
  }

  #whyRetired(machine: MachineInput): string | null {
    const { state, runner } = machine;
    const { max, idleMs } = this.pool.settings;
    if (this.pool.state === 'deleting') return 'the pool is deleted';
    if (this.#isOutdated(machine) && state !== 'running') {
      const mayReturn = (runner?.jobs ?? 0) > 0 && this.#hasPassed(drainedUntil(machine, this.#edit));
      if (!mayReturn) return OUTDATED;
    }
    if (this.bins.length >= max) return `the pool has more than its maximum of ${max}`;
    if (runner?.condition === 'usedUp') return 'it has run all its jobs';
    if (runner?.condition === 'usable') return null;
    if (state === 'draining') return 'it takes no jobs';
    const isIdle = runner !== undefined && runner.jobs === 0;
    return isIdle && this.#hasPassed(runner.idleSince + idleMs) ? 'it takes no jobs' : null;
  }

  /**
   * Returns the machines that have work, and those that `min`, `spare` and `spareFactor` ask for. It also plans the
   * missing ones.
   */
  #chooseKept(): ReadonlySet<Bin> {
    const { settings, state } = this.pool;
    const kept = new Set(this.bins.filter(({ isNeeded, machine }) => isNeeded || isWorking(machine)));
    // Keep no spare machines if jobs wait at the maximum: idle machines that the jobs cannot use must make way for
    // new ones.
    if (state === 'deleting' || this.jobsWaitAtMax) return kept;
    if (settings.periods.length > 0) this.#decideAgainAt(this.#now - (this.#now % MINUTE_MS) + MINUTE_MS);
    const least = Math.max(settings.min, this.#sizeFor(kept));
    let spare = spareAt(settings, this.#now);
    for (const bin of this.bins) {
      const isIdle = (bin.machine?.runner?.jobs ?? 0) === 0;
      if (bin.machine?.state === 'draining' && this.#isOutdated(bin.machine)) continue;
      if (kept.has(bin) || !(kept.size < least || (isIdle && spare > 0))) continue;
      kept.add(bin);
      if (isIdle) spare -= 1;
    }
    for (; (kept.size < least || spare > 0) && this.obstacle() === null; spare -= 1) kept.add(this.grow());
    if (!this.#edit.isProven && this.bins.some(({ machine }) => this.#isOutdated(machine))) {
      const trial = this.bins.find(({ machine }) => !this.#isOutdated(machine));
      if (trial !== undefined) kept.add(trial);
    }
    return kept;
  }

  /**
   * Returns the number of machines for the load of these bins plus spare room. The spare room grows with the square
   * root of the load, because random load fluctuates by about that much.
   */
  #sizeFor(bins: ReadonlySet<Bin>): number {
    const { machine, spareFactor } = this.pool.settings;
    let load = 0;
    for (const { free, attemptsLeft } of bins)
      load += attemptsLeft > 0 ? machineShare(subtract(machine.total, free), machine.total) : 1;
    return load > SMALL_LOAD ? Math.ceil(load + spareFactor * Math.sqrt(load)) : 0;
  }

  #whySurplus({ state, runner, requestedAt }: MachineInput): string | null {
    if (state === 'draining') return 'it is idle';
    if (this.jobsWaitAtMax) return 'the waiting jobs need a new machine';
    // The next job is likely to come soon, so a machine that is starting gets the same time as an idle one.
    if (!this.#hasPassed((runner?.idleSince ?? requestedAt) + this.pool.settings.idleMs)) return null;
    return runner === undefined ? 'it is no longer needed' : 'it is idle';
  }

  /** Whether the time has passed. A future time is noted as one at which to decide again. */
  #hasPassed(time: Timestamp): boolean {
    if (time > this.#now) this.#decideAgainAt(time);
    return time <= this.#now;
  }

  #decideAgainAt(time: Timestamp): void {
    this.#decideAt = Math.min(this.#decideAt, time);
  }
}

function isWorking(machine: MachineInput | null): boolean {
  return machine?.state === 'running' && (machine.runner?.jobs ?? 0) > 0;
}

/**
 * Orders machines so that those to keep come first: running, then draining, then starting ones. Within a state, those
 * with the latest settings that are known to work come first, and then the busiest and oldest.
 */
function compareWorth(a: MachineInput, b: MachineInput, isTrusted: (machine: MachineInput) => boolean): number {
  const rankOf = ({ state }: MachineInput): number => {
    if (state === 'running') return 0;
    return state === 'draining' ? 1 : 2;
  };
  return (
    rankOf(a) - rankOf(b) ||
    Number(isTrusted(b)) - Number(isTrusted(a)) ||
    (b.runner?.jobs ?? 0) - (a.runner?.jobs ?? 0) ||
    (b.runner?.idleSince ?? 0) - (a.runner?.idleSince ?? 0) ||
    a.requestedAt - b.requestedAt ||
    (a.name < b.name ? -1 : 1)
  );
}

/**
 * Returns the number of idle machines that a pool keeps at this time. Periods follow the local clock, including
 * daylight saving time.
 */
export function spareAt({ spare, periods }: Pick<PoolSettings, 'spare' | 'periods'>, now: Timestamp): number {
  return periods.findLast((period) => isDuring(period, now))?.spare ?? spare;
}

function isDuring({ days, from, to, timeZone }: SparePeriod, now: Timestamp): boolean {
  const local = new Date(now).toLocaleString('en-US', {
    timeZone,
    weekday: 'short',
    hour: '2-digit',
    minute: '2-digit',
    hourCycle: 'h23',
  });
  const day = DAYS.findIndex((name) => local.includes(name));
  const [hours = 0, minutes = 0] = local.match(/\d+/g)?.map(Number) ?? [];
  const minute = hours * 60 + minutes;
  if (from < to) return days.includes(day) && minute >= from && minute < to;
  return minute >= from ? days.includes(day) : minute < to && days.includes((day + 6) % 7);
}
