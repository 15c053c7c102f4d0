import type { Principal } from '../../access/auth.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { OVERLAPS, type Schedule, type ScheduleSettings } from '../../schedules/schedule.ts';
import { type ChecksOf, isName, oneOf, positiveUpTo, textOf } from '../checks/checks.ts';
import { isSpec } from '../checks/field-checks.ts';
import type { Caller } from '../access/permissions.ts';
import type { ClusterState } from '../tables/state.ts';

/** What the commands about schedules share. */

export const scheduleSettings = {
  cron: textOf(LIMITS.cronLength),
  timeZone: isName,
  spec: isSpec,
  overlap: oneOf(...OVERLAPS),
  catchUpMs: positiveUpTo(LIMITS.catchUpMaxMs),
  mode: oneOf('active', 'paused'),
} satisfies ChecksOf<ScheduleSettings>;

export function findSchedule({ schedules }: ClusterState, name: string): Schedule | Refusal {
  return schedules.get(name) ?? refuse('unknownSchedule', `there is no schedule ${name}`);
}

/** The schedule as it was when the leader looked at it, or a refusal if it was changed since. */
export function findUnchanged(
  state: ClusterState,
  { name, revision }: { readonly name: string; readonly revision: number },
): Schedule | Refusal {
  const schedule = findSchedule(state, name);
  if ('code' in schedule || schedule.revision === revision) return schedule;
  return refuse('wrongState', 'the schedule was changed meanwhile');
}

/** The caller that creates or changes a schedule owns it, and its jobs are submitted as that principal. */
export function ownerOf(caller: Caller): Principal {
  const token = 'token' in caller ? caller.token : null;
  return { id: caller.id, token, kind: caller.kind };
}
