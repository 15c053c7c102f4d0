import type { JobDefinitionView, PipelineJobsView } from '../../api/pipeline-view.ts';
import type { PipelineSubject, PipelineSummary } from '../../rules/pipelines/pipeline.ts';

// This file declares the calls that the main thread and the pipeline thread make to each other.

export interface ThreadData {
  /** The URL of this node's HTTP API. */
  readonly url: string;
  /** The node's environment, including the proxy variables, which only the download of includes may use. */
  readonly env: NodeJS.ProcessEnv;
}

/** The pipeline that a call concerns, and the token with which the thread reaches it through the API. */
export interface PipelineAccess {
  readonly pipeline: string;
  /** A token that is valid only at this node, and only during the call. */
  readonly token: string;
}

/** The parameters of a task that drives a pipeline. */
export interface DriveTask {
  /** The number of the task, which is unique in the process. */
  readonly number: number;
  /** The job that has started the pipeline. */
  readonly job: string | null;
  /** Set if the token is read-only. The task then starts no jobs, and reports `problem` until the jobs have ended. */
  readonly observes?: { readonly problem: string | null };
  /** The log index that the node has applied. */
  readonly index: number;
  /** Set if the pipeline runs the code of a fork. */
  readonly isOfFork?: true;
  /** The level of the cluster at that index. */
  readonly level: number;
}

/** The summary of a pipeline as a thread reports it to the controller. */
export interface DriveProgress extends PipelineSummary {
  /** The log index of the last change that the summary reflects. */
  readonly asOf: number;
}

/** The result of playing or retrying jobs: decisions that are stored as a blob, but not yet in effect. */
export interface StoredDecisions {
  /** The digests of the decisions before and after. */
  readonly decisions: { readonly from: string | null; readonly to: string };
  readonly jobs: readonly string[];
  /** The facts that the state lacks if version 0.2 has started the pipeline. */
  readonly adopt: PipelineSubject & { readonly secrets: readonly string[] };
}

/** The calls from the main thread to the pipeline thread. */
export interface ThreadCalls {
  ping(): Promise<void>;
  /** Advances a pipeline until no job is due or running. */
  drive(access: PipelineAccess, driving: DriveTask, signal: AbortSignal): Promise<DriveProgress>;
  /** Notifies a task that a job has changed. If `job` is null, the pipeline's group has changed. */
  changed(task: number, job: string | null, index: number): Promise<void>;
  listJobs(access: PipelineAccess, page: JobsPage): Promise<PipelineJobsView>;
  jobDefinition(access: PipelineAccess, job: string): Promise<JobDefinitionView>;
  /** @param at the time of the log, which orders the action among submissions even if this node's clock is wrong */
  decide(access: PipelineAccess, action: PipelineAction, at: number): Promise<StoredDecisions>;
  /** Returns null if no decisions have to be stored. */
  interrupt(access: PipelineAccess): Promise<StoredDecisions['decisions'] | null>;
}

/** The calls from the pipeline thread to the main thread. The first argument is the number of a task that drives. */
export interface NodeCalls {
  /** Reports whether a task works or waits. A task that waits for jobs cannot be the reason why the thread dies. */
  activity(task: number, activity: 'working' | 'waiting'): Promise<void>;
  progress(task: number, progress: DriveProgress): Promise<void>;
  /** Returns the values of the pipeline's own secrets by their names, and the hosts in the settings of its project. */
  childSources(task: number): Promise<ChildSecretsAndHosts>;
  /**
   * Returns the values of secrets of the pipeline's project for masking, or `unknown` if one has changed after `since`.
   */
  jobSecrets(task: number, names: readonly string[], since: number): Promise<readonly string[] | 'unknown'>;
  warn(task: number, job: string, reason: string): Promise<void>;
}

/** What a node supplies for the evaluation of child pipelines: secrets, and the hosts that includes may come from. */
export interface ChildSecretsAndHosts {
  readonly secrets: ReadonlyMap<string, string>;
  readonly hosts: readonly string[];
}

export type PipelineAction =
  | { readonly kind: 'play'; readonly job: string; readonly variables: Readonly<Record<string, string>> }
  /** If `jobs` is null, all jobs that have failed or were cancelled are retried. */
  | { readonly kind: 'retry'; readonly jobs: readonly string[] | null };

export interface JobsPage {
  readonly limit: number;
  readonly cursor?: string | undefined;
}
