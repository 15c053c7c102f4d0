import type { JobId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { Job } from '../../../src/jobs/job.ts';
import type { SpanContext } from '../../../src/jobs/traceparent.ts';
import type { ChangeEvent, ClusterState } from '../../../src/state/index.ts';
import type { TraceSpan } from './span.ts';

/** Makes the spans of a layer's units of work that consist of several jobs, such as pipelines and builds. */
export interface LayerTraces {
  /**
   * Whether jobs belong to a unit of work by group or by label. If a job belongs to one of each, the group's span is
   * its parent.
   */
  readonly membership: 'group' | 'label';
  /** Returns the span of the work that a job belongs to, or null. */
  wholeOf(job: Job): SpanContext | null;
  /** Returns the span that has ended with this change, or null. Every member calls it, and one exports the span. */
  changed(change: ChangeEvent): TraceSpan | null;
  /** Called when a snapshot has replaced the state, or the member has started. */
  restored?(): void;
  /** Called regularly. Returns the spans that have ended without a change of the state. */
  review?(now: Timestamp): readonly TraceSpan[];
}

export interface TraceContext {
  readonly replica: { readonly state: ClusterState };
  /** Derives the ids of a root span from a text that all members agree on. */
  readonly rootOf: (subject: string) => SpanContext;
  /** Returns the current span of an unfinished job as a list of one, or an empty list for any other job. */
  readonly within: (job: JobId | null) => readonly SpanContext[];
}

export interface TracesOfLayer {
  followTraces(context: TraceContext): LayerTraces;
}

export interface LayerWithTraces {
  /** Loads the code that makes the spans of the layer's work. A member calls it only if it exports traces. */
  readonly traces?: () => Promise<TracesOfLayer>;
}
