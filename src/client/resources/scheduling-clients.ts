import type { FiringView, ScheduleView } from '../../api/views/schedule-view.ts';
import type { Page, ProjectView, QueueView } from '../../api/views/views.ts';
import type { BodyOf, CallOptions, Calls, ProjectOption, PageQuery, ReadOptions } from '../http/calls.ts';
import { randomKey } from '../http/portable.ts';
import type { SubmitOptions } from './jobs-client.ts';

/** A change of a project's settings. Omitted fields are unchanged, and null removes a limit. */
export type ProjectRequest = BodyOf<'PUT /v1/projects/:name'>;

/** Manages the settings of projects, which decide how teams share the cluster and how much of it each may use. */
export class ProjectsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Returns one page of the projects that have settings or jobs that are not final, sorted by name. */
  list(query: PageQuery = {}, { consistency, signal, ...others }: ReadOptions = {}): Promise<Page<ProjectView>> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/projects', { query: { consistency, ...query }, signal });
  }

  /** Returns the settings and the usage of a project. A project that was never configured has the default settings. */
  get(name: string, { signal, ...others }: CallOptions = {}): Promise<ProjectView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('GET /v1/projects/:name', { params: { name }, signal });
  }

  /** Changes the settings of a project, and returns the changed project. */
  set(name: string, request: ProjectRequest, { signal, ...others }: CallOptions = {}): Promise<ProjectView> {
    this.#calls.ignoreOptions(others, request);
    return this.#calls.call('PUT /v1/projects/:name', { params: { name }, body: request, signal });
  }

  /** Deletes the settings of a project. Its jobs are kept. */
  delete(name: string, { signal, ...others }: CallOptions = {}): Promise<ProjectView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('DELETE /v1/projects/:name', { params: { name }, repeat: 'always', signal });
  }

  /** Discards a project's results of Bazel and its entries of the build cache. Subprojects keep theirs. */
  async discardBuildCache(name: string, { signal, ...others }: CallOptions = {}): Promise<void> {
    this.#calls.ignoreOptions(others);
    await this.#calls.call('DELETE /v1/projects/:name/build-cache', { params: { name }, repeat: 'always', signal });
  }
}

/** A change of a queue's settings. Omitted fields are unchanged. */
export type QueueRequest = BodyOf<'PUT /v1/queues/:name'>;
/** A change of a queue's limits. Null removes a limit. */
export type QueueLimitsRequest = NonNullable<QueueRequest['limits']>;

/** Manages queues, which decide how jobs of one kind share the cluster and how much of it they may use. */
export class QueuesClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Returns one page of the queues that have settings, or queued or running jobs, sorted by name. */
  list(query: PageQuery = {}, { consistency, signal, ...others }: ReadOptions = {}): Promise<Page<QueueView>> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/queues', { query: { consistency, ...query }, signal });
  }

  /** Returns the settings and the usage of a queue. A queue that was never configured has the default settings. */
  get(name: string, { signal, ...others }: CallOptions = {}): Promise<QueueView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('GET /v1/queues/:name', { params: { name }, signal });
  }

  /** Changes the settings of a queue, and returns the changed queue. */
  set(name: string, request: QueueRequest, { signal, ...others }: CallOptions = {}): Promise<QueueView> {
    this.#calls.ignoreOptions(others, request);
    return this.#calls.call('PUT /v1/queues/:name', { params: { name }, body: request, signal });
  }

  /** Restores the default settings of a queue. Its jobs are kept. */
  reset(name: string, { signal, ...others }: CallOptions = {}): Promise<QueueView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('DELETE /v1/queues/:name', { params: { name }, repeat: 'always', signal });
  }
}

/** A change of a schedule. Omitted fields are unchanged. */
export type ScheduleChange = BodyOf<'PUT /v1/schedules/:name'>;
/** A new schedule. By default, `timeZone` is UTC, `overlap` is `skip`, `catchUp` is one hour, and it is not paused. */
export type ScheduleRequest = BodyOf<'POST /v1/schedules'>;

/** Manages schedules, which submit a job at the times of a cron expression. */
export class SchedulesClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * Creates a schedule. Creating an equal schedule again changes nothing, but a different one with the same name in the
   * same project is refused.
   */
  create(request: ScheduleRequest, { signal, ...others }: CallOptions = {}): Promise<ScheduleView> {
    this.#calls.ignoreOptions(others, request);
    return this.#calls.call('POST /v1/schedules', { body: request, repeat: 'always', signal });
  }

  /** Returns one page of schedules, sorted by name. */
  list(query: PageQuery & ProjectOption = {}, { signal, ...others }: CallOptions = {}): Promise<Page<ScheduleView>> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/schedules', { query, signal });
  }

  /** Returns a schedule with its next times and its last firings. */
  get(name: string, { project, signal, ...others }: CallOptions & ProjectOption = {}): Promise<ScheduleView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('GET /v1/schedules/:name', { params: { name }, query: { project }, signal });
  }

  /** Changes, pauses or resumes a schedule, and returns the changed schedule. */
  set(
    name: string,
    change: ScheduleChange,
    { project, signal, ...others }: CallOptions & ProjectOption = {},
  ): Promise<ScheduleView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('PUT /v1/schedules/:name', { params: { name }, query: { project }, body: change, signal });
  }

  /** Fires the schedule immediately. */
  trigger(
    name: string,
    { project, idempotencyKey, signal, ...others }: SubmitOptions & ProjectOption = {},
  ): Promise<FiringView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/schedules/:name/trigger', {
      params: { name },
      query: { project },
      idempotencyKey: idempotencyKey ?? randomKey(),
      signal,
    });
  }

  /** Deletes the schedule; its jobs are kept. */
  async delete(name: string, { project, signal, ...others }: CallOptions & ProjectOption = {}): Promise<void> {
    this.#calls.ignoreOptions(others);
    await this.#calls.call('DELETE /v1/schedules/:name', { params: { name }, query: { project }, signal });
  }
}
