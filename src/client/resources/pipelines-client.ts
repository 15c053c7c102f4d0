import type {
  JobDefinitionView,
  PipelineJobsView,
  PipelineSettingsView,
  PipelineView,
  StartedJobsView,
} from '../../api/views/generated-layer-types.ts';
import type { Page } from '../../api/views/views.ts';
import type { BodyOf, CallOptions, Calls, ProjectOption, PageQuery, QueryOf } from '../http/calls.ts';
import { randomKey } from '../http/portable.ts';
import { refuseUnknownOptions } from '../http/unknown-options.ts';
import type { SubmitOptions } from './jobs-client.ts';

export type PipelineRequest = BodyOf<'POST /v1/pipelines'>;
export type PipelineQuery = QueryOf<'GET /v1/pipelines'>;
export type PipelineSettingsChange = BodyOf<'PATCH /v1/pipeline-settings'>;

/**
 * Pipelines, which the cluster advances. The id of a pipeline is that of its group, so
 * `events.follow({ group: id, kinds: ['pipeline', 'job'] })` yields the changes of the pipeline and of its jobs.
 */
export class PipelinesClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Starts a pipeline whose plan and sources were uploaded. Resolves once a majority of the cluster has it. */
  create(
    request: PipelineRequest,
    { idempotencyKey = randomKey(), signal, ...others }: SubmitOptions = {},
  ): Promise<PipelineView> {
    this.#calls.ignoreOptions(others, request);
    return this.#calls.call('POST /v1/pipelines', { body: request, idempotencyKey, signal });
  }

  /** Returns one page of pipelines, newest first. */
  list(query: PipelineQuery = {}, { signal, ...others }: CallOptions = {}): Promise<Page<PipelineView>> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/pipelines', { query, signal });
  }

  /**
   * Returns a pipeline.
   * @throws ApiError with the status 404 if there is none, or if it is from version 0.2 and was not resumed yet
   */
  get(id: string, { signal, ...others }: CallOptions = {}): Promise<PipelineView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('GET /v1/pipelines/:id', { params: { id }, signal });
  }

  /** Returns all stages and one page of the jobs, including jobs that have not started. */
  jobs(id: string, query: PageQuery = {}, { signal, ...others }: CallOptions = {}): Promise<PipelineJobsView> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/pipelines/:id/jobs', { params: { id }, query, signal });
  }

  /**
   * Returns the script and variables of a job as its author wrote them.
   * @param job the id of the job in the cluster
   */
  jobDefinition(id: string, job: string, { signal, ...others }: CallOptions = {}): Promise<JobDefinitionView> {
    refuseUnknownOptions(others);
    return this.#calls.call('GET /v1/pipelines/:id/jobs/:job', { params: { id, job }, signal });
  }

  /** Starts a manual job. The pipeline continues with the rights of the caller. */
  play(
    id: string,
    body: BodyOf<'POST /v1/pipelines/:id/play'>,
    { signal, ...others }: CallOptions = {},
  ): Promise<StartedJobsView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/pipelines/:id/play', { params: { id }, body, signal });
  }

  /** Runs jobs again, by default all that failed or were cancelled, and then the later stages. */
  retry(
    id: string,
    body: BodyOf<'POST /v1/pipelines/:id/retry'> = {},
    { signal, ...others }: CallOptions = {},
  ): Promise<StartedJobsView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/pipelines/:id/retry', { params: { id }, body, signal });
  }

  /**
   * Continues a pipeline with the rights of the caller. A pipeline that has ended stays as it is, unless `reopen` is
   * set.
   */
  resume(
    id: string,
    body: BodyOf<'POST /v1/pipelines/:id/resume'> = {},
    { signal, ...others }: CallOptions = {},
  ): Promise<PipelineView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/pipelines/:id/resume', { params: { id }, body, repeat: 'always', signal });
  }

  /**
   * Cancels a pipeline. Its status is `canceled` at once, and `groups.wait(id)` resolves when its jobs have stopped.
   */
  cancel(id: string, { signal, ...others }: CallOptions = {}): Promise<PipelineView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/pipelines/:id/cancel', { params: { id }, repeat: 'always', signal });
  }

  /** Returns the settings that apply to all pipelines of a project. They are empty if the project has none. */
  settings({ project, signal, ...others }: CallOptions & ProjectOption = {}): Promise<PipelineSettingsView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('GET /v1/pipeline-settings', { query: { project }, signal });
  }

  /** Changes the pipeline settings of a project. Omitted fields are unchanged. */
  changeSettings(body: PipelineSettingsChange, { signal, ...others }: CallOptions = {}): Promise<PipelineSettingsView> {
    this.#calls.ignoreOptions(others, body);
    return this.#calls.call('PATCH /v1/pipeline-settings', { body, signal });
  }

  /** Deletes the pipeline settings of a project. */
  deleteSettings({ project, signal, ...others }: CallOptions & ProjectOption = {}): Promise<void> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('DELETE /v1/pipeline-settings', { query: { project }, repeat: 'always', signal });
  }
}
