import type { Logger } from 'pino';
import { retry } from '../../../src/async/retry.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { unreachable } from '../../../src/base/errors.ts';
import { levelHas } from '../../../src/base/features.ts';
import type { Incarnation, JobId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type Isolation, ISOLATION_PROBLEM_LABEL } from '../../../src/jobs/isolation.ts';
import type { AttemptEnd, Job, LiveJob, UnfinishedJob } from '../../../src/jobs/job.ts';
import { cancelGraceMsOf } from '../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { ZERO } from '../../../src/resources/resources.ts';
import type { ChangeEvent } from '../../../src/state/apply.ts';
import { type AttemptKey, attemptName } from '../../platform/attempts/attempt-layout.ts';
import { STOPPED_RUNNER } from '../../runner/attempts/job-process.ts';
import type { OfferedIsolations, RunnerEvent, RunnerSupervisor } from '../../runner/protocol/ports.ts';
import { attemptOf, type Control, type EndedEvent } from '../control/control.ts';
import type { JobCommandLine } from '../files/job-command-line.ts';
import type { JobFiles } from '../files/job-files.ts';
import type { JobImages } from '../images/images.ts';
import {
  defaultOf,
  enclosureOf,
  findObstacle,
  isolationHere,
  isolationLabels,
  isProbing,
  levelObstacle,
  type Obstacle,
  type RunnerAbilities,
  type WantedIsolation,
} from '../machine/isolation-here.ts';
import { MachineCheck } from '../machine/machine-check.ts';
import { type DeclaredResources, type MachineOffer, resourceObstacle } from '../machine/machine-offer.ts';
import { LeaseRenewal } from './lease-renewal.ts';
import { PlannedEnd } from './planned-end.ts';
import { Reports } from './reports.ts';
import { StartQueue } from './start-queue.ts';
import { isToStop, Starter } from './starter.ts';

/** The connection to a runner process. */
interface Session {
  readonly incarnation: Incarnation;
  readonly pid: number;
  abilities: RunnerAbilities;
  /** Stays `no` while the machine cannot run jobs with the default isolation. */
  registered: 'no' | 'pending' | 'yes';
  /** The level of the cluster when the last registration was sent. */
  level: number;
}

const RETRY_PAUSE_MS = 500;
/** How often a change of the offer checks whether the registration is complete. */
const OFFER_PAUSE_MS = 20;
/** How long the registration waits for the runner to report the attempts that it holds. */
const REPORTS_TIMEOUT_MS = 2_000;
const REPORTS_POLL_MS = 5;

export interface RunnerHostDependencies extends Omit<Control, 'caches' | 'images' | 'mirror'> {
  readonly supervisor: RunnerSupervisor;
  readonly files: Pick<JobFiles, 'prepare' | 'stop' | 'discard' | 'withOutputs' | 'canStore'>;
  readonly commandLine: Pick<JobCommandLine, 'prepare'>;
  readonly images: Pick<JobImages, 'prepare' | 'stop' | 'ended'>;
  readonly offer: Pick<MachineOffer, 'review' | 'onChange'>;
  readonly logger: Logger;
}

export interface RunnerHostOptions extends WantedIsolation, DeclaredResources {
  readonly labels: Readonly<Record<string, string>>;
  readonly leaseMs: number;
  /** It registers only when all allowed isolations were tried. A pool removes a machine that lacks one. */
  readonly awaitsProbes?: boolean;
  /** What its pool declares. If one does not work, it registers with the cause, so that the pool can report it. */
  readonly declaredIsolations?: readonly Isolation[];
}

/**
 * Connects the cluster to this machine's runner process: it starts the attempts that the state assigns here,
 * stops those that are no longer wanted, and reports their results. All operations are idempotent by (job, attempt), so
 * after a restart of the node or the runner, or when the state is replaced, both sides are compared and work continues.
 */
