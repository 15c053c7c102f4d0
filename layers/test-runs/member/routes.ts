import { extname } from 'node:path';
import type { Identity } from '../../../src/access/auth.ts';
import { allowsIn, isVisibleTo, type Sees } from '../../../src/access/grants.ts';
import { firstPage } from '../../../src/api/endpoints/first-page.ts';
import {
  cancelTestRun,
  createTestRun,
  findTestRun,
  getTestHistory,
  listTestCases,
  listTestRuns,
  type ProgressBody,
  readTestRunFile,
  testRunListing,
  updateTestRun,
} from '../api/endpoints.ts';
import type { Consistency } from '../../../src/api/fields/fields.ts';
import { type PastTestCaseView, type TestHistoryPage, toTestRunView } from '../api/test-run-view.ts';
import type { JobView } from '../../../src/api/views/views.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { GroupId, JobId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type TestRunProgressUpdate, testRunWithKey } from '../state/commands.ts';
import type { Command } from '../../../src/state/index.ts';
import { inertMediaType, RESULTS_TREE } from '../rules/results-tree.ts';
import type { StoredResults, TestRunOrigin, TestRunRecord } from '../rules/test-run.ts';
import { newId } from '../../../node/platform/new-id.ts';
import {
  type CoreServices,
  expectContent,
  findRecords,
  handle,
  type Headers,
  json,
  type HttpRoute,
  serveBlob,
  type ServedBlobs,
} from '../../../node/server/index.ts';
import { StoredCases } from './stored-cases.ts';

/**
 * The content security policy of HTML files. Without `allow-same-origin`, a page has an origin of its own: its scripts
 * can use neither the cookies nor the storage of the API's origin. They cannot send requests or forms either.
 */
const PAGE_POLICY = [
  'sandbox allow-scripts allow-downloads',
  "default-src 'none'",
  "script-src 'unsafe-inline'",
  "style-src 'unsafe-inline'",
  "img-src 'self' data:",
  "media-src 'self'",
  "frame-ancestors 'self'",
].join('; ');

export function testRunRoutes(core: CoreServices, blobs: ServedBlobs): readonly HttpRoute[] {
  const stored = new StoredCases(blobs);
  return [...readRoutes(core, stored), ...writeRoutes(core, blobs, stored)];
}

/** Returns the routes that list test runs and read their cases, files and history. */
function readRoutes({ state }: Pick<CoreServices, 'state'>, stored: StoredCases): readonly HttpRoute[] {
  const findResults = (identity: Identity, id: string, consistency: Consistency): Promise<string | undefined> =>
    state.read(consistency, (now) => findTestRun(now, id, readableBy(identity)).results?.digest);
  return [
    handle(listTestRuns, async (request) => {
      const runs = await findRecords(state, request, testRunListing);
      return json(firstPage(runs.values(), request.query.limit, toTestRunView, ({ id }) => id));
    }),
    handle(listTestCases, async ({ params, query, identity }) => {
      const root = await findResults(identity, params.id, query.consistency);
      return json(root === undefined ? { items: [], nextCursor: null } : await stored.page(root, query));
    }),
    handle(readTestRunFile, async ({ params: { id, '*': path }, query, identity, ...request }) => {
      const root = await findResults(identity, id, query.consistency);
      const names = path.split('/');
      const folder = root === undefined ? null : await stored.folder(root, [RESULTS_TREE.files, ...names.slice(0, -1)]);
      const file = folder?.files.find(({ name }) => name === names.at(-1));
      if (file === undefined) throw new Rejection('notFound', `the test run has no file ${path}`);
      const answer = await serveBlob(stored, file.digest, request);
      return { ...answer, headers: { ...answer.headers, ...headersFor(path) } };
    }),
    handle(getTestHistory, async (request) => {
      const runs = await findRecords(state, request, testRunListing);
      return json(await readHistory(stored, runs, request.query));
    }),
  ];
}

/**
 * Returns one page of the results that a case had in earlier runs.
 * @param runs the runs of the page, followed by the next run if there is one
 */
async function readHistory(
  stored: StoredCases,
  runs: readonly TestRunRecord[],
  query: { readonly case: string; readonly limit: number },
): Promise<TestHistoryPage> {
  const items: PastTestCaseView[] = [];
  const missingRuns: string[] = [];
  let characters = 0;
  let nextCursor: string | null = null;
  for (const [at, { id: run, branch, createdAt, results }] of runs.entries()) {
    const cases = results === null ? [] : await stored.named(results.digest, query.case).catch(nullIfGone);
    if (cases === null) missingRuns.push(run);
    for (const one of cases ?? []) {
      items.push({ run, branch, startedAt: new Date(createdAt).toISOString(), case: one });
      characters += JSON.stringify(one).length;
    }
    const isFull = at + 1 === query.limit || characters >= LIMITS.listCharacters;
    if (isFull && at + 1 < runs.length) {
      nextCursor = run;
      break;
    }
  }
  return { items, nextCursor, ...(missingRuns.length > 0 && { missingRuns }) };
}

/**
 * Returns null if the error says that the results are gone, and throws it otherwise. The results of old runs give way
 * when space runs out, which must not hide those of newer ones. Each member evicts its own copy, so results that are
 * gone here may still be on a member that is unreachable.
 */
function nullIfGone(error: unknown): null {
  if (error instanceof Rejection && error.code === 'gone') return null;
  throw error;
}

function readableBy(identity: Identity): Sees {
  return (project) => allowsIn(identity, 'jobs:read', project);
}

