import type {
  InvocationView,
  PastTestCaseView,
  TestCaseView,
  TestRunView,
} from '../../api/views/generated-layer-types.ts';
import type { Page } from '../../api/views/views.ts';
import type { BodyOf, CallOptions, Calls, InProject, QueryOf, ReadOptions } from '../http/calls.ts';
import { refuseUnknownOptions } from '../http/unknown-options.ts';

export type TestRunQuery = QueryOf<'GET /v1/test-runs'>;
export type TestCaseQuery = QueryOf<'GET /v1/test-runs/:id/cases'>;
export type TestHistoryQuery = QueryOf<'GET /v1/test-runs/history'>;
export type TestRunRequest = BodyOf<'POST /v1/test-runs'>;
export type TestRunUpdate = BodyOf<'PUT /v1/test-runs/:id/progress'>;

/** One page of the history of a case. */
export interface TestHistoryPage extends Page<PastTestCaseView> {
  /** The ids of the runs on this page whose results no reachable member has. Absent: none. */
  readonly missingRuns?: readonly string[] | undefined;
}

/** The records of test runs, with their cases and reports. They need level 3 of the cluster. */
export class TestRunsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** One page, newest first. */
  list(query: TestRunQuery = {}, { signal, ...others }: CallOptions = {}): Promise<Page<TestRunView>> {
    refuseUnknownOptions(others, query);
    return this.#calls.call('GET /v1/test-runs', { query, signal });
  }

  get(id: string, { consistency, signal, ...others }: ReadOptions = {}): Promise<TestRunView> {
    refuseUnknownOptions(others);
    return this.#calls.call('GET /v1/test-runs/:id', { params: { id }, query: { consistency }, signal });
  }

  /** One page, failed cases first. Only a `nextCursor` of null means that no more follow. */
  cases(id: string, query: TestCaseQuery = {}, { signal, ...others }: CallOptions = {}): Promise<Page<TestCaseView>> {
    refuseUnknownOptions(others, query);
    return this.#calls.call('GET /v1/test-runs/:id/cases', { params: { id }, query, signal });
  }

  /** One page of the results of a case in the runs of a suite, newest first. */
  history(query: TestHistoryQuery, { signal, ...others }: CallOptions = {}): Promise<TestHistoryPage> {
    refuseUnknownOptions(others, query);
    return this.#calls.call('GET /v1/test-runs/history', { query, signal });
  }

  /** @param path one of the `reports` of the run, or that of an attachment */
  file(id: string, path: string, { signal, ...others }: CallOptions = {}): Promise<AsyncGenerator<Uint8Array, void>> {
    refuseUnknownOptions(others);
    return this.#calls.bytes('GET /v1/test-runs/:id/files/*', { params: { id, '*': path }, signal });
  }

  /** Cancels its workers too. ApiError `alreadyFinal` if it has ended in another way. */
  cancel(id: string, { signal, ...others }: CallOptions = {}): Promise<TestRunView> {
    refuseUnknownOptions(others);
    return this.#calls.call('POST /v1/test-runs/:id/cancel', { params: { id }, repeat: 'always', signal });
  }

  /** Returns the existing run if the project has one with this `key`. */
  create(body: TestRunRequest, { signal, ...others }: CallOptions = {}): Promise<TestRunView> {
    refuseUnknownOptions(others, body);
    return this.#calls.call('POST /v1/test-runs', { body, repeat: 'always', signal });
  }

  /** @param sequence higher than in the previous update */
  update(
    id: string,
    sequence: number,
    body: TestRunUpdate,
    { signal, ...others }: CallOptions = {},
  ): Promise<TestRunView> {
    refuseUnknownOptions(others);
    return this.#calls.call('PUT /v1/test-runs/:id/progress', { params: { id }, query: { sequence }, body, signal });
  }
}

/** Builds, as reported by the tools that run them. Their actions are the jobs with the label `invocation`. */
export class InvocationsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** One page, newest first. */
  list(
    query: QueryOf<'GET /v1/invocations'> = {},
    { signal, ...others }: CallOptions = {},
  ): Promise<Page<InvocationView>> {
    refuseUnknownOptions(others, query);
    return this.#calls.call('GET /v1/invocations', { query, signal });
  }

  get(id: string, { project, signal, ...others }: CallOptions & InProject = {}): Promise<InvocationView> {
    refuseUnknownOptions(others);
    return this.#calls.call('GET /v1/invocations/:id', { params: { id }, query: { project }, signal });
  }

  /** The events so far, in the format of Bazel's binary event file. UnreachableError when the connection breaks. */
  events(
    id: string,
    { project, signal, ...others }: CallOptions & InProject = {},
  ): Promise<AsyncGenerator<Uint8Array, void>> {
    refuseUnknownOptions(others);
    return this.#calls.bytes('GET /v1/invocations/:id/events', { params: { id }, query: { project }, signal });
  }
}
