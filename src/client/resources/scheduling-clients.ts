import type { FiringView, ScheduleView } from '../../api/views/schedule-view.ts';
import type { Page, ProjectView, QueueView } from '../../api/views/views.ts';
import type { BodyOf, CallOptions, Calls, InProject, PageQuery, ReadOptions } from '../http/calls.ts';
import { randomKey } from '../http/portable.ts';
import { refuseUnknownOptions } from '../http/unknown-options.ts';
import type { SubmitOptions } from './jobs-client.ts';

/** Omitted fields are unchanged; null lifts a limit. */
export type ProjectRequest = BodyOf<'PUT /v1/projects/:name'>;

/** Projects: how teams share the cluster, and how much of it each may use. */
export class ProjectsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** One page, by name: projects that have settings or jobs that are not final. */
  list(query: PageQuery = {}, { consistency, signal, ...others }: ReadOptions = {}): Promise<Page<ProjectView>> {
    refuseUnknownOptions(others, query);
    return this.#calls.call('GET /v1/projects', { query: { consistency, ...query }, signal });
  }

  /** A project for which nothing is set has the default settings. */
  get(name: string, { signal, ...others }: CallOptions = {}): Promise<ProjectView> {
    refuseUnknownOptions(others);
    return this.#calls.call('GET /v1/projects/:name', { params: { name }, signal });
  }

  /** Returns the changed project. */
  set(name: string, request: ProjectRequest, { signal, ...others }: CallOptions = {}): Promise<ProjectView> {
    refuseUnknownOptions(others, request);
    return this.#calls.call('PUT /v1/projects/:name', { params: { name }, body: request, signal });
  }

  /** Deletes its settings; its jobs stay. */
  delete(name: string, { signal, ...others }: CallOptions = {}): Promise<ProjectView> {
    refuseUnknownOptions(others);
    return this.#calls.call('DELETE /v1/projects/:name', { params: { name }, repeat: 'always', signal });
  }
}

/** Omitted fields are unchanged. */
export type QueueRequest = BodyOf<'PUT /v1/queues/:name'>;
/** Null lifts a limit. */
export type QueueLimitsRequest = NonNullable<QueueRequest['limits']>;

/** Queues: how jobs of one kind share the cluster, and how much of it they may use. */
export class QueuesClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** One page, by name: queues that have settings, or queued or running jobs. */
  list(query: PageQuery = {}, { consistency, signal, ...others }: ReadOptions = {}): Promise<Page<QueueView>> {
    refuseUnknownOptions(others, query);
    return this.#calls.call('GET /v1/queues', { query: { consistency, ...query }, signal });
  }

  /** A queue that was never configured has the default settings. */
  get(name: string, { signal, ...others }: CallOptions = {}): Promise<QueueView> {
    refuseUnknownOptions(others);
    return this.#calls.call('GET /v1/queues/:name', { params: { name }, signal });
  }

  /** Returns the changed queue. */
  set(name: string, request: QueueRequest, { signal, ...others }: CallOptions = {}): Promise<QueueView> {
    refuseUnknownOptions(others, request);
    return this.#calls.call('PUT /v1/queues/:name', { params: { name }, body: request, signal });
  }

  /** Restores the default settings; its jobs stay. */
  reset(name: string, { signal, ...others }: CallOptions = {}): Promise<QueueView> {
    refuseUnknownOptions(others);
    return this.#calls.call('DELETE /v1/queues/:name', { params: { name }, repeat: 'always', signal });
  }
}

/** Omitted fields are unchanged. */
export type ScheduleChange = BodyOf<'PUT /v1/schedules/:name'>;
/** The defaults are UTC, `skip`, an hour, and not paused. */
export type ScheduleRequest = BodyOf<'POST /v1/schedules'>;

/** Schedules: jobs that are submitted at the times of a cron expression. */
export class SchedulesClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Creating an equal schedule again changes nothing; a different one under the same name in its project is refused. */
  create(request: ScheduleRequest, { signal, ...others }: CallOptions = {}): Promise<ScheduleView> {
    refuseUnknownOptions(others, request);
    return this.#calls.call('POST /v1/schedules', { body: request, repeat: 'always', signal });
  }

  /** One page, by name. */
  list(query: PageQuery & InProject = {}, { signal, ...others }: CallOptions = {}): Promise<Page<ScheduleView>> {
    refuseUnknownOptions(others, query);
    return this.#calls.call('GET /v1/schedules', { query, signal });
  }

  /** Returns its next times and its last firings too. */
  get(name: string, { project, signal, ...others }: CallOptions & InProject = {}): Promise<ScheduleView> {
    refuseUnknownOptions(others);
    return this.#calls.call('GET /v1/schedules/:name', { params: { name }, query: { project }, signal });
  }

  /** Returns the changed schedule. */
  set(
    name: string,
    change: ScheduleChange,
    { project, signal, ...others }: CallOptions & InProject = {},
  ): Promise<ScheduleView> {
    refuseUnknownOptions(others);
    return this.#calls.call('PUT /v1/schedules/:name', { params: { name }, query: { project }, body: change, signal });
  }

  /** Fires the schedule immediately. */
  trigger(
    name: string,
    { project, idempotencyKey, signal, ...others }: SubmitOptions & InProject = {},
  ): Promise<FiringView> {
    refuseUnknownOptions(others);
    return this.#calls.call('POST /v1/schedules/:name/trigger', {
      params: { name },
      query: { project },
      idempotencyKey: idempotencyKey ?? randomKey(),
      signal,
    });
  }

  /** Deletes the schedule; its jobs are kept. */
  async delete(name: string, { project, signal, ...others }: CallOptions & InProject = {}): Promise<void> {
    refuseUnknownOptions(others);
    await this.#calls.call('DELETE /v1/schedules/:name', { params: { name }, query: { project }, signal });
  }
}
