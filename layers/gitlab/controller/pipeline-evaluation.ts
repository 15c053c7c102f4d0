import type { Identity } from '../../../src/access/auth.ts';
import type { JobDefinitionView, PipelineJobsView, StartedJobsView } from '../api/pipeline-view.ts';
import type { GroupId } from '../../../src/base/ids.ts';
import type { Pipeline } from '../rules/pipelines/pipeline.ts';
import type { JobsPage, PipelineAction } from './thread/calls.ts';

/** The requests about a pipeline that need its plan. Another thread answers them, with the caller's rights. */
export interface PipelineEvaluation {
  listJobs(identity: Identity, id: GroupId, page: JobsPage, signal: AbortSignal): Promise<PipelineJobsView>;
  jobDefinition(identity: Identity, id: GroupId, job: string, signal: AbortSignal): Promise<JobDefinitionView>;
  /** Returns the first page of a pipeline's jobs for the cluster itself. */
  readJobs(pipeline: Pipeline, signal: AbortSignal): Promise<PipelineJobsView>;
  /** Cancels as much of a superseded pipeline as its configuration allows, with the rights of its owner. */
  interrupt(pipeline: Pipeline, signal: AbortSignal): Promise<void>;
  /** Plays or retries jobs. The caller becomes the owner of the pipeline. */
  decide(identity: Identity, id: GroupId, action: PipelineAction, signal: AbortSignal): Promise<StartedJobsView>;
}
