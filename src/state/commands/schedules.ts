import type { JobLimits } from '../../access/grants.ts';
import {
  type ChecksOf,
  isCount,
  isId,
  isName,
  oneOf,
  optional,
  partialShape,
  positiveUpTo,
  shape,
  textUpTo,
} from '../../base/checks.ts';
import { LIMITS } from '../../base/limits.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import { featuresOfSpec } from '../../jobs/spec-level.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { scopedNameKey, type ScopedName } from '../../projects/project-names.ts';
import {
  changeSchedule,
  createSchedule as newSchedule,
  nameOfSchedule,
  OVERLAPS,
  type Schedule,
  type ScheduleSettings,
} from '../../schedules/schedule.ts';
import { toPrincipal } from '../access/delegation.ts';
import { identify, mayIn } from '../access/permissions.ts';
import { projectOfSpec, projectsOfSchedule } from '../access/projects.ts';
import { refuseLoginAsOwner } from '../access/tokens.ts';
import { isSpec } from '../admission/field-checks.ts';
import { limitJob, limitStoredJob } from '../admission/limited-jobs.ts';
import { refuseOverShare } from '../admission/quotas.ts';
import { refuseStaleChange } from '../admission/stale-change.ts';
import { type ChangeSet, type CommandResult, DONE } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { featuresOfName, nameAtLevel } from '../tables/project-table.ts';
import type { ClusterState } from '../tables/state.ts';
import { defineLogCommand, contentKeptBySpec } from './definition.ts';

const SETTINGS_FIELDS = {
  cron: textUpTo(LIMITS.cronLength),
  timeZone: isName,
  spec: isSpec,
  overlap: oneOf(...OVERLAPS),
  catchUpMs: positiveUpTo(LIMITS.catchUpMaxMs),
  mode: oneOf('active', 'paused'),
} satisfies ChecksOf<ScheduleSettings>;

/** The fields by which a command names a schedule. */
export const SCHEDULE_NAME_FIELDS = { name: isId, project: optional(isName) } satisfies ChecksOf<ScopedName>;

export const createSchedule = defineLogCommand({
  kind: 'createSchedule',
  fields: { name: isId, settings: shape(SETTINGS_FIELDS) },
  featuresOfFields: ({ settings }) => featuresOfSpec(settings.spec),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (_, { settings }) => [projectOfSpec(settings.spec)],
  audit: ({ name }) => ({ action: 'createSchedule', kind: 'schedule', objects: [name], effect: 'createOnly' }),
  keeps: ({ settings }) => contentKeptBySpec(settings.spec),
  /** Creates the schedule. Creating the same schedule again changes nothing. */
  apply(changes, { name, settings }, caller) {
    const { state, now } = changes;
    const limited = limitJob(caller, settings.spec);
    if (isRefusal(limited)) return limited;
    const malformed = refuseMalformedProject(state, settings.spec);
    if (malformed !== null) return malformed;
    const known = state.schedules.find(nameAtLevel(state, { name, project: projectOfSpec(settings.spec) }));
    if (known !== undefined) {
      // The settings of a schedule must not be revealed to other projects.
      const mayKnow = mayIn(caller, 'jobs:write', projectOfSpec(known.spec));
      const isSame = mayKnow && JSON.stringify(pickSettings(known)) === JSON.stringify(pickSettings(settings));
      return isSame
        ? { ok: true, existed: true }
        : refuse('conflict', `a different schedule named ${name} already exists`, 'name');
    }
    const refusal =
      refuseLoginAsOwner(state, caller) ?? refuseOverShare(state, 'schedules', [projectOfSpec(settings.spec), 1]);
    if (refusal !== null) return refusal;
    const schedule = newSchedule(name, pickSettings(settings), toPrincipal(caller), now);
    changes.putSchedule(withLimits(state, schedule, limited.limits));
    return DONE;
  },
});

/** Returns only the settings, always in the same order, so that two sets of them can be compared as text. */
function pickSettings({ cron, timeZone, spec, overlap, catchUpMs, mode }: ScheduleSettings): ScheduleSettings {
  return { cron, timeZone, spec, overlap, catchUpMs, mode };
}

/** Changes settings of a schedule; those left out stay as they are. */
export const setSchedule = defineLogCommand({
  kind: 'setSchedule',
  fields: { ...SCHEDULE_NAME_FIELDS, change: partialShape(SETTINGS_FIELDS), ifIndex: optional(isCount) },
  featuresOfFields: ({ change: { spec }, ifIndex, ...name }) => [
    ifIndex !== undefined && 'conditionalChanges',
    ...featuresOfName(name),
    ...(spec === undefined ? [] : featuresOfSpec(spec)),
  ],
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (state, { change: { spec }, ...name }) => [
    ...projectsOfSchedule(state, name),
    ...(spec === undefined ? [] : [projectOfSpec(spec)]),
  ],
  audit: ({ name }) => ({ action: 'setSchedule', kind: 'schedule', objects: [name] }),
  keeps: ({ change }) => contentKeptBySpec(change.spec),
  apply(changes, { change, ifIndex, ...name }, caller) {
    const schedule = findSchedule(changes.state, name);
    if (isRefusal(schedule)) return schedule;
    const stale = isReadSinceLastEdit(changes.state, schedule, ifIndex)
      ? null
      : refuseStaleChange(`the schedule ${name.name}`, schedule.index, ifIndex);
    if (stale !== null) return stale;
    const isTakeover = takesOver(changes, schedule, change);
    const kept = change.spec === undefined ? schedule.limits : undefined;
    const limited = limitStoredJob(caller, change.spec ?? schedule.spec, isTakeover ? kept : undefined);
    if (isRefusal(limited)) return limited;
    const refusal = refuseLoginAsOwner(changes.state, caller);
    // A login may not replace the job. It may pause the schedule or change its times, and the schedule keeps its owner.
    if (refusal !== null && change.spec !== undefined) return refusal;
    const from = projectOfSpec(schedule.spec);
    const to = projectOfSpec(change.spec ?? schedule.spec);
    const full = refuseOverShare(changes.state, 'schedules', [from, -1], [to, 1]);
    if (full !== null) return full;
    const owner = isTakeover && refusal === null ? toPrincipal(caller) : schedule.owner;
    const changed = changeSchedule(schedule, change, owner, changes.now);
    const limits = change.spec === undefined ? kept : limited.limits;
    return replaceSchedule(changes, schedule, withLimits(changes.state, changed, limits));
  },
});

