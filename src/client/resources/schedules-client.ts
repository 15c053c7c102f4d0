import type { FiringView, ScheduleView } from '../../api/views/schedule-view.ts';
import type { Page } from '../../api/views/views.ts';
import type { BodyOf, CallOptions, Calls, InProject, PageQuery } from '../http/calls.ts';
import type { SubmitOptions } from './jobs-client.ts';
import { randomKey } from '../http/portable.ts';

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
  create(request: ScheduleRequest, { signal }: CallOptions = {}): Promise<ScheduleView> {
    return this.#calls.call('POST /v1/schedules', { body: request, repeat: 'always', signal });
  }

  /** One page, by name. */
  list(query: PageQuery & InProject = {}, { signal }: CallOptions = {}): Promise<Page<ScheduleView>> {
    return this.#calls.call('GET /v1/schedules', { query, signal });
  }

  /** Returns its next times and its last firings too. */
  get(name: string, { project, signal }: CallOptions & InProject = {}): Promise<ScheduleView> {
    return this.#calls.call('GET /v1/schedules/:name', { params: { name }, query: { project }, signal });
  }

  /** Returns the changed schedule. */
  set(name: string, change: ScheduleChange, { project, signal }: CallOptions & InProject = {}): Promise<ScheduleView> {
    return this.#calls.call('PUT /v1/schedules/:name', { params: { name }, query: { project }, body: change, signal });
  }

  /** Fires the schedule immediately. */
  trigger(name: string, { project, idempotencyKey, signal }: SubmitOptions & InProject = {}): Promise<FiringView> {
    return this.#calls.call('POST /v1/schedules/:name/trigger', {
      params: { name },
      query: { project },
      idempotencyKey: idempotencyKey ?? randomKey(),
      signal,
    });
  }

  /** Deletes the schedule; its jobs are kept. */
  async delete(name: string, { project, signal }: CallOptions & InProject = {}): Promise<void> {
    await this.#calls.call('DELETE /v1/schedules/:name', { params: { name }, query: { project }, signal });
  }
}
