import type { Page, ProjectView } from '../../api/views/views.ts';
import type { BodyOf, CallOptions, Calls, PageQuery, ReadOptions } from '../http/calls.ts';

/** Omitted fields are unchanged; null lifts a limit. */
export type ProjectRequest = BodyOf<'PUT /v1/projects/:name'>;

/** Projects: how teams share the cluster, and how much of it each may use. */
export class ProjectsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** One page, by name: projects that have settings or jobs that are not final. */
  list(query: PageQuery = {}, { consistency, signal }: ReadOptions = {}): Promise<Page<ProjectView>> {
    return this.#calls.call('GET /v1/projects', { query: { ...query, consistency }, signal });
  }

  /** A project for which nothing is set has the default settings. */
  get(name: string, { signal }: CallOptions = {}): Promise<ProjectView> {
    return this.#calls.call('GET /v1/projects/:name', { params: { name }, signal });
  }

  /** Returns the changed project. */
  set(name: string, request: ProjectRequest, { signal }: CallOptions = {}): Promise<ProjectView> {
    return this.#calls.call('PUT /v1/projects/:name', { params: { name }, body: request, signal });
  }

  /** Deletes its settings; its jobs stay. */
  delete(name: string, { signal }: CallOptions = {}): Promise<ProjectView> {
    return this.#calls.call('DELETE /v1/projects/:name', { params: { name }, repeat: 'always', signal });
  }
}
