import type {
  InvocationView,
  PastTestCaseView,
  TestCaseView,
  TestRunView,
} from '../../api/views/generated-layer-types.ts';
import type { Page } from '../../api/views/views.ts';
import type { BodyOf, CallOptions, Calls, ProjectOption, QueryOf, ReadOptions } from '../http/calls.ts';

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

/**
 * Reads and writes the records of test runs, with their cases and reports. The cluster must be at level 3 or higher.
 */
export class TestRunsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Returns one page of test runs, newest first. */
  list(query: TestRunQuery = {}, { signal, ...others }: CallOptions = {}): Promise<Page<TestRunView>> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/test-runs', { query, signal });
  }

  get(id: string, { consistency, signal, ...others }: ReadOptions = {}): Promise<TestRunView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('GET /v1/test-runs/:id', { params: { id }, query: { consistency }, signal });
  }

  /** Returns one page of the cases of a run, failed ones first. More may follow unless `nextCursor` is null. */
  cases(id: string, query: TestCaseQuery = {}, { signal, ...others }: CallOptions = {}): Promise<Page<TestCaseView>> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/test-runs/:id/cases', { params: { id }, query, signal });
  }

  /** Returns one page of the results of a case in the runs of a suite, newest first. */
  history(query: TestHistoryQuery, { signal, ...others }: CallOptions = {}): Promise<TestHistoryPage> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/test-runs/history', { query, signal });
  }

  /**
   * Downloads a file of a test run.
   * @param path one of the `reports` of the run, or the path of an attachment
   */
  file(id: string, path: string, { signal, ...others }: CallOptions = {}): Promise<AsyncGenerator<Uint8Array, void>> {
    this.#calls.ignoreOptions(others);
    return this.#calls.bytes('GET /v1/test-runs/:id/files/*', { params: { id, '*': path }, signal });
  }

  /**
   * Cancels a test run and its workers.
   * @throws ApiError `alreadyFinal` if the run has ended in another way
   */
  cancel(id: string, { signal, ...others }: CallOptions = {}): Promise<TestRunView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/test-runs/:id/cancel', { params: { id }, repeat: 'always', signal });
  }

  /** Creates the record of a test run, or returns the existing one if the project has a run with this `key`. */
  create(body: TestRunRequest, { signal, ...others }: CallOptions = {}): Promise<TestRunView> {
    this.#calls.ignoreOptions(others, body);
    return this.#calls.call('POST /v1/test-runs', { body, repeat: 'always', signal });
  }

  /**
   * Records the progress of a test run.
   * @param sequence a number that is higher than in the previous update
   */
  update(
    id: string,
    sequence: number,
    body: TestRunUpdate,
    { signal, ...others }: CallOptions = {},
  ): Promise<TestRunView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('PUT /v1/test-runs/:id/progress', { params: { id }, query: { sequence }, body, signal });
  }
}

/** Reads builds, as reported by the tools that run them. Their actions are the jobs with the label `invocation`. */
export class InvocationsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Returns one page of builds, newest first. */
  list(
    query: QueryOf<'GET /v1/invocations'> = {},
    { signal, ...others }: CallOptions = {},
  ): Promise<Page<InvocationView>> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/invocations', { query, signal });
  }

  get(id: string, { project, signal, ...others }: CallOptions & ProjectOption = {}): Promise<InvocationView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('GET /v1/invocations/:id', { params: { id }, query: { project }, signal });
  }

  /**
   * Downloads the events of a build so far, in the format of Bazel's binary event file.
   * @throws UnreachableError if the connection breaks
   */
  events(
    id: string,
    { project, signal, ...others }: CallOptions & ProjectOption = {},
  ): Promise<AsyncGenerator<Uint8Array, void>> {
    this.#calls.ignoreOptions(others);
    return this.#calls.bytes('GET /v1/invocations/:id/events', { params: { id }, query: { project }, signal });
  }
}
