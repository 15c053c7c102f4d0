import { isFinal } from '../../../src/jobs/job.ts';
import type { Pool } from '../../../src/pools/pool.ts';
import { ensure } from '../support/violation.ts';
import { type DisturbedWorld, MINUTE, type SimJob } from './disturbed-world.ts';

/** Four attempts that were lost, and three planned ends. */
const MOST_LOSSES = 7;
/** Two losses make a job a suspect. */
const MOST_LOSSES_BY_OTHERS = 2;
/** After this time in the queue, a suspect takes any machine. */
const PRECAUTION_MS = 60 * MINUTE;
/** As many jobs as a machine can get at once. */
const MOST_FAILED_STARTS = 4;

/** Compares what pools promise with what the simulated engines and workers have seen. */
export class PoolRules {
  readonly #world: DisturbedWorld;
  /** Since when each state that must pass has lasted. */
  readonly #since = new Map<string, number>();

  constructor(world: DisturbedWorld) {
    this.#world = world;
  }

  check(): void {
    const { state, jobs, stoppedBusy } = this.#world;
    for (const pool of state.pools.values()) {
      this.#checkMachines(pool);
      this.#checkProgress(pool);
      this.#checkEdit(pool);
    }
    for (const id of state.jobs.keys()) this.#checkLosses(jobs.get(id)!);
    ensure(stoppedBusy.length === 0, 'no busy machine is stopped', () => stoppedBusy.join());
  }

  /** What must be gone some time after the last disturbance. */
  remains(): string[] {
    const { state, engines } = this.#world;
    const instances = [...engines.values()].flatMap((engine) => Array.from(engine.instances, ({ name }) => name));
    const problems = [...state.pools.values()].flatMap(({ problem }) => problem?.message ?? []);
    return [...state.jobs.keys(), ...state.machines.keys(), ...instances, ...problems];
  }

  checkEnd(): void {
    const left = this.remains();
    ensure(left.length === 0, 'all jobs, machines and problems end', () => left.slice(0, 3).join(', '));
    for (const job of this.#world.jobs.values()) this.#checkResult(job);
  }

  #checkMachines({ name, settings: { max, jobsPerMachine } }: Pool): void {
    const world = this.#world;
    const { instances } = world.engine(name);
    ensure(instances.size <= max, 'never more than max', () => `${name} has ${instances.size} of ${max} machines`);
    for (const instance of instances) {
      const worker = world.workers.get(instance);
      if (worker === undefined) continue;
      const { failedStarts, ran, state } = worker;
      ensure(failedStarts <= MOST_FAILED_STARTS, 'a sick machine takes no jobs', () => instance.name);
      const isUseless = state === 'sick' && failedStarts > 0 && world.jobsAt(worker).length === 0;
      this.#limit(isUseless, 3 * MINUTE, 'a sick machine is replaced', instance.name);
      const canStop = name !== 'ci' || world.faulty.stopFault(instance.id) === null;
      this.#limit(state === 'ended' && canStop, 5 * MINUTE, 'a machine that can be stopped is', instance.name);
      const isShared = jobsPerMachine === 1 && ran.slice(1).some(({ plan }) => plan.awaitedBy !== ran[0]?.id);
      ensure(!isShared, 'unrelated jobs share no fresh machine', () => instance.name);
    }
  }

  /** For the pool `reserve`, this means that it is tried when the cheaper one does not serve. */
  #checkProgress({ name, settings, startMs }: Pool): void {
    const world = this.#world;
    const workers = world.workersOf(name);
    const hasRoom = workers.filter((worker) => world.jobsAt(worker).length > 0).length < settings.max;
    const isSilent = world.state.queue.size > 0 && hasRoom && world.shownProblem(name) === null;
    // Each further machine that gets a job is progress.
    const used = [...world.workers.values()].filter(({ pool, ran }) => pool === name && ran.length > 0).length;
    const rule = name === 'ci' ? 'a pool makes progress or shows a problem' : 'another pool is tried';
    // A pool whose machines have been slow to start waits longer for them.
    this.#limit(isSilent, Math.max(7 * MINUTE, MINUTE + 2 * (startMs ?? 0)), rule, `${name} after ${used} machines`);
  }

  #checkEdit({ name, settings }: Pool): void {
    const world = this.#world;
    const { queue, machines } = world.state;
    const replaced = world.workersOf(name).filter(({ instance, state: health }) => {
      const { state, message = '' } = machines.get(instance.name) ?? {};
      return queue.size > 0 && health === 'healthy' && state === 'draining' && message.includes('settings');
    });
    // A machine for one job takes no other, whether it drains or not.
    if (settings.jobsPerMachine === 1) return;
    this.#limit(replaced.length > Math.ceil(settings.max / 2), MINUTE, 'an edit replaces machines gradually', name);
    const isNeedless = replaced.some(
      ({ instance }) => world.imageOf(name, instance) === settings.machine.labels['image'],
    );
    this.#limit(isNeedless, MINUTE, 'an edit can be taken back', name);
  }

  #checkLosses({ n, behaviour, losses }: SimJob): void {
    ensure(losses.length <= MOST_LOSSES, 'every loop ends', () => `job ${n} has ended with ${losses.length} machines`);
    if (behaviour.kind === 'kills' || behaviour.kind === 'outlasts') return;
    const culprits = losses.filter((cause) => typeof cause !== 'string').map((job) => job.n);
    if (culprits.length <= MOST_LOSSES_BY_OTHERS) return;
    const { past } = this.#world.replica.job(n);
    const hasGivenUp = past.some(
      ({ endedAt }, at) => (past[at + 1]?.assignedAt ?? Date.now()) - endedAt >= PRECAUTION_MS,
    );
    ensure(hasGivenUp, 'suspects run apart', () => `job ${n} died with ${culprits.join()}`);
  }

  #checkResult(simulated: SimJob): void {
    const { n, behaviour, losses } = simulated;
    const job = this.#world.replica.job(n);
    const reason = (isFinal(job) && job.reason) || '';
    const result = (): string => `job ${n} is ${job.state}: ${reason}`;
    if (behaviour.kind === 'kills') {
      if (losses.at(-1) === simulated)
        ensure(reason.includes(behaviour.words), 'a job fails with the true reason', result);
    } else if (behaviour.kind === 'outlasts') {
      if (losses.at(-1) === 'Completed')
        ensure(reason.includes('lifetime'), 'a job fails with the true reason', result);
    } else ensure(job.state === 'succeeded', 'good jobs pass', result);
  }

  #limit(isSo: boolean, mostMs: number, rule: string, subject: string): void {
    const key = `${rule} ${subject}`;
    if (!isSo) return void this.#since.delete(key);
    const since = this.#since.get(key) ?? Date.now();
    this.#since.set(key, since);
    ensure(Date.now() - since <= mostMs, rule, () => `not so for ${Math.round(mostMs / MINUTE)} min: ${subject}`);
  }
}
