import type { Logger } from 'pino';
import { SYSTEM } from '../../../src/access/auth.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { PoolDecision } from '../../../src/pools/decision.ts';
import { isStarting, type PoolMachine, machineName } from '../../../src/pools/machine.ts';
import type { Pool, PoolProblem } from '../../../src/pools/pool.ts';
import { describeLate, lateToJoinAt } from '../../../src/pools/problem.ts';
import { hostsWorker, type MachineChange, type WorkerCredentialRecord } from '../../../src/state/member.ts';
import { machinesOf, type RunnerRecord } from '../../../src/state/index.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import type { MachineRequest } from '../../pools/index.ts';
import type { Replica } from '../replica/replica.ts';
import { Casualties } from './casualties.ts';
import { compareMachines, type PoolFailure, type MachineStep, type WatchedMachine } from './compare-machines.ts';
import { EngineCalls } from './engine-calls.ts';
import type { EngineLink } from './engine-link.ts';
import { MANAGER_LIMITS, MANAGER_TIMES } from './limits.ts';
import { afterFailure, isProblemSolved } from './pool-problem.ts';

export interface PoolManagerDependencies {
  readonly replica: Pick<Replica, 'state' | 'propose' | 'barrier'>;
  readonly openLink: (pool: Pool) => EngineLink;
  readonly requestOf: (pool: Pool, machine: string) => MachineRequest;
  readonly now: () => Timestamp;
  readonly randomBytes: (length: number) => Uint8Array;
  readonly logger: Logger;
  /** Asks for another round. */
  readonly wake: () => void;
}

/** Manages one pool for as long as it is assigned to this member. Each assignment has its own epoch and instance. */
export class PoolManager {
  readonly tenure: NonNullable<Pool['manager']>;
  readonly #dependencies: PoolManagerDependencies;
  readonly #calls: EngineCalls;
  readonly #casualties = new Casualties();
  #pool: Pool;
  #link: EngineLink;
  /** `behind`: this replica may lack changes of the pool, such as a proposal whose outcome is unknown. */
  #phase: 'behind' | 'waiting' | 'ready' | 'stopped' = 'behind';
  /** The end of the pause after a refusal, which keeps a wrong command from filling the log. */
  #pausedUntil = 0;
  /** Whether only lists have caused the pool's problem, so that a list can end it. */
  #hasListProblem = false;

  constructor(dependencies: PoolManagerDependencies, pool: Pool, tenure: NonNullable<Pool['manager']>) {
    this.#dependencies = dependencies;
    this.#pool = pool;
    this.tenure = tenure;
    this.#link = dependencies.openLink(pool);
    const barrier = (): Promise<void> => dependencies.replica.barrier();
    this.#calls = new EngineCalls({ ...dependencies, barrier, link: () => this.#link });
  }

  /** Notes a pause or a drain of a worker at once, because either may be over before the next round. */
  runnerChanged({ worker, paused, state }: RunnerRecord): void {
    if (worker?.machine === undefined) return;
    if (paused !== undefined) this.#calls.notePause(worker.machine, paused);
    if (state === 'draining' && worker.drainedByPool !== true && worker.jobsLeft !== 0)
      this.#calls.note(worker.machine, { leavingAt: this.#dependencies.now() });
  }

