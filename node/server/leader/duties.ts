import type { RoleChange, Term } from '../../../raft/index.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { LoadOf } from '../../../src/scheduling/index.ts';
import type { ChangeEvent } from '../../../src/state/index.ts';
import { every, type Repeating } from '../../platform/every.ts';
import type { StateComparison } from '../cluster/state-comparison.ts';
import type { TimingConfig } from '../config/config.ts';
import type { Duty } from '../member/duty.ts';
import type { Member } from '../member/member.ts';
import type { MemberReport } from '../p2p/dispatch-messages.ts';
import type { ClockComparison } from './clock-comparison.ts';
import { CronLines } from './cron-line.ts';
import { createDeadlineTimer, type DueTimer } from './due-timer.ts';
import { GroupLeases } from './group-leases.ts';
import { Leases } from './leases.ts';
import { LEADER_LIMITS, LEADER_TIMES } from './limits.ts';
import { LogTime } from './log-time.ts';
import { ManagerChoice } from './manager-choice.ts';
import { OverdueAttempts } from './overdue-attempts.ts';
import { affectsPlacement, Placer } from './placer.ts';
import { Purger } from './purger.ts';
import { createScheduleTimer, type ScheduleTimerDependencies } from './schedule-timer.ts';
import { StateComparer } from './state-comparer.ts';
import { type PrepareLevel, Upgrader } from './upgrader.ts';
import { Voters } from './voters.ts';

export interface LeaderDutiesDependencies {
  readonly clocks: Pick<ClockComparison, 'compare'>;
  /** Returns the measured load of a machine, which may be higher than the state says. */
  readonly loadOf: LoadOf;
  readonly room: ScheduleTimerDependencies['room'];
  readonly upgrades: { readonly prepare: PrepareLevel };
  readonly comparison: Pick<StateComparison, 'ask' | 'report'>;
  /** Carries out rotations of the cluster key. */
  readonly keys: { review(): void; stop(): void };
  /** Looks for the results of jobs that ask for reuse. */
  readonly lookUps: Task & { changed(events: readonly ChangeEvent[]): void };
}

/** If this long passes between two reviews, the process was suspended. */
const SUSPENDED_AFTER_MS = 4 * LEADER_TIMES.reviewMs;

/** Work that lasts for one period of leadership. */
interface Task {
  start(): void;
  stop(): void;
}

/**
 * The tasks of a node while it is the leader. They begin once its state includes everything committed before its term.
 */
export class LeaderDuties implements Duty {
  readonly leases: Leases;
  readonly groupLeases: GroupLeases;
  readonly upgrader: Upgrader;
  readonly #member: Member;
  readonly #dependencies: LeaderDutiesDependencies;
  readonly #placer: Placer;
  readonly #deadlines: DueTimer;
  readonly #logTime: LogTime;
  readonly #schedules: DueTimer;
  readonly #purger: Purger;
  readonly #overdue: OverdueAttempts;
  readonly #voters: Voters;
  readonly #managers: ManagerChoice;
  readonly #comparer: StateComparer;
  readonly #immediateTasks: readonly Task[];
  /** The tasks that act on the time of the log, and so start only once that time has been checked. */
  readonly #timedTasks: readonly Task[];
  #timer: Repeating | null = null;
  #reviewedAt = 0;

