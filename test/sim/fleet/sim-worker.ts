import { createLease, type RunnerProcessLease } from '../../../node/runner/connection/lease.ts';
import type { Reporter } from '../../../node/server/workers/worker-reports.ts';
import type { AssignmentUpdate } from '../../../node/worker/protocol/core.ts';
import { RemoteAssignments } from '../../../node/worker/remote/remote-assignments.ts';
import type { Incarnation, JobId, NodeId } from '../../../src/base/ids.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import { ZERO } from '../../../src/resources/resources.ts';
import { NodeProcess } from '../node-process.ts';
import type { Simulation } from '../simulation.ts';
import type { Chance } from '../support/chance.ts';
import type { AttemptLedger, Outcome } from './attempt-ledger.ts';
import { FLEET_TIMES } from './fleet-times.ts';
import type { SimMember } from './sim-member.ts';
import { SimSession } from './sim-session.ts';

const TOTAL = { ...ZERO, cpuMilli: 8_000, memoryBytes: 2 ** 34, diskBytes: 2 ** 40 };
const PAUSE_MS = 50;
/** Mean durations of jobs. Some outlast a lease. */
const JOB_MS = [20, 200, 200, 4_000] as const;

export interface WorkerParts {
  readonly simulation: Simulation;
  readonly chance: Chance;
  readonly ledger: AttemptLedger;
  readonly pickMember: () => SimMember | null;
}

interface Attempt {
  readonly job: JobId;
  readonly attempt: number;
  readonly startedAt: number;
}

/** One process of a worker. It runs no programs: an attempt is a timer. */
export class SimWorker {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly process: NodeProcess;
  readonly #parts: WorkerParts;
  readonly #reporter: Reporter;
  readonly #assignments = new RemoteAssignments({ catchUp: async () => undefined });
  readonly #lease: RunnerProcessLease;
  readonly #begun = new Set<string>();
  readonly #running = new Set<Attempt>();
  #unreported = 0;
  #session: SimSession | null = null;
  #phase: 'working' | 'stopping' | 'left' = 'working';
  partitionedUntil = 0;

  constructor(parts: WorkerParts, id: NodeId, incarnation: Incarnation) {
    const { simulation, chance } = parts;
    const { drift } = simulation.profile;
    const clock = { rate: 1 + chance.between(-drift, drift), ahead: chance.pick([0, 0, -3_600_000]), bootedAt: 0 };
    this.id = id;
    this.incarnation = incarnation;
    this.process = new NodeProcess(simulation.loop, clock, chance.fork());
    this.#parts = parts;
    this.#reporter = { id, clockOffsetMs: -clock.ahead };
    this.#lease = createLease({ clockMs: () => this.process.now() });
    this.#lease.renew(0);
  }

  /** Whether its jobs may run. The runner process enforces the lease also while the worker is suspended. */
  get hasLease(): boolean {
    return this.process.life !== 'dead' && !this.#lease.isExpired();
  }

  /** Whether its credential has ended. */
  get hasLeft(): boolean {
    return this.#phase === 'left';
  }