/** Returns the headers that let a browser show a page, picture, video or text. Other files stay downloads. */
function headersFor(path: string): Headers {
  const shown = { 'content-disposition': 'inline' };
  if (extname(path) === '.html') {
    return { ...shown, 'content-type': 'text/html; charset=utf-8', 'content-security-policy': PAGE_POLICY };
  }
  const type = inertMediaType({ path });
  return type === null ? {} : { ...shown, 'content-type': type === 'text/plain' ? `${type}; charset=utf-8` : type };
}

/** Returns the routes that record and cancel test runs. */
function writeRoutes(core: CoreServices, blobs: ServedBlobs, stored: StoredCases): readonly HttpRoute[] {
  async function checkResults(digest: string): Promise<StoredResults> {
    const { bytes } = await expectContent(blobs, { digest, content: 'tree', parts: [] });
    const { files } = await stored.folder(digest, [RESULTS_TREE.files]);
    return { digest, bytes, reports: files.slice(0, LIMITS.testRunReports).map(({ name }) => name) };
  }
  async function toProgress(identity: Identity, project: string, body: ProgressBody): Promise<TestRunProgressUpdate> {
    const { result = null, group = null, counts, openTests = null, results, problem = null } = body;
    if (results !== undefined) expectScope(identity, 'blobs:write', project);
    const kept = results === undefined ? null : await checkResults(results);
    return { result, group, counts, openTests, results: kept, problem };
  }
  async function writableProject(identity: Identity, id: string): Promise<string> {
    const sees = (project: string): boolean => isVisibleTo(identity, project);
    const { project } = await core.state.read('linearizable', (state) => findTestRun(state, id, sees));
    expectScope(identity, 'jobs:write', project);
    return project;
  }
  const change = (identity: Identity, command: Command & { readonly id: string }) =>
    core.state.propose(identity, command, (state, { sees }) =>
      json(toTestRunView(findTestRun(state, command.id, sees))),
    );
  return [
    handle(createTestRun, async ({ body, identity }) => {
      const { project, key, suite, branch = null, command = null, framework = null, durationMs } = body;
      expectScope(identity, 'jobs:write', project);
      const links = await findJobAndPipeline(core, identity, body);
      const origin = {
        project,
        key,
        suite,
        branch,
        command,
        framework,
        ...links,
        ...(durationMs !== undefined && { durationMs }),
      };
      const progress = body.progress === undefined ? null : await toProgress(identity, project, body.progress);
      const proposal = { kind: 'createTestRun', id: newId(), origin, progress } as const;
      return await core.state.propose(identity, proposal, (state, { result, sees }) => {
        const run = toTestRunView(findTestRun(state, testRunWithKey(state, origin)?.id ?? proposal.id, sees));
        const headers = { location: `/v1/test-runs/${run.id}` };
        return { kind: 'json', status: result.existed === true ? 200 : 201, body: run, headers };
      });
    }),
    handle(updateTestRun, async ({ params: { id }, query: { sequence }, body, identity }) => {
      const progress = await toProgress(identity, await writableProject(identity, id), body);
      return await change(identity, { kind: 'updateTestRun', id, sequence, progress });
    }),
    handle(cancelTestRun, async ({ params: { id }, identity }) => {
      await writableProject(identity, id);
      return await change(identity, { kind: 'cancelTestRun', id });
    }),
  ];
}

/**
 * Returns the attempt and the pipeline that a new run belongs to. The job defaults to the calling one.
 * @throws Rejection `notFound` unless the job is in the project of the run and had this attempt
 */
async function findJobAndPipeline(
  core: CoreServices,
  { principal }: Identity,
  given: { readonly project: string; readonly job?: string | undefined; readonly attempt?: number | undefined },
): Promise<Pick<TestRunOrigin, 'job' | 'pipeline'>> {
  const id = (given.job as JobId | undefined) ?? principal.job?.id;
  if (id === undefined) {
    if (given.attempt === undefined) return { job: null, pipeline: null };
    throw new Rejection('invalidRequest', 'attempt: needs the field job', { field: 'attempt' });
  }
  const job = await findJob(core, id);
  if (job?.project !== given.project) {
    throw new Rejection('notFound', `the project ${given.project} has no job with the id ${id}`, { field: 'job' });
  }
  const calling = principal.job?.id === id ? principal.job.attempt : undefined;
  const { attempt = calling ?? job.attempts.at(-1)?.attempt ?? 1 } = given;
  if (attempt !== calling && !job.attempts.some((one) => one.attempt === attempt)) {
    throw new Rejection('notFound', `the job had no attempt ${attempt}`, { field: 'attempt' });
  }
  return { job: { id, attempt }, pipeline: await findPipeline(core, job) };
}

/** Returns the pipeline of the job, or of the nearest job above it in the same project, or null if there is none. */
async function findPipeline(core: CoreServices, first: JobView): Promise<GroupId | null> {
  let job: JobView | null = first;
  for (let depth = 0; job?.project === first.project && depth <= LIMITS.childDepth; depth += 1) {
    const group = job.group as GroupId | null;
    if (group !== null && (await core.state.read('stale', ({ groups }) => groups.get(group)?.pipeline === true)))
      return group;
    const above: string | undefined = job.parent ?? job.awaitedBy;
    job = above === undefined ? null : await findJob(core, above as JobId);
  }
  return null;
}

function findJob(core: CoreServices, id: JobId): Promise<JobView | null> {
  return core.jobs.get(id, 'linearizable').catch((error: unknown) => {
    if (error instanceof Rejection && error.code === 'notFound') return null;
    throw error;
  });
}

function expectScope(identity: Identity, scope: 'jobs:write' | 'blobs:write', project: string): void {
  if (allowsIn(identity, scope, project)) return;
  throw new Rejection('forbidden', `this needs the scope ${scope} in the project ${project}`);
}