export class RunnerHost {
  readonly #dependencies: RunnerHostDependencies;
  readonly #options: RunnerHostOptions;
  readonly #reports: Reports;
  readonly #starter: Starter;
  readonly #startQueue: StartQueue;
  readonly #renewal: LeaseRenewal;
  readonly #machineCheck: MachineCheck;
  readonly #plannedEnd: PlannedEnd;
  #session: Session | null = null;
  /** Attempts that the runner holds and has not reported since the connection was made. */
  readonly #unreported = new Set<string>();
  /** The jobs of ended attempts whose outputs are being stored, which may take any time. The keys are attempts. */
  readonly #storing = new Map<string, JobId>();
  /** Resolves once the state includes everything from before the restart: the state on disk may be older. */
  #caughtUp: Promise<void> = Promise.resolve();
  /** Nothing is started or registered any more; ends may still be reported. */
  #stopped = false;
  /** When the lease of the runner process ends, as far as this run of the node knows. */
  #leaseEnd = Infinity;

  constructor(dependencies: RunnerHostDependencies, options: RunnerHostOptions) {
    const { supervisor } = dependencies;
    this.#dependencies = dependencies;
    this.#options = options;
    this.#reports = new Reports({ ...dependencies, settled: (event) => this.#settled(event) });
    this.#starter = new Starter(dependencies, {
      ...options,
      isolation: (spec) =>
        resourceObstacle(spec, options, this.level) ?? levelObstacle(spec, this.level) ?? this.#isolationOf(spec),
      incarnation: () => (this.#stopped ? null : (this.#session?.incarnation ?? null)),
      failed: (event) => this.#reports.ended(event, this.#startQueue.ended(event)),
    });
    this.#startQueue = new StartQueue({
      ...dependencies,
      begin: (job) => this.#stopped || this.#starter.begin(job),
      sendAhead: (job, after) =>
        !this.#stopped &&
        levelHas(this.level, 'runnerSuccessors') &&
        this.#starter.sendAhead(job, after, this.#session?.abilities.isolations ?? []),
      withdraw: (attempt) => supervisor.withdraw(attempt),
    });
    this.#renewal = new LeaseRenewal(dependencies, {
      leaseMs: options.leaseMs,
      renewed: (forMs) => this.#grantLease(forMs),
      unknown: () => void this.#register(),
    });
    this.#machineCheck = new MachineCheck(dependencies, {
      enclosure: enclosureOf(defaultOf(options.isolations) ?? 'process', options),
      canStore: async () => this.obstacle === null && (await dependencies.files.canStore()),
      incarnation: () => this.#session?.incarnation ?? null,
      succeeded: (incarnation) => void this.#tryToRegister(incarnation),
    });
    this.#plannedEnd = new PlannedEnd(dependencies, {
      unreported: () => this.#uncommittedEnds(),
      report: (event) => {
        this.#startQueue.stopped(event.job);
        this.#starter.stop(event);
        this.#reports.ended(event, 'free');
      },
    });
    dependencies.offer.onChange((abilities) => void this.#offer(abilities));
    supervisor.onEvent((event) => this.#machineCheck.handles(event) || this.#onEvent(event));
  }

  /** Resolves once the runner process is connected. The registration with the cluster continues in the background. */
  async start(): Promise<{ readonly pid: number }> {
    await this.#connect();
    return { pid: this.#session?.pid ?? 0 };
  }

  get isRegistered(): boolean {
    return this.#session?.registered === 'yes';
  }

  /** The highest level of a cluster whose jobs this runner can run. */
  get level(): number {
    return this.#dependencies.supervisor.level;
  }

  get supervisor(): Pick<RunnerSupervisor, 'openExec'> {
    return this.#dependencies.supervisor;
  }

  /** Why the connected runner process cannot run every job that it may get; null if it can or there is none. */
  get obstacle(): Obstacle | null {
    return this.#session === null ? null : findObstacle(this.#options, this.#session.abilities);
  }

  /** Whether the machine may soon offer more ways to run jobs. */
  get isProbing(): boolean {
    return this.#session !== null && isProbing(this.#options, this.#session.abilities);
  }

  get pid(): number | null {
    return this.#session?.pid ?? null;
  }

  /** Why the machine does not support this isolation; null if it does, or if that is not known yet. */
  whyMissing(isolation: Isolation): string | null {
    return this.#session?.abilities.missing[isolation] ?? null;
  }

  changed(events: readonly ChangeEvent[]): void {
    for (const event of events) {
      if (event.kind === 'job') this.#onJob(event.job, event.before);
      if (event.kind === 'runner' && event.id === this.#dependencies.self) this.runnerChanged();
    }
    this.#followLevel();
  }

  /** A snapshot has replaced the state, so no event reports the attempts that were lost meanwhile. */
  restored(): void {
    const { assignments } = this.#dependencies;
    const assigned = new Set(assignments.list().map((job) => attemptName(attemptOf(job))));
    for (const attempt of this.#startQueue.keepOnly(assigned)) this.dropped(attempt);
    this.#reconcile([]);
    this.#followLevel();
  }

  /** Compares the state with the runner after the state was replaced, or the runner was registered or has a lease again. */
  #reconcile(held: readonly AttemptKey[]): void {
    const { assignments, supervisor } = this.#dependencies;
    this.#machineCheck.review();
    const wanted = new Set<string>();
    const heldHere = new Set(held.map(attemptName));
    for (const job of assignments.list()) {
      if (job.current.incarnation !== this.#session?.incarnation) continue;
      const name = attemptName(attemptOf(job));
      wanted.add(name);
      if (heldHere.has(name)) this.#startQueue.found(job, 'held');
      else if (!isToStop(job) && this.#hasLease()) this.#startQueue.found(job, 'notHeld');
      if (isToStop(job)) this.#stop(job);
    }
    for (const attempt of held) {
      if (!wanted.has(attemptName(attempt)) && !this.#storing.has(attemptName(attempt)))
        supervisor.stop(attempt, 'lost');
    }
  }

  /** The record of this runner may have changed. */
  runnerChanged(): void {
    this.#machineCheck.review();
  }

  /** The attempt is no longer assigned here, and how it ended is not known. */
  dropped(attempt: AttemptKey): void {
    this.#startQueue.gone(attempt);
    this.#starter.stop(attempt);
    this.#dependencies.supervisor.stop(attempt, 'lost');
  }

  /** As in `PlannedEnd`. */
  isRunnerTerminated(): Promise<boolean> {
    return this.#plannedEnd.isRunnerTerminated();
  }

  /** Ends the jobs of a machine that goes away, and reports that. `stop` must follow. */
  async endJobs(): Promise<void> {
    this.#stopped = true;
    this.#machineCheck.stop();
    await this.#plannedEnd.run(this.#session?.incarnation ?? null);
  }

  async stop(mode: 'keep' | 'killJobs'): Promise<void> {
    this.#stopped = true;
    this.#plannedEnd.stop();
    this.#renewal.stop();
    this.#reports.stop();
    this.#startQueue.stop();
    this.#machineCheck.stop();
    await this.#dependencies.supervisor.close(mode);
  }

  async #connect(): Promise<void> {
    const { supervisor, lease } = this.#dependencies;
    const connected = await supervisor.connect();
    const { incarnation, pid } = connected;
    this.#session = { incarnation, pid, abilities: this.#abilitiesOf(connected), registered: 'no', level: 0 };
    this.#unreported.clear();
    this.#startQueue.clear();
    this.#starter.connected(connected.held);
    for (const attempt of connected.held) this.#unreported.add(attemptName(attempt));
    if (!lease.canExpire()) this.#grantLease(null);
    if (connected.held.length > 0) this.#caughtUp = this.#catchUp();
    void this.#register(connected.held);
  }

  async #register(held: readonly AttemptKey[] = []): Promise<void> {
    const session = this.#session;
    if (session === null || session.registered === 'pending' || this.#stopped) return;
    if (session.registered === 'no') {
      this.#logObstacle();
      // A runner that holds attempts registers despite an obstacle, without resources, because they need a lease.
      const isEarly = this.#options.awaitsProbes === true && this.isProbing;
      if ((this.obstacle !== null || isEarly) && held.length === 0 && this.#problemLabel() === null) return;
    }
    session.registered = 'pending';
    if (held.length > 0) {
      await this.#caughtUp;
      await this.#awaitReports();
    }
    while (!this.#stopped && session === this.#session) {
      if (await this.#tryToRegister(session.incarnation)) {
        session.registered = 'yes';
        this.#renewal.start(session.incarnation);
        this.#reconcile(held);
        this.#followLevel();
        return;
      }
      await sleep(RETRY_PAUSE_MS);
    }
  }

  /** A registration says more at a higher level, so it is repeated. */
  #followLevel(): void {
    const session = this.#session;
    if (session?.registered !== 'yes' || session.level >= this.#dependencies.assignments.level()) return;
    void this.#tryToRegister(session.incarnation);
  }

  /** While the machine is being probed, the runner process holds the job until the result is known. */
  #isolationOf(spec: JobSpec): Isolation | Obstacle {
    const { obstacle } = this;
    const isKnown = obstacle !== null && obstacle.kind !== 'probing';
    return isKnown ? obstacle : isolationHere(spec, this.#options.isolations);
  }

  #problemLabel(): Readonly<Record<string, string>> | null {
    const isolation = this.#options.declaredIsolations?.find((one) => this.whyMissing(one) !== null);
    if (isolation === undefined) return null;
    const cause = `${isolation}: ${this.whyMissing(isolation)}`.replaceAll(/[^ -~]+/g, ' ');
    return { [ISOLATION_PROBLEM_LABEL]: cause.slice(0, LIMITS.nameLength) };
  }

  #logObstacle(): void {
    const { obstacle } = this;
    if (obstacle === null) return;
    const { logger } = this.#dependencies;
    const { kind, reason } = obstacle;
    if (kind === 'missing')
      logger.error({ reason }, 'this machine gets no jobs; see docs/operations/isolation-setup.md');
    else logger.info({ reason }, 'this machine gets no jobs yet');
  }

  #abilitiesOf(offered: OfferedIsolations): RunnerAbilities {
    return this.#dependencies.offer.review(offered, this.level);
  }

  /** Publishes what has become known after the connection was made. */
  async #offer(abilities: RunnerAbilities): Promise<void> {
    const session = this.#session;
    if (session === null) return;
    const offer = () => `${this.obstacle?.kind} ${session.abilities.isolations.join()}`;
    const before = offer();
    session.abilities = abilities;
    this.#starter.resume();
    if (session.registered === 'no') return this.#register();
    const now = offer();
    if (before === now) return;
    this.#logObstacle();
    // A registration in progress may have read the earlier value.
    const isCurrent = () => !this.#stopped && session === this.#session && offer() === now;
    while (isCurrent() && (session.registered !== 'yes' || !(await this.#tryToRegister(session.incarnation)))) {
      await sleep(OFFER_PAUSE_MS);
    }
  }

  async #catchUp(): Promise<void> {
    const { assignments, logger } = this.#dependencies;
    await this.#retryUntilStopped(
      () => assignments.catchUp(),
      (err) => logger.info({ err }, 'the state has not caught up yet'),
    );
  }

  async #retryUntilStopped(step: () => Promise<void>, log: (error: unknown) => void): Promise<void> {
    const delayMs = (error: unknown): number => {
      log(error);
      return RETRY_PAUSE_MS;
    };
    await retry(
      async () => {
        if (!this.#stopped) await step();
      },
      { delayMs },
    );
  }

  /**
   * Waits for the ends that an earlier runner process left. They must be reported before the registration, which
   * declares the remaining attempts lost.
   */
  async #awaitReports(): Promise<void> {
    const until = performance.now() + REPORTS_TIMEOUT_MS;
    while (this.#unreported.size > 0 || this.#reports.waitingEnds > 0) {
      if (this.#stopped || performance.now() > until) return;
      await sleep(REPORTS_POLL_MS);
    }
  }

  async #tryToRegister(incarnation: Incarnation): Promise<boolean> {
    const { assignments, reports, logger } = this.#dependencies;
    const session = this.#session;
    if (session === null || this.#stopped) return false;
    session.level = assignments.level();
    // Other machines can run the jobs meanwhile. Attempts that run here are not affected.
    const total = this.obstacle === null ? this.#options.total : ZERO;
    const labels = {
      ...this.#options.labels,
      ...isolationLabels(this.#session?.abilities.isolations ?? []),
      ...this.#problemLabel(),
    };
    const sentAt = performance.now();
    try {
      const result = await reports.register({ incarnation, total, labels, ended: this.#uncommittedEnds() });
      if (!result.ok) {
        logger.error({ code: result.code, detail: result.message }, 'the runner was refused');
        return false;
      }
      this.#grantFirstLease(sentAt);
      return true;
    } catch (error) {
      logger.info({ err: error }, 'the runner is not registered yet');
      session.level = 0;
      return false;
    }
  }

  #uncommittedEnds(): readonly JobId[] {
    return [...this.#storing.values(), ...this.#reports.uncommitted];
  }

  /** Limits the jobs that are placed here from now on, even if the first renewal fails. */
  #grantFirstLease(sentAt: number): void {
    const left = Math.max(0, this.#options.leaseMs - (performance.now() - sentAt));
    this.#grantLease(this.#dependencies.lease.canExpire() ? left : null);
  }

  /** @param forMs null: the lease does not expire */
  #grantLease(forMs: number | null): void {
    const wasOver = !this.#hasLease();
    this.#leaseEnd = performance.now() + (forMs ?? Infinity);
    this.#dependencies.supervisor.renew(forMs);
    if (wasOver && this.isRegistered) this.#reconcile([]);
  }

  /** After an outage, assignments may arrive before the next renewal. The runner would end them as lost, so they wait. */
  #hasLease(): boolean {
    return performance.now() < this.#leaseEnd;
  }

  #onJob(job: Job, before: Job['state'] | null): void {
    const { self, supervisor } = this.#dependencies;
    if (job.state === 'assigned' || job.state === 'running') {
      if (job.current.runner !== self || job.current.incarnation !== this.#session?.incarnation) return;
      if (isToStop(job)) this.#stop(job);
      else if (job.state === 'assigned' && this.#isCurrent(job) && this.#hasLease()) this.#startQueue.assigned(job);
      return;
    }
    if (before !== 'assigned' && before !== 'running') return;
    const last = job.past.at(-1);
    this.#startQueue.gone({ job: job.id, attempt: last?.attempt ?? 0 });
    if (last?.runner !== self || last.outcome !== 'lost') return;
    this.#starter.stop({ job: job.id, attempt: last.attempt });
    supervisor.stop({ job: job.id, attempt: last.attempt }, 'lost');
  }

  /**
   * Whether an assignment is current. Before this run of the node is registered, an assignment may be from an earlier
   * run, and a successor may have been handed back since. `reconcile` handles those.
   */
  #isCurrent({ current }: LiveJob): boolean {
    return current.takesOverFrom === undefined || this.#session?.registered === 'yes';
  }

  /** The runner treats preemption like cancellation, but with its usual grace period; the state holds the reason. */
  #stop(job: LiveJob): void {
    const attempt = attemptOf(job);
    this.#startQueue.stopped(job.id);
    this.#starter.stop(attempt);
    const graceMs = job.preempt === undefined ? cancelGraceMsOf(job.spec) : undefined;
    this.#dependencies.supervisor.stop(attempt, 'cancelled', graceMs);
  }

  #onEvent(event: RunnerEvent): void {
    switch (event.kind) {
      case 'started':
        this.#unreported.delete(attemptName(event));
        if (this.#session !== null) this.#reports.started(event, this.#session.incarnation);
        break;
      case 'ended':
        void this.#ended(this.#stopped ? asPlanned(event) : event);
        break;
      case 'withdrawn':
        this.#startQueue.withdrawn(event);
        break;
      case 'offers':
        void this.#offer(this.#abilitiesOf(event));
        break;
      case 'terminated':
        this.#plannedEnd.terminated(event.incarnation);
        break;
      case 'gone':
        void this.#replaceRunner();
        break;
      default:
        unreachable(event);
    }
  }

  /** Frees the attempt's capacity immediately, and reports the end once the outputs are stored. */
  async #ended(event: EndedEvent): Promise<void> {
    const name = attemptName(event);
    if (this.#storing.has(name)) return;
    const room = this.#startQueue.ended(event);
    const job = this.#jobOf(event);
    const isEarly = job === undefined && this.#session?.registered !== 'yes';
    // Also the end that an earlier runner process left on disk must not bring the job back to that process.
    const isPlanned = event.end.causedBy === 'stoppedRunner';
    // A long log then does not delay the ends of other jobs.
    const delivery = event.end.silent === true ? undefined : this.#dependencies.logs.deliver?.(event);
    if (isEarly || isPlanned || delivery !== undefined || mayHaveOutputs(event, job)) {
      this.#storing.set(name, event.job);
      if (isPlanned) await this.#plannedEnd.announce(event.incarnation);
      if (isEarly) await this.#caughtUp;
      this.#unreported.delete(name);
      const end = await this.#endWithOutputs(event);
      await delivery;
      this.#storing.delete(name);
      this.#reports.ended({ ...event, end }, room);
    } else {
      this.#reports.ended(event, room);
    }
    this.#unreported.delete(name);
    this.#starter.ended(event);
  }

  #settled({ job, attempt, startedAt, end }: EndedEvent): void {
    const { supervisor, logs } = this.#dependencies;
    supervisor.forget({ job, attempt });
    if (startedAt !== null && end.silent !== true) logs.ended({ job, attempt });
  }

  async #endWithOutputs(event: EndedEvent): Promise<AttemptEnd> {
    const job = this.#jobOf(event);
    if (job === undefined || !mayHaveOutputs(event, job)) return event.end;
    return await this.#dependencies.files.withOutputs(event, job, event.end);
  }

  #jobOf({ job }: AttemptKey): UnfinishedJob | undefined {
    return this.#dependencies.assignments.job(job);
  }

  async #replaceRunner(): Promise<void> {
    this.#renewal.stop();
    this.#session = null;
    await this.#retryUntilStopped(
      async () => {
        if (this.#session === null) await this.#connect();
      },
      (err) => this.#dependencies.logger.error({ err }, 'could not start the runner process'),
    );
  }
}

/** A runner process of an earlier version does not say that its stop is the cause. */
function asPlanned(event: EndedEvent): EndedEvent {
  const { end } = event;
  return end.outcome === 'lost' && end.reason === STOPPED_RUNNER.reason
    ? { ...event, end: { ...end, ...STOPPED_RUNNER } }
    : event;
}

/** An attempt that has ended in the state, or whose job is final, is no longer live, and its end will be refused. */
function mayHaveOutputs({ attempt, startedAt, end, left }: EndedEvent, job: UnfinishedJob | undefined): boolean {
  if (job === undefined || job.past.length >= attempt || startedAt === null || end.outcome === 'lost') return false;
  return left !== 'nothing' || (job.spec.outputs ?? []).length > 0 || job.spec.caches !== undefined;
}
