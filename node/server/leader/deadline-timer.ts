import type { Logger } from 'pino';
import { SYSTEM } from '../../../src/access/auth.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { nextDue } from '../../../src/state/tables/queries.ts';
import type { Replica } from '../replica/replica.ts';
import type { ClusterClock } from './cluster-clock.ts';
import { DueTimer } from './due-timer.ts';
import { LEADER_TIMES } from './limits.ts';

export interface DeadlineTimerDependencies {
  readonly replica: Pick<Replica, 'propose' | 'state'>;
  readonly clock: Pick<ClusterClock, 'now'>;
  readonly logger: Logger;
}

/** Proposes a `clock` command when the earliest deadline in the state is reached. */
export function createDeadlineTimer({ replica, clock, logger }: DeadlineTimerDependencies): DueTimer {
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
