import type { PipelineState } from './pipeline-state.ts';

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
  /** The cluster cannot advance it, at least for now. */
  | { readonly kind: 'problem'; readonly message: string }
  /** The signal has aborted. Further states follow until all jobs have ended. */
  | { readonly kind: 'cancelling' };

/** It must not throw. */
export type PipelineListener = (event: PipelineEvent) => void;

export interface PipelineOptions {
  /** Cancels the pipeline. */
  readonly signal: AbortSignal;
  readonly onEvent: PipelineListener;
}