  /**
   * Compares the records with the engine, calls the engine and commits the changes. Does nothing while the previous
   * round is being committed.
   * @param decision the decision for the current state
   */
  async round(pool: Pool, records: readonly PoolMachine[], decision: PoolDecision): Promise<void> {
    if (this.#phase === 'behind') return this.#runExclusively(() => this.#dependencies.replica.barrier());
    if (this.#phase !== 'ready' || this.#dependencies.now() < this.#pausedUntil) return;
    const hasNewSecrets = this.#link.hasChangedSecrets();
    this.#follow(pool, hasNewSecrets);
    const machines = this.#watch(records);
    const steps = this.#compare(machines);
    for (const step of steps) if (step.kind === 'report') this.#calls.fail(step.failure);
    const failure = this.#casualties.observe(pool, machines);
    if (failure !== null) this.#calls.fail(failure);
    const removals = steps.flatMap((step) => (step.kind === 'remove' ? this.#remove(step) : []));
    const ending = records.filter((one) => isEnding(one, this.#dependencies.now()));
    const wanted = changesFromDecision(decision, steps, ending).filter((change) => !this.#mayHaveWorker(change));
    this.#countAbandoned(wanted);
    const request = Math.min(decision.request, this.#vacancies(records, steps));
    const outcomes = this.#calls.takeOutcomes();
    const problem = hasNewSecrets ? null : this.#problemAfter(outcomes.failures, machines);
    const changes = [
      ...(problem === pool.problem ? [] : [{ kind: 'problem', problem } as const]),
      ...this.#newMismatch(decision),
      ...this.#requests(outcomes.failures.length > 0 && problem !== pool.problem ? 0 : request),
      ...outcomes.changes.filter((change) => this.#isNews(change)),
      ...steps.flatMap((step) => (step.kind === 'record' ? [step.change] : [])),
      ...removals,
      ...wanted,
    ].slice(0, MANAGER_LIMITS.commandsPerRound);
    this.#callEngine(records, steps, outcomes.changes, changes);
    if (changes.length > 0) await this.#runExclusively(() => this.#commit(changes));
  }

  /** Stops managing the pool. Its machines keep running. */
  async stop(): Promise<void> {
    this.#phase = 'stopped';
    await this.#link.close();
  }

  #follow(pool: Pool, hasNewSecrets: boolean): void {
    const before = this.#pool;
    this.#pool = pool;
    if (before.problem !== null && pool.problem === null) this.#calls.listSoon();
    if (pool.revision === before.revision && !hasNewSecrets) return;
    void this.#link.closeWhenIdle();
    this.#link = this.#dependencies.openLink(pool);
    this.#calls.listSoon();
  }

  #watch(records: readonly PoolMachine[]): readonly WatchedMachine[] {
    const { runners } = this.#dependencies.replica.state;
    const oldestFirst = records.toSorted((a, b) => a.requestedAt - b.requestedAt);
    return oldestFirst.map((machine) => {
      const runner = machine.worker === undefined ? undefined : runners.get(machine.worker);
      return { machine, runner, notes: this.#calls.notesOf(machine.name) };
    });
  }

  #compare(machines: readonly WatchedMachine[]): readonly MachineStep[] {
    const { listing, stopped, traits: driver } = this.#calls;
    return compareMachines({
      self: this.tenure.node,
      now: this.#dependencies.now(),
      pool: this.#pool,
      driver,
      machines,
      listing,
      stopped,
    });
  }

  #remove({ name, reason, outcome }: Extract<MachineStep, { kind: 'remove' }>): MachineChange[] {
    const { machines, allocations } = this.#dependencies.replica.state;
    if (outcome !== 'ended' && this.#calls.notesOf(name).isCounted !== true) {
      this.#calls.note(name, { isCounted: true });
      const kind = outcome === 'refused' ? outcome : 'machine';
      // Without the feature `interruptions` we blame the pool, because only its backoff slows down a job that keeps
      // killing its machines.
      const blamesJob = outcome === 'suspect' && clusterHas(this.#dependencies.replica.state, 'interruptions');
      this.#calls.fail({
        kind,
        message: `the machine ${name} ${reason}`,
        source: blamesJob ? 'job' : 'other',
      });
    }
    const { state, worker } = machines.get(name) ?? {};
    const isBusy = worker !== undefined && (allocations.get(worker)?.jobs.size ?? 0) > 0;
    const message = `it ${reason}`;
    if (state === 'running') return [{ kind: 'drain', name, message }];
    return state === 'stopping' || isBusy ? [] : [{ kind: 'stop', name, message }];
  }

  /**
   * Counts a failure for each late machine that is given up, so that the problem outlasts the machine. Otherwise nobody
   * would notice a pool whose jobs always run elsewhere.
   */
  #countAbandoned(changes: readonly MachineChange[]): void {
    const { replica, now } = this.#dependencies;
    for (const change of changes) {
      const machine = change.kind === 'stop' ? replica.state.machines.get(change.name) : undefined;
      if (
        machine?.revision === this.#pool.revision &&
        isStarting(machine) &&
        lateToJoinAt(this.#pool, machine) <= now()
      )
        this.#calls.fail({ ...describeLate(machine), source: 'other' });
    }
  }

  /**
   * Returns how many more machines the pool may have. Listed machines without a record count towards the maximum too.
   * They are reported as a problem if the pool is full and they survive repeated stops.
   */
  #vacancies(records: readonly PoolMachine[], steps: readonly MachineStep[]): number {
    const calls = this.#calls;
    const ids = new Set(
      steps.flatMap((step) => (step.kind === 'stop' && step.machine === undefined ? [step.target.id] : [])),
    );
    const unknown = calls.listing?.machines.filter(({ id, state }) => ids.has(id) && state !== 'ended') ?? [];
    const vacancies = Math.max(0, this.#pool.settings.max - records.length - unknown.length);
    const stuck = unknown.find(({ id }) => calls.stopsOf(id) > 1);
    if (vacancies === 0 && stuck !== undefined) {
      const message = `the engine's machine ${stuck.id} has no record, and is not stopped yet`;
      calls.fail({ kind: 'machine', message, source: 'list' });
    }
    return vacancies;
  }

  #problemAfter(failures: readonly PoolFailure[], machines: readonly WatchedMachine[]): PoolProblem | null {
    const { problem, settings } = this.#pool;
    const now = this.#dependencies.now();
    const { listedAt } = this.#calls;
    const failure =
      failures.find(({ source }) => source === 'other') ??
      failures.find(({ source }) => source === 'list') ??
      failures[0];
    if (failure === undefined) {
      if (problem === null || (this.#hasListProblem && listedAt !== null)) return null;
      const { jobsPerMachine } = settings;
      const needsJob = this.#casualties.hasFailed;
      return isProblemSolved(problem, { now, machines, listedAt, jobsPerMachine, needsJob }) ? null : problem;
    }
    const isFirst = (problem?.failures ?? 0) === 0;
    if (failure.source !== 'job' || isFirst)
      this.#hasListProblem = failure.source === 'list' && (isFirst || this.#hasListProblem);
    // Keep the problem unchanged, so that an idle pool writes nothing to the log while its engine is down.
    if (failure.source === 'list' && listedAt === null && machines.length === 0 && problem?.kind === failure.kind)
      return problem;
    return afterFailure(problem, failure, now);
  }

  /**
   * Returns the change that records a new mismatch. Only this member remembers the machines that have ended, so the
   * others must read it from the state.
   */
  #newMismatch({ mismatch }: PoolDecision): readonly MachineChange[] {
    const message = mismatch?.slice(0, MANAGER_LIMITS.messageLength).toWellFormed() ?? null;
    return message === (this.#pool.mismatch ?? null) ? [] : [{ kind: 'mismatch', message }];
  }

  #requests(wanted: number): readonly MachineChange[] {
    return Array.from({ length: Math.min(wanted, this.#calls.freeStarts) }, () => ({
      kind: 'request',
      name: machineName(this.#pool.name, this.#dependencies.randomBytes(MANAGER_LIMITS.nameBytes)),
    }));
  }

  #isNews(change: MachineChange): boolean {
    if (change.kind !== 'message') return true;
    const machine = this.#dependencies.replica.state.machines.get(change.name);
    return machine !== undefined && machine.state !== 'running' && machine.message !== change.message;
  }

  #callEngine(
    records: readonly PoolMachine[],
    steps: readonly MachineStep[],
    answered: readonly MachineChange[],
    changes: readonly MachineChange[],
  ): void {
    const calls = this.#calls;
    const requestOf = (name: string): MachineRequest => this.#dependencies.requestOf(this.#pool, name);
    const reserved = changes.filter(({ kind }) => kind === 'request').length;
    const stops = steps.filter((step) => step.kind === 'stop');
    // Stops that keep failing come last, so that they do not use up the limit of concurrent stops.
    for (const step of stops.sort((a, b) => calls.stopsOf(a.target.id) - calls.stopsOf(b.target.id)))
      if (!this.#runsJobs(step.target.id)) calls.stop(step);
    for (const step of steps) {
      if (step.kind === 'startWorker') calls.startWorker(step.id, () => requestOf(step.name));
      if (step.kind !== 'start' || calls.freeStarts <= reserved) continue;
      const isChanging = [...answered, ...changes].some(
        (change) => change.kind === 'problem' || ('name' in change && change.name === step.name),
      );
      if (!isChanging) calls.start(requestOf(step.name), 'repeated');
    }
    // We list often while a worker is leaving, because the engine may forget the machine, and the reason for its end,
    // as soon as the worker has left.
    const isLeaving = ({ name }: PoolMachine): boolean =>
      this.#dependencies.now() - (calls.notesOf(name).leavingAt ?? -Infinity) < MANAGER_TIMES.leavingMs;
    const isBusy = steps.length > 0 || records.some((machine) => isUnsettled(machine) || isLeaving(machine));
    const read = (): readonly PoolMachine[] => machinesOf(this.#dependencies.replica.state, this.#pool.name);
    calls.listIfDue(isBusy ? MANAGER_TIMES.busyListMs : MANAGER_TIMES.quietListMs, read);
  }

  /**
   * Whether an anonymous machine may be running jobs. It can have a worker that came with the shared token and is tied
   * to no record.
   */
  #runsJobs(id: string): boolean {
    if (this.#calls.traits.isAnonymous !== true) return false;
    const { state, addresses = [] } = this.#calls.listing?.machines.find((entry) => entry.id === id) ?? {};
    const isUnrecognisable = state === 'pending' && addresses.length === 0;
    return this.#untiedWorkers().some(
      ({ credential, isBusy }) => isBusy && (isUnrecognisable || hostsWorker({ id, addresses }, credential)),
    );
  }

  /**
   * Whether the change stops a machine that may already have a worker. A machine seems unneeded when its own worker has
   * accepted the job before a list has shown its addresses.
   */
  #mayHaveWorker(change: MachineChange): boolean {
    const { listing, traits } = this.#calls;
    if (change.kind !== 'stop' || (listing !== null && traits.isAnonymous !== true)) return false;
    const { worker, addresses = [] } = this.#dependencies.replica.state.machines.get(change.name) ?? {};
    return worker === undefined && addresses.length === 0 && this.#untiedWorkers().length > 0;
  }

  #untiedWorkers(): readonly { readonly credential: WorkerCredentialRecord; readonly isBusy: boolean }[] {
    const { workerCredentials, allocations } = this.#dependencies.replica.state;
    return [...workerCredentials].flatMap(([worker, credential]) => {
      const allocation = credential.machine === undefined ? allocations.get(worker) : undefined;
      return allocation?.record.worker?.pool === this.#pool.name
        ? [{ credential, isBusy: allocation.jobs.size > 0 }]
        : [];
    });
  }

  /**
   * Commits the changes and starts the requested machines. Each change is a command of its own, so that a refused one
   * holds up no other.
   */
  async #commit(changes: readonly MachineChange[]): Promise<void> {
    const { replica, logger, requestOf, now } = this.#dependencies;
    const { name: pool, revision } = this.#pool;
    const commands = changes.map(
      (change) => ({ kind: 'changeMachines', pool, manager: this.tenure, changes: [change] }) as const,
    );
    const results = await replica.propose(SYSTEM, commands);
    for (const [at, change] of changes.entries()) {
      const result = results[at];
      if (result?.ok !== true) {
        logger.info({ change, result }, 'a change of a pool was refused');
        if (result?.code === 'tooManyRequests')
          this.#calls.fail({ kind: 'shortage', message: result.message, source: 'other' });
        this.#pausedUntil = now() + MANAGER_TIMES.refusalPauseMs;
        continue;
      }
      logger[change.kind === 'problem' && change.problem !== null ? 'warn' : 'info']({ change }, 'changed a pool');
      const machine = change.kind === 'request' ? replica.state.machines.get(change.name) : undefined;
      if (machine?.state !== 'requested' || !this.#isStillManager()) continue;
      // If the settings have changed meanwhile, a later round starts it with the new ones.
      if (replica.state.pools.get(pool)?.revision === revision)
        this.#calls.start(requestOf(this.#pool, machine.name), 'first');
    }
  }

  #isStillManager(): boolean {
    const { manager } = this.#dependencies.replica.state.pools.get(this.#pool.name) ?? {};
    return this.#phase !== 'stopped' && manager?.epoch === this.tenure.epoch;
  }

  async #runExclusively(work: () => Promise<void>): Promise<void> {
    this.#phase = 'waiting';
    let next: 'ready' | 'behind' = 'ready';
    try {
      await work();
    } catch (err) {
      this.#dependencies.logger.debug({ err }, 'the manager of a pool cannot reach the leader; trying again');
      next = 'behind';
    }
    if (!this.#isStillManager()) return;
    this.#phase = next;
    if (next === 'ready') this.#dependencies.wake();
  }
}

/**
 * Returns the changes that the decision asks for. Those for defective or ending machines are left out, because the
 * decision does not know about these conditions.
 */
function changesFromDecision(
  { undrain, drain, stop }: PoolDecision,
  steps: readonly MachineStep[],
  ending: readonly PoolMachine[],
): readonly MachineChange[] {
  const removed = new Set(steps.flatMap((step) => (step.kind === 'remove' ? [step.name] : [])));
  for (const { name } of ending) removed.add(name);
  return [
    ...undrain.map((name) => ({ kind: 'cancelDrain', name }) as const),
    ...drain.map(({ machine: name, reason: message }) => ({ kind: 'drain', name, message }) as const),
    ...stop.map(({ machine: name, reason: message }) => ({ kind: 'stop', name, message }) as const),
  ].filter(({ name }) => !removed.has(name));
}

/** Whether the machine's worker is lost, or has just interrupted its jobs in order to leave. */
function isEnding({ state, lostAt, interrupted, lastEndedAt = 0 }: PoolMachine, now: Timestamp): boolean {
  return (
    lostAt !== undefined ||
    (state === 'draining' && interrupted !== undefined && now - lastEndedAt < MANAGER_TIMES.lastWordsMs)
  );
}

function isUnsettled({ state, lostAt }: PoolMachine): boolean {
  return lostAt !== undefined || (state !== 'running' && state !== 'draining');
}
