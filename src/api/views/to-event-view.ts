import type { Timestamp } from '../../base/time.ts';
import { isFinal, type Job, type JobState } from '../../jobs/job.ts';
import type { ChangeEvent } from '../../state/index.ts';
import type { EventKind, EventView, JobEventView, LayerEventKind } from './event-view.ts';
import { toGroupView } from './group-view.ts';
import { toTime } from './job-view.ts';
import { toMachineStatusView, toPoolStatusView } from './pool-view.ts';

/** The position of an event: the log index of its entry, and its number among the changes of that entry. */
export interface EventPosition {
  readonly index: number;
  /** The number of the change, from 0. Infinity is the position after all changes of the entry. */
  readonly ordinal: number;
}

/** A change as it is kept for later readers. For a job only the event is kept, because its spec may be large. */
export type KeptChange =
  | { readonly kind: 'job'; readonly id: string; readonly job: JobEventView }
  | { readonly kind: 'job'; readonly id: string; readonly job: null; readonly project: string | null }
  | Exclude<
      ChangeEvent,
      { readonly kind: 'job' | 'purged' | 'token' | 'project' | 'schedule' | 'contentName' | 'internal' }
    >;

/** What the core knows of a change that a layer reports. */
export interface LayerChange {
  readonly kind: LayerEventKind;
  readonly id: string;
}

type LayerViews = { readonly [Kind in LayerEventKind]?: { view(change: LayerChange): object | null } };

export interface KeptEvent extends EventPosition {
  readonly at: Timestamp;
  readonly change: KeptChange;
}

/**
 * Returns the form in which a change is kept, or null for changes that have no events. Those are the changes of tokens,
 * names and projects, and of schedules, whose jobs have events instead.
 */
export function keptChange(event: ChangeEvent): KeptChange | null {
  switch (event.kind) {
    case 'job':
      return { kind: 'job', id: event.job.id, job: toJobEvent(event.job, event.before) };
    case 'purged':
      return { kind: 'job', id: event.id, job: null, project: event.project ?? null };
    case 'token':
    case 'schedule':
    case 'contentName':
    case 'project':
    case 'internal':
      return null;
    default:
      return event;
  }
}

export function eventKindOf({ kind }: KeptChange): EventKind {
  return kind === 'node' ? 'member' : kind;
}

export function toEventView({ index, ordinal, at, change }: KeptEvent, layers: LayerViews): EventView {
  const common = { id: formatPosition({ index, ordinal }), at: toTime(at) };
  switch (change.kind) {
    case 'job':
      return { ...common, kind: 'job', subject: change.id, job: change.job };
    case 'group':
      return {
        ...common,
        kind: 'group',
        subject: change.id,
        group: change.group === null ? null : toGroupView(change.group),
      };
    case 'pool':
      return { ...common, kind: 'pool', subject: change.name, pool: change.pool && toPoolStatusView(change.pool) };
    case 'machine':
      return {
        ...common,
        kind: 'machine',
        subject: change.name,
        machine: change.machine && toMachineStatusView(change.machine),
      };
    case 'queue': {
      const { name, queue } = change;
      const view = queue && { name, weight: queue.weight, paused: queue.state === 'paused', strategy: queue.strategy };
      return { ...common, kind: 'queue', subject: name, queue: view };
    }
    case 'runner': {
      const { id, runner } = change;
      const view = runner && { id, incarnation: runner.incarnation, state: runner.state };
      return { ...common, kind: 'runner', subject: id, runner: view };
    }
    case 'node': {
      const { id, node } = change;
      const view = node && {
        id,
        addresses: node.addresses,
        http: node.http,
        version: node.version,
        wish: node.desiredRole ?? null,
      };
      return { ...common, kind: 'member', subject: id, member: view };
    }
    default:
      return toLayerEventView(common, change, layers);
  }
}

function toLayerEventView(common: Pick<EventView, 'id' | 'at'>, change: LayerChange, layers: LayerViews): EventView {
  const { kind, id } = change;
  return { ...common, kind, subject: id, [kind]: layers[kind]?.view(change) ?? null } as EventView;
}

export function formatPosition({ index, ordinal }: EventPosition): string {
  return Number.isFinite(ordinal) ? `${index}.${ordinal}` : String(index);
}

/**
 * Parses `INDEX.ORDINAL`, or `INDEX` for the position after all changes of the entry. Returns null for any other text.
 */
export function parsePosition(text: string): EventPosition | null {
  const [, index, ordinal] = /^(\d{1,15})(?:\.(\d{1,9}))?$/.exec(text) ?? [];
  if (index === undefined) return null;
  return { index: Number(index), ordinal: ordinal === undefined ? Infinity : Number(ordinal) };
}

export function isAfter(one: EventPosition, other: EventPosition): boolean {
  return one.index > other.index || (one.index === other.index && one.ordinal > other.ordinal);
}

const NO_LABELS: Readonly<Record<string, string>> = {};

function toJobEvent(job: Job, before: JobState | null): JobEventView {
  const { id, state, spec, plan, past } = job;
  const live = job.state === 'assigned' || job.state === 'running' ? job.current : null;
  const last = past.at(-1);
  // The result of an earlier attempt is not shown while another one is live.
  const ended = live === null ? last : undefined;
  return {
    id,
    state,
    before,
    name: spec.name ?? null,
    project: plan.project,
    queue: plan.queue,
    labels: spec.labels ?? NO_LABELS,
    group: plan.group,
    parent: plan.parent,
    attempt: past.length + (live === null ? 0 : 1),
    runner: (live ?? last)?.runner ?? null,
    exitCode: ended?.exitCode ?? null,
    signal: ended?.signal ?? null,
    reason: isFinal(job) ? job.reason : (ended?.reason ?? null),
  };
}
