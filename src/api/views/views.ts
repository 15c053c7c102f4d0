import type { FinalState } from '../../jobs/job.ts';
import type { JobView } from './job-view.ts';

/** The types of the answers of the HTTP API, collected from beside their schemas. Times are RFC 3339 in UTC. */

export type {
  AdviceView,
  ClusterView,
  MemberView,
  NodeWarningView,
  Readiness,
  StatsView,
  WarningView,
} from './cluster-view.ts';
export type { ExplanationView } from './explanation-view.ts';
export type { Page } from '../fields/fields.ts';
export type { GroupView } from './group-view.ts';
export type { AttemptView, JobView, WaitView } from './job-view.ts';
export type { OutputItem, OutputsView } from './outputs-view.ts';
export type { BatchLine, Problem } from './problem.ts';
export type { ProjectView } from './project-view.ts';
export type { QueueLimitsView, QueueView } from './queue-view.ts';
export type { ReuseView } from './reuse-view.ts';
export type { RunnerView } from './runner-view.ts';
export type { CreatedJoinToken, CreatedToken, InvitationView, TokenUsesView, TokenView } from './token-view.ts';

/** Part of a job's output. */
export interface LogEvent {
  readonly stream: 'stdout' | 'stderr';
  /** When the data was written, to a quarter of a second. */
  readonly at: string;
  readonly data: Uint8Array;
  /** The position at which the log continues after this event. */
  readonly next?: LogReadPosition;
  /** Marks an event without data that says that this stream was truncated. It follows all output of the attempt. */
  readonly truncated?: true;
}

/** The position of a reader: the attempt, and how many bytes of each output it has read. */
export interface LogReadPosition {
  readonly attempt: number;
  readonly stdout: number;
  readonly stderr: number;
}

/**
 * Returns whether a job is in a final state. This function is not beside the schemas, because the client uses it and
 * the client's bundle must not contain the schemas.
 */
export function isFinalView(job: JobView): job is JobView & { readonly state: FinalState } {
  return job.finalAt !== null;
}
