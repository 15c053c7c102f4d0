import type { GroupId, JobId } from '../base/ids.ts';
import type { Group } from '../jobs/group.ts';
import type { JobState } from '../jobs/job.ts';
import type { EventKind, JobEventView, LayerEventKind } from './views/event-view.ts';
import { eventKindOf, type KeptChange, type LayerChange } from './views/to-event-view.ts';

/** Selects the events for a reader. An event must match all fields that are given. */
export interface EventFilter {
  readonly kinds: ReadonlySet<EventKind>;
  readonly job?: JobId | undefined;
  readonly project?: string | undefined;
  readonly queue?: string | undefined;
  readonly group?: GroupId | undefined;
  readonly parent?: JobId | undefined;
  readonly testRun?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Selects jobs that changed to one of these states. */
  readonly states?: ReadonlySet<JobState> | undefined;
  /** Returns whether the reader may see the contents of a project. If this is absent, the reader may see all. */
  readonly sees?: (project: string) => boolean;
}

type LayerFilters = {
  readonly [Kind in LayerEventKind]?: { matches(change: LayerChange, filter: EventFilter): boolean };
};

/**
 * Returns whether a change passes a reader's filter.
 *
 * A filter on fields of jobs excludes the events of queues, runners, members, pools and machines. Groups can match,
 * because they also have a project, labels and an id. Layers decide for their own events. A deleted job or group is
 * known only by its id, so it matches no filter on another field.
 */
export function matchesEvent(change: KeptChange, filter: EventFilter, layers: LayerFilters): boolean {
  if (!filter.kinds.has(eventKindOf(change))) return false;
  switch (change.kind) {
    case 'job':
      if (filter.testRun !== undefined || (filter.job !== undefined && filter.job !== change.id)) return false;
      return change.job === null ? matchesPurged(change.project, filter) : matchesJob(change.job, filter);
    case 'group':
      if (filter.testRun !== undefined || (filter.group !== undefined && filter.group !== change.id)) return false;
      return matchesGroup(change.group, filter);
    case 'queue':
    case 'runner':
    case 'node':
    case 'pool':
    case 'machine':
      return !narrowsToJobs(filter);
    default:
      return matchesInLayer(change, filter, layers);
  }
}

function matchesInLayer(change: LayerChange, filter: EventFilter, layers: LayerFilters): boolean {
  return layers[change.kind]?.matches(change, filter) ?? false;
}

/** @param owner the project of the job, or null if it is not known */
function matchesPurged(
  owner: string | null,
  { project, queue, group, parent, labels, states, sees }: EventFilter,
): boolean {
  const isVisible = sees === undefined || (owner !== null && sees(owner));
  return isVisible && [project, queue, group, parent, labels, states].every((wanted) => wanted === undefined);
}

function matchesJob(job: JobEventView, filter: EventFilter): boolean {
  const { project, queue, group, parent, labels, states, sees } = filter;
  return (
    sees?.(job.project) !== false &&
    (project === undefined || project === job.project) &&
    (queue === undefined || queue === job.queue) &&
    (group === undefined || group === job.group) &&
    (parent === undefined || parent === job.parent) &&
    (states === undefined || (states.has(job.state) && job.state !== job.before)) &&
    hasLabels(job.labels, labels)
  );
}

function matchesGroup(group: Group | null, filter: EventFilter): boolean {
  const { job, project, queue, parent, labels, states, sees } = filter;
  if (job !== undefined || queue !== undefined || parent !== undefined || states !== undefined) return false;
  if (group === null) return [project, labels, sees].every((wanted) => wanted === undefined);
  return (
    sees?.(group.project) !== false &&
    (project === undefined || project === group.project) &&
    hasLabels(group.labels, labels)
  );
}

/** Returns whether the reader has asked for anything more specific than kinds of events. */
export function narrowsToJobs({ kinds: _kinds, sees: _sees, ...narrowing }: EventFilter): boolean {
  return Object.values(narrowing).some((wanted) => wanted !== undefined);
}

function hasLabels(labels: Readonly<Record<string, string>>, wanted: EventFilter['labels']): boolean {
  if (wanted === undefined) return true;
  for (const [name, value] of Object.entries(wanted)) if (labels[name] !== value) return false;
  return true;
}
