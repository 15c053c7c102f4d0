import type { Timestamp } from '../../base/time.ts';
import { unreachable } from '../../base/errors.ts';
import { refuse } from '../../base/refusal.ts';
import { firedAfter, type Schedule, type Timing } from '../../schedules/schedule.ts';
import { isTime } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { restartLeases } from '../jobs/leased-permits.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/**
 * From the leader, when the time of the log is far ahead of the clocks of most voters. It is the only way in which that
 * time goes back. The leader then lets jobs wait again with `restartWaits`.
 */
export interface SetClockCommand {
  readonly kind: 'setClock';
  readonly at: Timestamp;
}

/** Smaller differences disappear because the leader lets the time pass more slowly. */
export const SET_BACK_FROM_MS = 10_000;

export const setClock: CommandDefinition<SetClockCommand> = {
  kind: 'setClock',
  feature: 'clockCorrection',
  isValid: fieldsOf<SetClockCommand>({ at: isTime }),
  scope: null,
  system: 'may',
  apply(changes, { at }) {
    const { state, now } = changes;
    if (state.cluster === null) return refuse('wrongState', 'there is no cluster yet');
    // Another leader may have set it back meanwhile.
    if (state.cluster.clock - at < SET_BACK_FROM_MS) return DONE;
    const { lostPace: _, ...cluster } = state.cluster;
    state.cluster = { ...cluster, clock: at };
    // What follows in this entry must not use the time that was ahead.
    changes.now = { ...now, at };
    restartLeases(changes);
    // Sorted, because the order in memory is not the same at every replica.
    for (const key of [...state.schedules.keys()].toSorted()) {
      const schedule = state.schedules.get(key);
      if (schedule === undefined) continue;
      const timing: Timing = isPlannedFor(schedule, at) ? schedule.timing : { state: 'unplanned', after: at };
      const firedEarly = firedAfter(schedule, at);
      if (timing === schedule.timing && firedEarly.length === 0) continue;
      changes.putSchedule({ ...schedule, timing, firedEarly, index: now.index });
    }
    return DONE;
  },
};

/** Whether the timing of a schedule is right although the time is now `at` again, and not later. */
function isPlannedFor({ timing }: Schedule, at: Timestamp): boolean {
  switch (timing.state) {
    case 'paused':
      return true;
    case 'unplanned':
      return timing.after <= at;
    case 'planned':
      return timing.at <= at;
    case 'over':
      // Its last time may come only now.
      return false;
    default:
      return unreachable(timing);
  }
}
