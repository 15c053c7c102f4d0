import { SYSTEM } from '../../../src/access/auth.ts';
import { sleep } from '../../../src/async/sleep.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { nextDue } from '../../../src/state/member.ts';
import type { Member } from '../member/member.ts';
import type { ClusterClock } from '../member/cluster-clock.ts';
import { LEADER_TIMES } from './limits.ts';

export interface DueTimerDependencies {
  readonly clock: Pick<ClusterClock, 'now'>;
  readonly nextDue: () => Timestamp | null;
  /**
   * Does the work that is due. It must not reject.
   * @param stopped aborts when this period of leadership ends
   */
  readonly run: (stopped: AbortSignal) => Promise<void>;
}

/** The state of one period of leadership. */
interface Tenure {
  readonly ended: AbortController;
  state: 'waiting' | 'running';
  timer?: NodeJS.Timeout;
  dueAt: Timestamp | null;
}

/** Runs a task of the leader whenever the cluster's clock reaches its next due time. Runs do not overlap. */
export class DueTimer {
  readonly #dependencies: DueTimerDependencies;
  #tenure: Tenure | null = null;

  constructor(dependencies: DueTimerDependencies) {
    this.#dependencies = dependencies;
  }

  start(): void {
    this.#tenure ??= { ended: new AbortController(), state: 'waiting', dueAt: null };
    this.review();
  }

  stop(): void {
    clearTimeout(this.#tenure?.timer);
    this.#tenure?.ended.abort();
    this.#tenure = null;
  }

  /** Sets the timer again. Call it whenever the next due time may have changed. */
  review(): void {
    const tenure = this.#tenure;
    if (tenure?.state !== 'waiting') return;
    const due = this.#dependencies.nextDue();
    if (due === tenure.dueAt) return;
    clearTimeout(tenure.timer);
    tenure.dueAt = due;
    if (due === null) return;
    const waitMs = Math.min(Math.max(due - this.#dependencies.clock.now(), 0), LEADER_TIMES.clockPollMs);
    tenure.timer = setTimeout(() => void this.#wake(tenure, due), waitMs);
  }

  async #wake(tenure: Tenure, due: Timestamp): Promise<void> {
    tenure.dueAt = null;
    if (due <= this.#dependencies.clock.now()) {
      tenure.state = 'running';
      await this.#dependencies.run(tenure.ended.signal);
      tenure.state = 'waiting';
    }
    this.review();
  }
}

/** Proposes a `clock` command when the earliest deadline in the state is reached. */
export function createDeadlineTimer({ replica, clock, logger }: Member): DueTimer {
  async function run(): Promise<void> {
    try {
      await replica.propose(SYSTEM, [{ kind: 'clock' }]);
    } catch (error) {
      logger.warn({ err: error }, 'the clock command could not be committed; trying again');
      await sleep(LEADER_TIMES.retryPauseMs);
    }
  }
  return new DueTimer({ clock, nextDue: () => nextDue(replica.state), run });
}
