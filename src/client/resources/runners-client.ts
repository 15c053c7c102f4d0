import type { Page, RunnerView } from '../../api/views/views.ts';
import { LIMITS } from '../../base/limits.ts';
import type { CallOptions, Calls, PageQuery, ReadOptions } from '../http/calls.ts';

/** Runners: the machines that run jobs. */
export class RunnersClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Lists all runners with their total and free resources. */
  async list({ consistency, signal }: ReadOptions = {}): Promise<readonly RunnerView[]> {
    return (await this.#calls.call('GET /v1/runners', { query: { consistency }, signal })).items;
  }

  /** One page, by id. Nodes before version 0.3 have only `list`. */
  page(
    query: PageQuery & { readonly pool?: string; readonly id?: string } = {},
    { consistency, signal }: ReadOptions = {},
  ): Promise<Page<RunnerView>> {
    return this.#calls.call('GET /v1/runners', { query: { limit: LIMITS.listMax, ...query, consistency }, signal });
  }

  /** Stops assigning new jobs to the runner. */
  drain(id: string, { signal }: CallOptions = {}): Promise<RunnerView> {
    return this.#calls.call('POST /v1/runners/:id/drain', { params: { id }, repeat: 'always', signal });
  }

  /** Resumes assigning jobs to the runner. */
  undrain(id: string, { signal }: CallOptions = {}): Promise<RunnerView> {
    return this.#calls.call('POST /v1/runners/:id/undrain', { params: { id }, repeat: 'always', signal });
  }
}
