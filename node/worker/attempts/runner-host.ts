import { retry } from '../../../src/async/retry.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { unreachable } from '../../../src/base/errors.ts';
import type { Incarnation } from '../../../src/base/ids.ts';
import { levelHas } from '../../../src/base/features.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type Isolation, ISOLATION_PROBLEM_LABEL } from '../../../src/jobs/isolation.ts';
import { SYSTEM_LABEL } from '../../../src/jobs/reuse.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { ASSIGNED_LABEL, deviceLabels, EXPOSED_LABEL } from '../../../src/resources/devices.ts';
import { ZERO } from '../../../src/resources/resources.ts';
import type { ChangeEvent } from '../../../src/state/index.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import type { OfferedIsolations, RunnerEvent, RunnerSupervisor } from '../../runner/index.ts';
import type { Control } from '../control/control.ts';
import {
  defaultIsolationOf,
  enclosureOf,
  findObstacle,
  isolationHere,
  isolationLabels,
  isProbing,
  levelObstacle,
  privilegedLabel,
  privilegeObstacle,
  type MachineObstacle,
  type WantedIsolation,
} from '../machine/isolation-here.ts';
import { MachineCheck } from '../machine/machine-check.ts';
import {
  type CurrentOffer,
  type DeclaredResources,
  type MachineOffer,
  resourceObstacle,
} from '../machine/machine-offer.ts';
import { AttemptLifecycle, type LifecycleDependencies, type RunnerStatus } from './attempt-lifecycle.ts';
import { LeaseRenewal } from './lease-renewal.ts';

/** The connection to a runner process. */
interface Session {
  readonly incarnation: Incarnation;
  readonly pid: number;
  abilities: CurrentOffer;
  /** Set while the runner process is ending its jobs. A registration would then bring it new ones. */
  isTerminated?: true;
  /**
   * Whether a changed offer is being registered. Changes are registered one at a time, so that an earlier one cannot
   * overtake a later one.
   */
  isPublishing?: boolean;
  /** The state of the registration. It stays `no` while the machine cannot run jobs with the default isolation. */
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

export interface RunnerHostDependencies extends Omit<LifecycleDependencies, 'runner'>, Pick<Control, 'lease'> {
  readonly offer: Pick<MachineOffer, 'review' | 'onChange'>;
}

export interface RunnerHostOptions extends WantedIsolation, DeclaredResources {
  readonly labels: Readonly<Record<string, string>>;
  readonly leaseMs: number;
  /**
   * Whether the runner registers only after all allowed isolations were probed. A pool would remove a machine that
   * registers without an isolation.
   */
  readonly awaitsProbes?: boolean;
  /**
   * The isolations that the machine's pool declares. If one does not work, the runner registers with the cause, so that
   * the pool can report it.
   */
  readonly declaredIsolations?: readonly Isolation[];
}

/**
 * Keeps this machine's runner process connected, registered with the cluster, and supplied with a lease. It passes the
 * events about attempts to `AttemptLifecycle`.
 */
export class RunnerHost {
  readonly #dependencies: RunnerHostDependencies;
  readonly #options: RunnerHostOptions;
  readonly #attempts: AttemptLifecycle;
  readonly #renewal: LeaseRenewal;
  readonly #machineCheck: MachineCheck;
  #session: Session | null = null;
  /** Resolves once the state includes everything from before the restart: the state on disk may be older. */
  #caughtUp: Promise<void> = Promise.resolve();
  /** Whether the host is stopping, after which it neither connects nor registers. */
  #stopped = false;
  /** When the lease of the runner process ends, as far as this run of the node knows. */
  #leaseEnd = Infinity;

