import type { JobState } from '../../jobs/job.ts';
import type { PipelineView, TestRunView } from './generated-layer-types.ts';
import type { MachineStatusView, PoolStatusView } from './pool-view.ts';
import type { GroupView, MemberView, QueueView, RunnerView } from './views.ts';

/** The kinds of events that are sent by default. Programs rely on this list, so other kinds must be requested. */
export const DEFAULT_EVENT_KINDS = ['job', 'group', 'queue', 'runner', 'member'] as const;
/** The kinds of events that a layer filters and converts to views. */
export const LAYER_EVENT_KINDS = ['pipeline', 'testRun'] as const;
export const EVENT_KINDS = [...DEFAULT_EVENT_KINDS, ...LAYER_EVENT_KINDS, 'pool', 'machine'] as const;
export type EventKind = (typeof EVENT_KINDS)[number];
export type LayerEventKind = (typeof LAYER_EVENT_KINDS)[number];

/** The new state of a job, without its spec and its earlier attempts. */
export interface JobEventView {
  readonly id: string;
  readonly state: JobState;
  /** The previous state, or null for a new job. */
  readonly before: JobState | null;
  readonly name: string | null;
  readonly project: string;
  readonly queue: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly group: string | null;
  readonly parent: string | null;
  /** The number of the last attempt, or 0 if there has been none. */
  readonly attempt: number;
  /** The runner of the last attempt. */
  readonly runner: string | null;
  readonly exitCode: number | null;
  readonly signal: string | null;
  readonly reason: string | null;
}

/** One change of the replicated state, as of that moment. A deleted object is null. */
export type EventView = {
  /**
   * The id of the event, as `INDEX.ORDINAL`: the index of the log entry that made the change, and the position among
   * that entry's changes. It is the same at every node.
   */
  readonly id: string;
  readonly at: string;
  /** The id of the object that changed, or the name of a queue. */
  readonly subject: string;
} & (
  | { readonly kind: 'job'; readonly job: JobEventView | null }
  | { readonly kind: 'group'; readonly group: GroupView | null }
  | { readonly kind: 'testRun'; readonly testRun: TestRunView | null }
  | { readonly kind: 'pipeline'; readonly pipeline: PipelineView | null }
  | { readonly kind: 'pool'; readonly pool: PoolStatusView | null }
  | { readonly kind: 'machine'; readonly machine: MachineStatusView | null }
  | { readonly kind: 'queue'; readonly queue: Pick<QueueView, 'name' | 'weight' | 'paused' | 'strategy'> | null }
  | { readonly kind: 'runner'; readonly runner: Pick<RunnerView, 'id' | 'incarnation' | 'state'> | null }
  | {
      readonly kind: 'member';
      readonly member: Pick<MemberView, 'id' | 'addresses' | 'http' | 'version' | 'wish'> | null;
    }
);

/** This node no longer has the events between the two ids, so the current state has to be read again. */
export interface EventGap {
  readonly after: string;
  readonly resumed: string;
}

/** An item in a stream of events. `alive` confirms that all events up to its id were sent. */
export type FeedItem =
  | { readonly kind: 'event'; readonly event: EventView }
  | { readonly kind: 'gap'; readonly gap: EventGap }
  | { readonly kind: 'alive'; readonly id: string };