  constructor(member: Member, dependencies: LeaderDutiesDependencies, timing: TimingConfig) {
    const { loadOf, room, upgrades, comparison } = dependencies;
    this.#member = member;
    this.#dependencies = dependencies;
    this.#placer = new Placer(member, loadOf);
    this.#deadlines = createDeadlineTimer(member);
    this.#logTime = new LogTime(member);
    this.#schedules = createScheduleTimer(member, { lines: new CronLines(), room }, LEADER_LIMITS);
    this.#purger = new Purger(member, { finalJobs: LIMITS.finalJobs, batch: LEADER_LIMITS.purgesPerRound });
    this.#overdue = new OverdueAttempts(member);
    this.#voters = new Voters(member);
    this.#managers = new ManagerChoice(member, (id) => this.#voters.silentMs(id));
    this.upgrader = new Upgrader(
      member,
      (id) => this.#voters.isAlive(id),
      (...request) => upgrades.prepare(...request),
    );
    const comparing = { intervalMs: timing.compareMs, pollMs: LEADER_TIMES.digestPollMs };
    this.#comparer = new StateComparer(member, comparison, comparing);
    this.leases = new Leases(member.replica, member.logger, timing);
    this.groupLeases = new GroupLeases(member);
    this.#immediateTasks = [
      this.leases,
      this.groupLeases,
      this.#voters,
      this.upgrader,
      this.#comparer,
      this.#logTime,
      this.#placer,
    ];
    this.#timedTasks = [this.#deadlines, this.#schedules, this.#purger, this.#overdue, dependencies.lookUps];
  }

  roleChanged({ role, term }: RoleChange): void {
    this.stop();
    if (role === 'leader') void this.#takeOver(term);
  }

  /** Returns what this leader knows about the other members, or null when this node is not the leader. */
  memberReport(): MemberReport | null {
    const report = this.#voters.report();
    if (report === null) return null;
    return { ...report, upgradeInMs: this.upgrader.dueInMs, stateDifference: this.#comparer.difference };
  }

  /** Returns the number of final jobs, as `Purger.kept` does. */
  finalJobs(): number | null {
    return this.#purger.kept;
  }

  configurationChanged(): void {
    if (this.#timer !== null) void this.#voters.review();
  }

  changed(events: readonly ChangeEvent[]): void {
    if (this.#timer === null) return;
    this.leases.changed(events);
    this.groupLeases.changed(events);
    if (events.some(affectsPlacement)) this.#placer.wake();
    if (events.some(({ kind }) => kind === 'node')) void this.#voters.review();
    if (events.some(({ kind }) => kind === 'pool')) void this.#managers.review();
    this.#deadlines.review();
    this.#schedules.review();
    this.#purger.changed(events);
    this.#dependencies.lookUps.changed(events);
  }

  stop(): void {
    this.#timer?.stop();
    this.#timer = null;
    this.#dependencies.keys.stop();
    for (const task of [...this.#immediateTasks, ...this.#timedTasks]) task.stop();
  }

  async #takeOver(term: Term): Promise<void> {
    const { replica, clock } = this.#member;
    clock.continueFrom(replica.state.cluster?.clock ?? null);
    void this.#dependencies.clocks.compare();
    // The barrier fails if this node stops or loses the leadership, which the next line detects. After any other
    // failure the tasks begin anyway, because nothing else would start them in this term.
    await replica.barrier().catch(() => undefined);
    if (replica.isLeader && replica.consensus.term === term) this.#begin();
  }

  #begin(): void {
    if (this.#timer !== null) return;
    for (const task of this.#immediateTasks) task.start();
    this.#reviewedAt = performance.now();
    this.#timer = every(LEADER_TIMES.reviewMs, () => this.#review());
    void this.#startTimed(this.#timer);
  }

  /** Starts the timed tasks. If the time of the log is far ahead, it is first set back, so that no task acts on it. */
  async #startTimed(tenure: Repeating): Promise<void> {
    if (!this.#member.clock.isCompared) await this.#dependencies.clocks.compare();
    await this.#logTime.review();
    if (this.#timer !== tenure) return;
    for (const task of this.#timedTasks) task.start();
  }

  #review(): void {
    const now = performance.now();
    if (now - this.#reviewedAt > SUSPENDED_AFTER_MS) this.#restartAfterSuspension();
    this.#reviewedAt = now;
    void this.leases.review();
    void this.groupLeases.review();
    void this.#overdue.review();
    void this.#logTime.review();
    void this.#voters.review();
    void this.#managers.review();
    void this.upgrader.review();
    void this.#comparer.review();
    this.#dependencies.keys.review();
  }

  #restartAfterSuspension(): void {
    this.leases.restartAfterSuspension();
    this.groupLeases.restartAfterSuspension();
    this.#voters.restartAfterSuspension();
  }
}