  constructor(dependencies: RunnerHostDependencies, options: RunnerHostOptions) {
    const { supervisor } = dependencies;
    this.#dependencies = dependencies;
    this.#options = options;
    const runner: RunnerStatus = {
      incarnation: () => this.#session?.incarnation ?? null,
      isolations: () => this.#session?.abilities.isolations ?? [],
      isRegistered: () => this.isRegistered,
      hasLease: () => this.#hasLease(),
      caughtUp: () => this.#caughtUp,
    };
    const isolation = (spec: JobSpec) => this.#chooseIsolation(spec);
    const androidDevices = () => options.adbServer && (this.#session?.abilities.android?.devices ?? []);
    this.#attempts = new AttemptLifecycle({ ...dependencies, runner }, { ...options, isolation, androidDevices });
    this.#renewal = new LeaseRenewal(dependencies, {
      leaseMs: options.leaseMs,
      renewed: (forMs) => this.#grantLease(forMs),
      unknown: () => void this.#register(),
    });
    this.#machineCheck = new MachineCheck(dependencies, {
      enclosure: enclosureOf(defaultIsolationOf(options.isolations) ?? 'process', options),
      canStore: async () => this.obstacle === null && (await dependencies.files.canStore()),
      incarnation: () => this.#session?.incarnation ?? null,
      succeeded: (incarnation) => void this.#tryToRegister(incarnation),
    });
    dependencies.offer.onChange((abilities) => void this.#updateOffer(abilities));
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
  get obstacle(): MachineObstacle | null {
    return this.#session === null ? null : findObstacle(this.#options, this.#session.abilities);
  }

  /** Whether the machine may soon offer more ways to run jobs. */
  get isProbing(): boolean {
    return this.#session !== null && isProbing(this.#options, this.#session.abilities);
  }

  get pid(): number | null {
    return this.#session?.pid ?? null;
  }

  /** Returns why the machine does not support this isolation, or null if it does or if that is not known yet. */
  whyMissing(isolation: Isolation): string | null {
    return this.#session?.abilities.missing[isolation] ?? null;
  }

  changed(events: readonly ChangeEvent[]): void {
    for (const event of events) {
      if (event.kind === 'job') this.#attempts.jobChanged(event.job, event.before);
      if (event.kind === 'runner' && event.id === this.#dependencies.self) this.runnerChanged();
    }
    this.#followLevel();
  }

  #onEvent(event: RunnerEvent): void {
    switch (event.kind) {
      case 'started':
        return this.#attempts.started(event);
      case 'ended':
        return void this.#attempts.ended(event);
      case 'withdrawn':
        return this.#attempts.withdrawn(event);
      case 'offers':
        return void this.#updateOffer(this.#reviewOffer(event));
      case 'terminated':
        if (this.#session?.incarnation === event.incarnation) this.#session.isTerminated = true;
        return this.#attempts.plannedEnd.terminated(event.incarnation);
      case 'gone':
        return void this.#replaceRunner();
      default:
        unreachable(event);
    }
  }

  /** Compares the attempts with the state after a snapshot has replaced it. */
  restored(): void {
    this.#attempts.dropUnassigned();
    this.#reconcile([]);
    this.#followLevel();
  }

  /**
   * Compares the state with the runner process. This is needed after the state was replaced, after a registration, and
   * when the lease is valid again.
   */
  #reconcile(held: readonly AttemptKey[]): void {
    this.#machineCheck.review();
    this.#attempts.reconcile(held);
  }

  /** Handles a possible change of this runner's record in the state. */
  runnerChanged(): void {
    this.#machineCheck.review();
  }

  /** Stops an attempt that is no longer assigned here, and whose outcome in the cluster is not known. */
  dropped(attempt: AttemptKey): void {
    this.#attempts.drop(attempt);
  }

  /** Whether the runner process received the node's stop signal too, as when Slurm ends a job. */
  isRunnerTerminated(): Promise<boolean> {
    return this.#attempts.plannedEnd.isRunnerTerminated();
  }

  /** Ends the jobs of a machine that goes away, and reports their ends. `stop` must follow. */
  async endJobs(): Promise<void> {
    this.#stopped = true;
    this.#machineCheck.stop();
    await this.#attempts.endAll();
  }

  async stop(mode: 'keep' | 'killJobs'): Promise<void> {
    this.#stopped = true;
    this.#attempts.stop();
    this.#renewal.stop();
    this.#machineCheck.stop();
    await this.#dependencies.supervisor.close(mode);
  }

  async #connect(): Promise<void> {
    const { supervisor, lease } = this.#dependencies;
    const connected = await supervisor.connect();
    const { incarnation, pid } = connected;
    this.#session = { incarnation, pid, abilities: this.#reviewOffer(connected), registered: 'no', level: 0 };
    this.#attempts.connected(connected.held);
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

  /**
   * Registers again if the cluster's level has risen, because a higher level allows more labels in the registration.
   */
  #followLevel(): void {
    const session = this.#session;
    if (session?.registered !== 'yes' || session.level >= this.#dependencies.assignments.level()) return;
    void this.#tryToRegister(session.incarnation);
  }

  /** Returns the isolation with which a job runs on this machine, or why it cannot run. */
  #chooseIsolation(spec: JobSpec): Isolation | MachineObstacle {
    const { obstacle, level } = this;
    const jobObstacle =
      privilegeObstacle(spec, this.#options) ??
      resourceObstacle(spec, this.#options, level) ??
      levelObstacle(spec, level);
    if (jobObstacle !== null) return jobObstacle;
    // While the machine is being probed, the runner process holds the job until the result is known.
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

  #reviewOffer(offered: OfferedIsolations): CurrentOffer {
    return this.#dependencies.offer.review(offered, this.level);
  }

  /** Registers again if the abilities of the runner process have changed since the connection was made. */
  async #updateOffer(abilities: CurrentOffer): Promise<void> {
    const session = this.#session;
    if (session === null) return;
    const before = this.#describeOffer(session);
    session.abilities = abilities;
    this.#attempts.abilitiesChanged();
    if (session.registered === 'no') return this.#register();
    if (before === this.#describeOffer(session)) return;
    this.#logObstacle();
    if (session.isPublishing) return;
    session.isPublishing = true;
    while (!this.#stopped && session === this.#session && !session.isTerminated) {
      const offer = this.#describeOffer(session);
      // A registration ends the runner's pause, which only `MachineCheck` may do, so a paused runner waits. A
      // registration with an obstacle is allowed, because it offers no resources.
      const isPaused = this.obstacle === null && this.#dependencies.assignments.pauseReason() !== null;
      // A registration in progress may have read the earlier offer, so the loop waits for it and registers again.
      if (session.registered !== 'yes') await sleep(OFFER_PAUSE_MS);
      else if (isPaused || !(await this.#tryToRegister(session.incarnation))) await sleep(RETRY_PAUSE_MS);
      else if (offer === this.#describeOffer(session)) break;
    }
    session.isPublishing = false;
  }

  #describeOffer({ abilities: { isolations, android, privileged, system } }: Session): string {
    return JSON.stringify([this.obstacle?.kind, isolations, android, privileged, system]);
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
    while (this.#attempts.hasPendingReports) {
      if (this.#stopped || performance.now() > until) return;
      await sleep(REPORTS_POLL_MS);
    }
  }

  async #tryToRegister(incarnation: Incarnation): Promise<boolean> {
    const { assignments, reports, logger } = this.#dependencies;
    const session = this.#session;
    if (session === null || this.#stopped) return false;
    session.level = assignments.level();
    const { android, system } = session.abilities;
    const custom = { ...this.#options.total.custom, ...android?.custom };
    // With an obstacle the runner offers no resources, so that other machines run the jobs meanwhile. Attempts that
    // already run here are not affected.
    const total = this.obstacle === null ? { ...this.#options.total, custom } : ZERO;
    const hasDevices = this.#options.devices.length > 0 || android !== undefined;
    const acceptsAssigned = hasDevices && levelHas(Math.min(session.level, session.abilities.level), 'assignedDevices');
    const labels = {
      ...this.#options.labels,
      ...deviceLabels(android?.devices ?? []),
      ...(android?.isExposed && levelHas(session.level, 'exposedDevices') && { [EXPOSED_LABEL]: 'yes' }),
      ...(acceptsAssigned && { [ASSIGNED_LABEL]: 'yes', ...android?.keptLabels }),
      ...isolationLabels(this.#session?.abilities.isolations ?? []),
      ...privilegedLabel(session.abilities),
      ...(system !== undefined && levelHas(session.level, 'spec.reuse') && { [SYSTEM_LABEL]: system }),
      ...this.#problemLabel(),
    };
    const sentAt = performance.now();
    try {
      const result = await reports.register({ incarnation, total, labels, ended: this.#attempts.uncommittedEnds });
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

  /**
   * Grants the lease that begins with a registration. It limits the jobs that are placed here from now on, even if the
   * first renewal fails.
   */
  #grantFirstLease(sentAt: number): void {
    const left = Math.max(0, this.#options.leaseMs - (performance.now() - sentAt));
    this.#grantLease(this.#dependencies.lease.canExpire() ? left : null);
  }

  /** Passes a lease to the runner process. `forMs` is null if the lease does not expire. */
  #grantLease(forMs: number | null): void {
    const wasOver = !this.#hasLease();
    this.#leaseEnd = performance.now() + (forMs ?? Infinity);
    this.#dependencies.supervisor.renew(forMs);
    if (wasOver && this.isRegistered) this.#reconcile([]);
  }

  #hasLease(): boolean {
    return performance.now() < this.#leaseEnd;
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
