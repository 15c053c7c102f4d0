import type { FiringView, ScheduleView } from '../../api/views/schedule-view.ts';
import type { Page } from '../../api/views/views.ts';
import type { BodyOf, CallOptions, Calls, PageQuery } from '../http/calls.ts';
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

  /** Creating an equal schedule again changes nothing; a different one under the same name is refused. */
  create(request: ScheduleRequest, { signal }: CallOptions = {}): Promise<ScheduleView> {
    return this.#calls.call('POST /v1/schedules', { body: request, repeat: 'always', signal });
  }

  /** One page, by name. */
  list(query: PageQuery = {}, { signal }: CallOptions = {}): Promise<Page<ScheduleView>> {
    return this.#calls.call('GET /v1/schedules', { query, signal });
  }

  /** Returns its next times and its last firings too. */
  get(name: string, { signal }: CallOptions = {}): Promise<ScheduleView> {
    return this.#calls.call('GET /v1/schedules/:name', { params: { name }, signal });
  }

  /** Returns the changed schedule. */
  set(name: string, change: ScheduleChange, { signal }: CallOptions = {}): Promise<ScheduleView> {
    return this.#calls.call('PUT /v1/schedules/:name', { params: { name }, body: change, signal });
  }

  /** Fires the schedule immediately. */
  trigger(name: string, { idempotencyKey, signal }: SubmitOptions = {}): Promise<FiringView> {
    return this.#calls.call('POST /v1/schedules/:name/trigger', {
      params: { name },
      idempotencyKey: idempotencyKey ?? randomKey(),
      signal,
    });
  }

  /** Deletes the schedule; its jobs are kept. */
  async delete(name: string, { signal }: CallOptions = {}): Promise<void> {
    await this.#calls.call('DELETE /v1/schedules/:name', { params: { name }, signal });
  }
}
