import { fullName, type LocatedJob, locateJobs, type PipelineState } from './pipeline-state.ts';

/** What a pipeline reports while it is started and followed. The logs of its jobs are read through the client. */
export type PipelineEvent =
  /** The repository that jobs get differs from the one that GitLab would give them. */
  | { readonly kind: 'warning'; readonly message: string }
  /** An earlier pipeline of the same working copy and ref was cancelled, completely or in part. */
  | { readonly kind: 'superseded'; readonly pipeline: string }
  /** `pipeline` is null if the earlier pipelines could not be listed. The new pipeline runs regardless. */
  | { readonly kind: 'supersedeFailed'; readonly pipeline: string | null; readonly reason: string }
  /** The state of all jobs: first when following begins, then after changes. It may repeat the previous one. */
  | { readonly kind: 'state'; readonly state: PipelineState }
  /** The cluster cannot advance the pipeline, at least for now. */
  | { readonly kind: 'problem'; readonly message: string }
  /** The signal has aborted. Further states follow until all jobs have ended. */
  | { readonly kind: 'cancelling' };

/** A receiver of the events of a pipeline. It must not throw. */
export type PipelineListener = (event: PipelineEvent) => void;

export interface PipelineOptions {
  /** The signal that cancels the pipeline. */
  readonly signal: AbortSignal;
  readonly onEvent: PipelineListener;
}

/** The leader writes the message of a `problem`, and a watching command recognises this kind by these words. */
const NEEDS_USER = ': the child pipeline needs ';

/**
 * Returns the problem of a trigger job that only the command line can start, on the user's machine.
 * @param what the missing source, such as "the project group/templates"
 */
export function needsUserProblem(pipeline: string, trigger: string, what: string): string {
  const next = `run quorate pipeline resume ${pipeline} with the flags that provide it`;
  return `${trigger}${NEEDS_USER}${what}, which was not uploaded with the pipeline; ${next}`;
}

/** Returns the trigger job that a problem asks a command to start, if any. */
export function triggerNeedingUser(problem: string, state: PipelineState): LocatedJob | undefined {
  return locateJobs(state).find(({ job }) => problem.startsWith(fullName(job) + NEEDS_USER));
}
