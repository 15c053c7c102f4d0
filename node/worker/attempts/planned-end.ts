import type { Logger } from 'pino';
import { sleep } from '../../../src/async/sleep.ts';
import { withTimeout } from '../../../src/async/with-timeout.ts';
import type { Incarnation, JobId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import { type RunnerSupervisor, STOPPED_RUNNER } from '../../runner/index.ts';
import { type Assignments, attemptOf, type EndedEvent, type ReportSink } from '../control/control.ts';

const POLL_MS = 20;
const RETRY_PAUSE_MS = 200;
/** How long a machine without jobs waits until the cluster knows of its stop. There may be no leader. */
const IDLE_MS = 1_000;
/**
 * How long before and after the node's stop signal a TERM of the runner process counts as the same signal. Signals to a
 * group of processes arrive one after another.
 */
const SAME_SIGNAL_MS = { before: 2_000, after: 200 };

export interface PlannedEndDependencies {
  readonly assignments: Pick<Assignments, 'list'>;
  readonly reports: Pick<ReportSink, 'stop'>;
  readonly supervisor: Pick<RunnerSupervisor, 'close' | 'mayHaveStarted'>;
  readonly logger: Logger;
}

export interface PlannedEndOptions {
  /** Returns the jobs whose attempts have ended, and whose ends are not committed yet. */
  readonly unreported: () => readonly JobId[];
  /** Reports the end of an attempt for which the runner process reports none. */
  readonly report: (event: EndedEvent) => void;
}

/**
 * Ends the runner process of a machine that goes away, so that its jobs continue elsewhere at once and without penalty.
 * The cluster learns of the stop before the first end, or it would assign the same job to this runner again.
 */
export class PlannedEnd {
  readonly #dependencies: PlannedEndDependencies;
  readonly #options: PlannedEndOptions;
  #announcement: { readonly incarnation: Incarnation; readonly done: Promise<void> } | null = null;
  #terminatedAt = -Infinity;
  #stopped = false;

  constructor(dependencies: PlannedEndDependencies, options: PlannedEndOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /** Resolves once the cluster assigns no more jobs to this runner process. */
  announce(incarnation: Incarnation): Promise<void> {
    if (this.#announcement?.incarnation !== incarnation) {
      this.#announcement = { incarnation, done: this.#propose(incarnation, 'process') };
    }
    return this.#announcement.done;
  }

  /** Notes that the runner process has received TERM, and announces its stop to the cluster. */
  terminated(incarnation: Incarnation): void {
    this.#terminatedAt = performance.now();
    void this.announce(incarnation);
  }

  /** Whether the runner process received the node's stop signal too, as when Slurm ends a job. */
  async isRunnerTerminated(): Promise<boolean> {
    const since = performance.now() - SAME_SIGNAL_MS.before;
    if (this.#dependencies.assignments.list().length > 0) await sleep(SAME_SIGNAL_MS.after);
    return this.#terminatedAt >= since;
  }

  /**
   * Stops the jobs with their grace period, without waiting for the cluster. Then waits until their ends are committed,
   * for at most `stopReportMs`. The caller must start no further attempts.
   * @param incarnation the incarnation of the connected runner process, or null if there is none
   */
  async run(incarnation: Incarnation | null): Promise<void> {
    const { supervisor, logger } = this.#dependencies;
    if (incarnation !== null) this.#announcement = { incarnation, done: this.#propose(incarnation, 'machine') };
    const announced = this.#announcement?.done ?? Promise.resolve();
    void announced.then(() => this.#reportEnds(incarnation, (job) => !supervisor.mayHaveStarted(attemptOf(job))));
    await supervisor.close('killJobs');
    const deadline = performance.now() + LIMITS.stopReportMs;
    const isBusy = () => this.#attemptsOf(incarnation).length > 0 || this.#options.unreported().length > 0;
    await withTimeout(announced, isBusy() ? LIMITS.stopReportMs : IDLE_MS);
    while (isBusy() && performance.now() < deadline) {
      this.#reportEnds(incarnation, () => true);
      await sleep(POLL_MS);
    }
    if (isBusy()) logger.warn('the ends of some jobs could not be reported; they are retried after the lease');
  }

  stop(): void {
    this.#stopped = true;
  }

  /**
   * Reports the stop until the cluster answers. A refusal is final: the runner is then unknown, lost or registered
   * again, so this process gets no further jobs either.
   */
  async #propose(incarnation: Incarnation, what: 'process' | 'machine'): Promise<void> {
    const { reports, logger } = this.#dependencies;
    while (!this.#stopped) {
      try {
        return await reports.stop(incarnation, what);
      } catch (err) {
        logger.debug({ err }, 'the stop of the runner is not committed yet');
        await sleep(RETRY_PAUSE_MS, { ref: false });
      }
    }
  }

  /**
   * Reports an end for each attempt that `isOver` selects and that has none yet. An attempt that may have started
   * counts as started, because its job may not be allowed to run twice.
   */
  #reportEnds(incarnation: Incarnation | null, isOver: (job: LiveJob) => boolean): void {
    const ended = new Set(this.#options.unreported());
    for (const job of this.#attemptsOf(incarnation)) {
      if (ended.has(job.id) || !isOver(job)) continue;
      const { current } = job;
      const attempt = attemptOf(job);
      const atEarliest = this.#dependencies.supervisor.mayHaveStarted(attempt) ? current.assignedAt : null;
      this.#options.report({
        kind: 'ended',
        ...attempt,
        incarnation: current.incarnation,
        startedAt: current.state === 'running' ? current.startedAt : atEarliest,
        endedAt: Date.now(),
        end: { ...STOPPED_RUNNER, exitCode: null, signal: null, usage: null },
      });
    }
  }

  #attemptsOf(incarnation: Incarnation | null): readonly LiveJob[] {
    return this.#dependencies.assignments.list().filter(({ current }) => current.incarnation === incarnation);
  }
}
