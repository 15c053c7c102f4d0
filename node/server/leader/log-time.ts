import { SYSTEM } from '../../../src/access/auth.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { restartWait } from '../../../src/jobs/restart-wait.ts';
import { SET_BACK_FROM_MS, WAITS_PER_COMMAND } from '../../../src/state/member.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import type { Member } from '../member/member.ts';
import { throwIfRefused } from '../replica/state-access.ts';

/** The number of jobs that are examined before the event loop may run. */
const JOBS_PER_SLICE = 10_000;

/** The state of one period of leadership. */
interface Tenure {
  /** Until they are checked, jobs may have deadlines from before this or an earlier leader set the time back. */
  deadlines: 'unchecked' | 'checked';
}

/**
 * Sets the time of the log back if it is far ahead of most voters' clocks, and then restarts the waits of jobs whose
 * deadlines were computed from the wrong time.
 */
export class LogTime {
  readonly #member: Member;
  #tenure: Tenure | null = null;
  #running: Promise<void> | null = null;

  constructor(member: Member) {
    this.#member = member;
  }

  start(): void {
    this.#tenure = { deadlines: 'unchecked' };
  }

  stop(): void {
    this.#tenure = null;
  }

  /** Checks the time now. A call during a review waits for that one instead. */
  review(): Promise<void> {
    this.#running ??= this.#review().finally(() => (this.#running = null));
    return this.#running;
  }

  async #review(): Promise<void> {
    const { replica, logger } = this.#member;
    const tenure = this.#tenure;
    if (tenure === null || !clusterHas(replica.state, 'clockCorrection')) return;
    try {
      await this.#setBack(tenure);
      if (tenure.deadlines === 'unchecked') await this.#restartWaits(tenure);
      tenure.deadlines = 'checked';
    } catch (error) {
      logger.warn({ err: error }, 'the time of the log could not be corrected; trying again');
    }
  }

  async #setBack(tenure: Tenure): Promise<void> {
    const { replica, clock, logger } = this.#member;
    clock.correct();
    const at = clock.now();
    const aheadMs = (replica.state.cluster?.clock ?? 0) - at;
    if (aheadMs <= SET_BACK_FROM_MS) return;
    tenure.deadlines = 'unchecked';
    logger.warn({ aheadMs }, 'the time of the log is ahead of the clocks of most voters; setting it back');
    throwIfRefused(await replica.propose(SYSTEM, [{ kind: 'setClock', at }]));
  }

  async #restartWaits(tenure: Tenure): Promise<void> {
    const { replica, clock } = this.#member;
    let now = { at: clock.now(), index: 0 };
    let late: JobId[] = [];
    let examined = 0;
    for (const job of replica.state.jobs.values()) {
      if (restartWait(job, now) !== null) late.push(job.id);
      examined += 1;
      if (late.length < WAITS_PER_COMMAND && examined % JOBS_PER_SLICE !== 0) continue;
      await this.#restart(late);
      if (this.#tenure !== tenure) return;
      late = [];
      now = { at: clock.now(), index: 0 };
    }
    await this.#restart(late);
  }

  /** Restarts the waits of these jobs. Lets the event loop run even if there are none. */
  async #restart(jobs: readonly JobId[]): Promise<void> {
    if (jobs.length === 0) await new Promise((resolve) => setImmediate(resolve));
    else throwIfRefused(await this.#member.replica.propose(SYSTEM, [{ kind: 'restartWaits', jobs }]));
  }
}
