import type { Principal } from '../../access/auth.ts';
import type { JobLimits } from '../../access/grants.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { keyOfScoped, type ScopedName } from '../../projects/project-names.ts';
import { nameOfSchedule, OVERLAPS, type Schedule, type ScheduleSettings } from '../../schedules/schedule.ts';
import { type Caller, identify } from '../access/permissions.ts';
import { limitJob } from '../admission/limited-jobs.ts';
import { type ChecksOf, isId, isName, oneOf, optional, positiveUpTo, textOf } from '../checks/checks.ts';
import { isSpec } from '../checks/field-checks.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { nameAtLevel } from '../tables/project-table.ts';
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

/** The fields by which a command names a schedule. */
export const scheduleName = { name: isId, project: optional(isName) } satisfies ChecksOf<ScopedName>;

export function findSchedule({ schedules }: ClusterState, name: ScopedName): Schedule | Refusal {
  return schedules.find(name) ?? refuse('unknownSchedule', `there is no schedule ${name.name}`);
}

/** What `Relations.scheduledBy` knows its jobs by. */
export function jobsKeyOf(state: ClusterState, schedule: Schedule): string {
  return keyOfScoped(nameAtLevel(state, nameOfSchedule(schedule)));
}

/** The number of its jobs that are not final. */
export function countUnfinished(state: ClusterState, schedule: Schedule): number {
  return state.relations.scheduledBy(jobsKeyOf(state, schedule)).size;
}

/** The edge has validated the spec. A malformed project in the log must not become part of a key. */
export function refuseMalformedProject(state: ClusterState, { project }: JobSpec): Refusal | null {
  const isValid = !clusterHas(state, 'namesPerProject') || project === undefined || isName(project);
  return isValid ? null : refuse('invalidRequest', 'the spec is malformed');
}

/** The schedule as it was when the leader looked at it, or a refusal if it was changed since. */
export function findUnchanged(
  state: ClusterState,
  command: ScopedName & { readonly revision: number },
): Schedule | Refusal {
  const schedule = findSchedule(state, command);
  if ('code' in schedule || schedule.revision === command.revision) return schedule;
  return refuse('wrongState', 'the schedule was changed meanwhile');
}

/** The caller that creates a schedule or takes it over owns it, and its jobs are submitted as that principal. */
export function ownerOf(caller: Caller): Principal {
  const token = 'token' in caller ? caller.token : null;
  return { id: caller.id, token, kind: caller.kind };
}

/** The schedule with the limits of the token that has set its spec. */
export function withLimits(state: ClusterState, schedule: Schedule, limits: JobLimits | undefined): Schedule {
  const { limits: _, ...rest } = schedule;
  return limits === undefined || !clusterHas(state, 'keptJobLimits') ? rest : { ...rest, limits };
}

/**
 * Gives the schedules of lower levels the limits of their owners, also of expired ones. Those of a revoked token are
 * unknown, so its schedules get the limits that every limited token has by default.
 */
export function noteLimitsOfSchedules(changes: ChangeSet): void {
  const { state } = changes;
  // The order of the table may differ between replicas, and that of the events must not.
  const keyOf = (schedule: Schedule): string => keyOfScoped(nameOfSchedule(schedule));
  for (const schedule of [...state.schedules.values()].toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1))) {
    const owner = identify(state, schedule.owner, 0);
    const limited = 'code' in owner ? owner : limitJob(owner, schedule.spec);
    const limits = 'code' in limited ? {} : limited.limits;
    if (limits !== undefined) changes.putSchedule(withLimits(state, schedule, limits));
  }
}