  start(): void {
    const { simulation } = this.#parts;
    simulation.watch(this.#stayConnected());
    simulation.watch(this.#stayRegistered());
    this.process.every(FLEET_TIMES.renewMs, () => this.#reconcile());
  }

  cutSession(): void {
    if (this.#session !== null) this.#session.isClosed = true;
  }

  /** Takes no new jobs, ends and reports those that run, and leaves. */
  async endAsPlanned(): Promise<void> {
    if (this.#phase !== 'working') return;
    this.#phase = 'stopping';
    await this.#ask(({ reports }) => reports.stop(this.#reporter, this.incarnation));
    for (const attempt of this.#running) this.#end(attempt, 'lost');
    while (this.#unreported > 0) await this.#sleep(PAUSE_MS);
    await this.#ask(({ reports }) => reports.leave(this.#reporter));
    this.#leave();
  }

  #leave(): void {
    this.#phase = 'left';
    this.process.die();
  }

  async #stayConnected(): Promise<void> {
    const { simulation, chance, pickMember } = this.#parts;
    const isPartitioned = (): boolean => simulation.loop.now < this.partitionedUntil;
    for (; ; await this.#sleep(PAUSE_MS)) {
      const member = this.#session?.isClosed === false ? null : pickMember();
      if (member === null) continue;
      const { id: worker, process } = this;
      const session = new SimSession({ simulation, chance, worker, process, member, isPartitioned });
      if (member.parts.replica.applier.applied < this.#assignments.index)
        simulation.tally.add('sessions at a member that is behind');
      const hasCredential = await session.hello((update) => this.#receive(update));
      if (hasCredential === false) return this.#leave();
      this.#session = session;
    }
  }

  async #stayRegistered(): Promise<void> {
    const { id: runner, incarnation } = this;
    const registration = { incarnation, total: TOTAL, labels: {}, ended: [] };
    for (;;) {
      const registered = await this.#askForLease(({ reports }) => reports.register(this.#reporter, registration));
      if (!registered.answer.ok) return this.#leave();
      this.#grant(registered.sentAt);
      for (let answer = 'renewed'; answer !== 'unknown'; await this.#sleep(FLEET_TIMES.renewMs)) {
        const renewal = await this.#askForLease(({ renewals }) => renewals.renew({ runner, incarnation }));
        ({ answer } = renewal);
        if (answer === 'renewed') this.#grant(renewal.sentAt);
      }
    }
  }

  #grant(sentAt: number): void {
    this.#stopWithoutLease();
    this.#lease.renew(FLEET_TIMES.leaseMs - (this.process.now() - sentAt));
    this.#reconcile();
  }

  #receive(update: AssignmentUpdate): void {
    const known = this.#assignments.index;
    if (update.index < known)
      this.#parts.simulation.violate('a worker never goes back', `${this.id}: from ${known} to ${update.index}`);
    this.#assignments.update(update);
    this.#reconcile();
  }

  #stopWithoutLease(): void {
    if (!this.hasLease) for (const attempt of this.#running) this.#end(attempt, 'lost');
  }

  #reconcile(): void {
    this.#stopWithoutLease();
    for (const running of this.#running) {
      const job = this.#assignments.job(running.job);
      if (job?.current.attempt !== running.attempt) this.#end(running, 'lost');
      else if (job.cancel !== null || job.preempt !== undefined) this.#end(running, 'cancelled');
    }
    if (this.hasLease && this.#phase === 'working') for (const job of this.#assignments.list()) this.#begin(job);
  }

  #begin({ id: job, current: { attempt, incarnation } }: LiveJob): void {
    const { simulation, chance, ledger } = this.#parts;
    if (incarnation !== this.incarnation || this.#begun.has(`${job} ${attempt}`)) return;
    this.#begun.add(`${job} ${attempt}`);
    const running = { job, attempt, startedAt: this.process.date() };
    this.#running.add(running);
    ledger.began(running, this);
    const start = { job, attempt, incarnation, at: running.startedAt };
    simulation.watch(this.#ask(({ reports }) => reports.started(this.#reporter, [start])));
    this.process.after(chance.exponential(chance.pick(JOB_MS)), () => {
      this.#stopWithoutLease();
      this.#end(running, chance.happens(0.9) ? 'succeeded' : 'failed');
    });
  }

  #end(running: Attempt, outcome: Outcome): void {
    if (!this.#running.delete(running)) return;
    this.#parts.ledger.ended(running, outcome);
    this.#parts.simulation.watch(this.#report(running, outcome));
  }

  async #report(running: Attempt, outcome: Outcome): Promise<void> {
    const exitCode = { succeeded: 0, failed: 1, cancelled: null, lost: null }[outcome];
    const cause = outcome === 'lost' && this.#phase === 'stopping' && { causedBy: 'stoppedRunner' as const };
    const end = { outcome, exitCode, signal: null, reason: null, usage: null, ...cause };
    const ends = [{ ...running, incarnation: this.incarnation, endedAt: this.process.date(), end }];
    this.#unreported += 1;
    const [result] = await this.#ask(({ reports }) => reports.ended(this.#reporter, { ends, ahead: 'none' }));
    this.#unreported -= 1;
    if (result?.ok === true) this.#parts.ledger.acknowledged(running, outcome);
  }

  async #ask<Answer>(handle: (member: SimMember) => Promise<Answer>): Promise<Answer> {
    return (await this.#askForLease(handle)).answer;
  }

  /** Repeats a call until it is answered. A lease counts from the time at which the last one was sent. */
  async #askForLease<Answer>(handle: (member: SimMember) => Promise<Answer>) {
    for (; ; await this.#sleep(PAUSE_MS)) {
      const sentAt = this.process.now();
      const answer = this.#session?.isClosed === false ? await this.#session.call(handle) : null;
      if (answer !== null) return { answer, sentAt };
    }
  }

  /** Waits for `ms`. The promise never resolves if the process dies. */
  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.process.after(ms, resolve));
  }
}