/**
 * Returns whether the caller has read the current settings. Planning and firing raise the `index` of a schedule without
 * changing its settings, so any index since the last edit counts.
 */
function isReadSinceLastEdit(state: ClusterState, { revision, index }: Schedule, ifIndex: number | undefined): boolean {
  if (ifIndex === undefined || !clusterHas(state, 'scheduleIndexOutlastsFirings')) return false;
  return revision <= ifIndex && ifIndex <= index;
}

/**
 * Returns whether the caller becomes the owner of a schedule. An owner with a valid token stays, unless the caller
 * replaces the job or asks for a takeover by changing nothing.
 */
function takesOver({ state, now }: ChangeSet, { owner }: Schedule, change: Partial<ScheduleSettings>): boolean {
  if (!clusterHas(state, 'keptJobLimits') || change.spec !== undefined || Object.keys(change).length === 0) return true;
  return isRefusal(identify(state, owner, now.at));
}

/** Stores a changed schedule. A spec with another project moves the schedule to that project. */
function replaceSchedule(changes: ChangeSet, before: Schedule, after: Schedule): CommandResult {
  const malformed = refuseMalformedProject(changes.state, after.spec);
  if (malformed !== null) return malformed;
  const { name, project } = nameOfSchedule(after);
  if (project !== nameOfSchedule(before).project) {
    if (changes.state.schedules.find({ name, project }) !== undefined) {
      return refuse('conflict', `the project ${project} already has a schedule named ${name}`, 'spec.project');
    }
    changes.removeSchedule(before);
  }
  changes.putSchedule(after);
  return DONE;
}

/** Deletes a schedule; its jobs stay. */
export const deleteSchedule = defineLogCommand({
  kind: 'deleteSchedule',
  fields: SCHEDULE_NAME_FIELDS,
  featuresOfFields: featuresOfName,
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfSchedule,
  audit: ({ name }) => ({ action: 'deleteSchedule', kind: 'schedule', objects: [name] }),
  apply(changes, name) {
    const schedule = findSchedule(changes.state, name);
    if (isRefusal(schedule)) return schedule;
    changes.removeSchedule(schedule);
    return DONE;
  },
});

export function findSchedule({ schedules }: ClusterState, name: ScopedName): Schedule | Refusal {
  return schedules.find(name) ?? refuse('unknownSchedule', `there is no schedule ${name.name}`);
}

/** Returns the key under which `Relations.scheduledBy` finds the jobs of a schedule. */
export function jobsKeyOf(state: ClusterState, schedule: Schedule): string {
  return scopedNameKey(nameAtLevel(state, nameOfSchedule(schedule)));
}

/** Returns the number of a schedule's jobs that are not final. */
export function countUnfinished(state: ClusterState, schedule: Schedule): number {
  return state.relations.scheduledBy(jobsKeyOf(state, schedule)).size;
}

/**
 * Refuses a malformed project. The API validates specs, but a malformed one in the log must not become part of a key.
 */
function refuseMalformedProject(state: ClusterState, { project }: JobSpec): Refusal | null {
  const isValid = !clusterHas(state, 'namesPerProject') || project === undefined || isName(project);
  return isValid ? null : refuse('invalidRequest', 'the spec is malformed');
}

/** Returns the schedule with the limits of the token that has set its spec. */
function withLimits(state: ClusterState, schedule: Schedule, limits: JobLimits | undefined): Schedule {
  const { limits: _, ...rest } = schedule;
  return limits === undefined || !clusterHas(state, 'keptJobLimits') ? rest : { ...rest, limits };
}

/**
 * Gives the schedules from lower levels the limits of their owners, even if an owner's token has expired. The limits of
 * a revoked token are unknown, so its schedules get those that every limited token has by default.
 */
export function noteLimitsOfSchedules(changes: ChangeSet): void {
  const { state } = changes;
  // The order of the table may differ between replicas, and that of the events must not.
  const sortKey = (schedule: Schedule): string => scopedNameKey(nameOfSchedule(schedule));
  for (const schedule of [...state.schedules.values()].toSorted((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1))) {
    const owner = identify(state, schedule.owner, 0);
    const limited = isRefusal(owner) ? owner : limitJob(owner, schedule.spec);
    const limits = isRefusal(limited) ? {} : limited.limits;
    if (limits !== undefined) changes.putSchedule(withLimits(state, schedule, limits));
  }
}
