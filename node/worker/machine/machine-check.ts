import type { Logger } from 'pino';
import { newId } from '../../platform/new-id.ts';
import type { Incarnation, JobId } from '../../../src/base/ids.ts';
import { Backoff } from '../../../src/base/backoff.ts';
import type { Assignment, RunnerEvent, RunnerSupervisor } from '../../runner/index.ts';
import type { Assignments } from '../control/control.ts';

/** The pause before a check. It grows with each one, so that a machine that keeps failing gets few jobs. */
const PAUSE_MS = 1_000;
const PAUSE_MS_MAX = 60_000;
/** After the runner has been active for this long, the pause before a check is short again. */
const BACKOFF_RESET_MS = 10 * 60_000;
const TIMEOUT_MS = 30_000;

/** The job that checks a machine. It runs Node itself, the one program that exists on every machine of a cluster. */
export const MACHINE_CHECK_SPEC = { command: [process.execPath, '--version'] };

export interface MachineCheckDependencies {
  readonly assignments: Pick<Assignments, 'pauseReason'>;
  readonly supervisor: Pick<RunnerSupervisor, 'start' | 'forget'>;
  readonly logger: Logger;
}

export interface MachineCheckOptions {
  /**
   * The default isolation of jobs, which the check uses too, because a plain process may start although no sandbox
   * does.
   */
  readonly enclosure: Pick<Assignment, 'isolation' | 'user' | 'sandboxPaths'>;
  /** Whether this machine can write the inputs of jobs and store their outputs. */
  readonly canStore: () => Promise<boolean>;
  /** Returns the incarnation of the connected runner process, or null if there is none. */
  readonly incarnation: () => Incarnation | null;
  /** Called when the machine can start programs again. The runner must then register again, which ends its pause. */
  readonly succeeded: (incarnation: Incarnation) => void;
}

/**
 * Probes a machine whose runner is paused because it could not start a job or store its files. From time to time, the
 * probe runs a short program in the same way as a job. When the program starts and files can be stored, the machine can
 * run jobs again.
 */
export class MachineCheck {
  readonly #dependencies: MachineCheckDependencies;
  readonly #options: MachineCheckOptions;
  readonly #backoff = new Backoff(Math.random, { minMs: PAUSE_MS, maxMs: PAUSE_MS_MAX });
  /** The checks that the runner process was asked for and has not reported the end of. */
  readonly #checks = new Set<JobId>();
  #timer: NodeJS.Timeout | null = null;
  #resumedAt = -Infinity;
  #stopped = false;

  constructor(dependencies: MachineCheckDependencies, options: MachineCheckOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /** Starts or stops the checks. Call it when the record of this runner may have changed. */
  review(): void {
    const { assignments, logger } = this.#dependencies;
    const reason = assignments.pauseReason();
    if (reason !== null && this.#timer === null && !this.#stopped) {
      logger.error({ reason }, 'this machine cannot run jobs; pausing its runner');
      if (performance.now() - this.#resumedAt > BACKOFF_RESET_MS) this.#backoff.reset();
      this.#checkLater();
    }
    if (reason === null && this.#timer !== null) {
      logger.info('this machine accepts jobs again');
      this.#resumedAt = performance.now();
      this.#clearTimer();
    }
  }

  /** Handles an event of the runner process if it is about a check and not about a job, and returns whether it was. */
  handles(event: RunnerEvent): boolean {
    if (event.kind === 'gone') this.#checks.clear();
    if (!('job' in event) || !this.#checks.has(event.job)) return false;
    if (event.kind !== 'ended') return true;
    this.#checks.delete(event.job);
    this.#dependencies.supervisor.forget({ job: event.job, attempt: event.attempt });
    if (event.end.outcome !== 'lost' && !this.#stopped) this.#options.succeeded(event.incarnation);
    return true;
  }

  stop(): void {
    this.#stopped = true;
    this.#clearTimer();
  }

  #clearTimer(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }

  /** Schedules checks until the pause is over, because a check or the registration after it may get no answer. */
  #checkLater(): void {
    this.#timer = setTimeout(() => {
      this.#checkLater();
      void this.#check();
    }, this.#backoff.nextDelayMs());
  }

  async #check(): Promise<void> {
    if (!(await this.#options.canStore())) return;
    const incarnation = this.#options.incarnation();
    // The pause may be over by now.
    if (incarnation === null || this.#timer === null) return;
    const job = newId() as JobId;
    this.#checks.add(job);
    try {
      const how = { timeoutMs: TIMEOUT_MS, idleTimeoutMs: null, ...this.#options.enclosure };
      this.#dependencies.supervisor.start({ job, attempt: 1, incarnation, spec: MACHINE_CHECK_SPEC, env: {}, ...how });
    } catch (err) {
      this.#checks.delete(job);
      this.#dependencies.logger.info({ err }, 'this machine could not be checked yet');
    }
  }
}
