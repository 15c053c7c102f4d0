import type { InvocationView } from '../../api/views/invocation-view.ts';
import type { Page } from '../../api/views/views.ts';
import type { CallOptions, Calls, InProject, QueryOf } from '../http/calls.ts';

/** Builds, as reported by the tools that run them. Their actions are the jobs with the label `invocation`. */
export class InvocationsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** One page, newest first. */
  list(query: QueryOf<'GET /v1/invocations'> = {}, { signal }: CallOptions = {}): Promise<Page<InvocationView>> {
    return this.#calls.call('GET /v1/invocations', { query, signal });
  }

  get(id: string, { project, signal }: CallOptions & InProject = {}): Promise<InvocationView> {
    return this.#calls.call('GET /v1/invocations/:id', { params: { id }, query: { project }, signal });
  }

  /** The events so far, in the format of Bazel's binary event file. UnreachableError when the connection breaks. */
  events(id: string, { project, signal }: CallOptions & InProject = {}): Promise<AsyncGenerator<Uint8Array, void>> {
    return this.#calls.bytes('GET /v1/invocations/:id/events', { params: { id }, query: { project }, signal });
  }
}
