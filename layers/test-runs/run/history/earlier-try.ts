// With `--reuse`, a CI job that is retried does not run the tests again that have passed in its earlier try.
import { hash } from 'node:crypto';
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { z } from 'zod';
import { LIMITS } from '../../../../src/base/limits.ts';
import { parseJsonOrNull } from '../../../../src/base/parse-json.ts';
import { formatDuration } from '../../../../src/base/units.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { isClientError } from '../../../../src/client/http/client-error.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import { CACHE_SPACE, type NameReference } from '../../../../src/content/content-name.ts';
import type { CaseReport, Report } from '../../../../src/testing/report.ts';
import type { CaseResult, Test, TestResult } from '../../../../src/testing/test.ts';
import { putBlob, readBlob } from '../../../../node/client/stored-content.ts';
import type { Framework } from '../frameworks/common/framework.ts';
import type { SiteRequest } from '../workers/site-request.ts';
import { cacheSuffix } from '../workers/tool-caches.ts';

/** The results that need no repetition, by the ids of their tests. */
export type PassedTests = ReadonlyMap<string, TestResult>;

/** Matches the variables of GitLab and its runners that can differ between the tries of a job. */
const OF_ONE_TRY = new RegExp(
  [
    '^CI_(?:JOB|BUILD)_(?:ID|URL|TOKEN|JWT(?:_V[12])?|STARTED_AT|STATUS|MANUAL|RETRY_COUNT)$',
    '^CI_RUNNER_(?:ID|DESCRIPTION|TAGS|SHORT_TOKEN|VERSION|REVISION)$',
    '^CI_(?:CONCURRENT(?:_PROJECT)?_ID|BUILDS_DIR|PROJECT_DIR|REPOSITORY_URL|(?:SHARED|DISPOSABLE)_ENVIRONMENT)$',
    '^CI_(?:REGISTRY(?:_IMAGE|_PASSWORD)?|DEPENDENCY_PROXY_PASSWORD|SERVER_TLS_(?:CA|CERT|KEY)_FILE)$',
    '^(?:GITLAB_(?:ENV|USER_(?:ID|EMAIL|LOGIN|NAME))|RUNNER_TEMP_PROJECT_DIR)$',
  ].join('|'),
);
const REUSED_UNIT = 'passed earlier';

const StoredCase = z.object({
  suite: z.string(),
  name: z.string(),
  status: z.enum(['passed', 'skipped']),
  ms: z.number(),
  file: z.string().exactOptional(),
  message: z.string().exactOptional(),
});
const StoredTry = z.object({
  id: z.string(),
  passed: z.array(z.tuple([z.string(), z.object({ ms: z.number(), cases: z.array(StoredCase) })])),
});

/** The tests that have passed in the latest try of a CI job. They are stored as a cache, and so have its protection. */
export class EarlierTry {
  readonly #client: QuorateClient;
  readonly #name: Omit<NameReference, 'project'> & Pick<SiteRequest, 'project'>;
  /** The id of the current try. */
  readonly #id: string;

  /** @param inputs what else decides the results of the run, such as its command and the digest of its files */
  constructor(client: QuorateClient, request: SiteRequest, inputs: unknown) {
    const { env, files, workers, suite, project } = request;
    const job = [env['CI_SERVER_URL'], env['CI_PIPELINE_ID'], env['CI_JOB_NAME']];
    const variables = files.unlisted.names.filter((name) => !OF_ONE_TRY.test(name)).map((name) => [name, env[name]]);
    // The exports have the folders of PATH that lie in the project.
    const surroundings = [files.cwd, files.env, files.exports, variables];
    const key = hash('sha256', JSON.stringify([suite, job, inputs, workers, surroundings]));
    this.#client = client;
    this.#name = { space: CACHE_SPACE, project, name: `test-passed-${key}${cacheSuffix(request)}` };
    this.#id = `${env['CI_JOB_ID']} ${env['QUORATE_ATTEMPT']}`;
  }

  /** Returns whether these are the variables of a job whose tries can be recognized. */
  static isInCiJob(env: NodeJS.ProcessEnv): boolean {
    return Boolean(env['CI_PIPELINE_ID'] && env['CI_JOB_NAME'] && env['CI_JOB_ID']);
  }

  /** Returns nothing that this very try has stored, because a job that runs its tests twice wants them to run twice. */
  async read(): Promise<PassedTests> {
    const stored = await this.#load();
    return new Map(stored === null || stored.id === this.#id ? [] : stored.passed);
  }

  /**
   * Replaces the record. If that fails, the next try only runs more tests. Two runs of one try may differ in something
   * that the key lacks, such as a secret, so a test must have passed in both.
   */
  async write(passed: PassedTests): Promise<void> {
    const stored = await this.#load();
    const passedBefore = stored?.id === this.#id ? new Map(stored.passed) : passed;
    const kept = [...passed].filter(([id]) => passedBefore.has(id));
    const bytes = Buffer.from(JSON.stringify({ id: this.#id, passed: kept }));
    if (bytes.length > LIMITS.testReusedBytes) return;
    try {
      const digest = await putBlob(this.#client, zstdCompressSync(bytes));
      const ttl = formatDuration(LIMITS.testRunTtlMs);
      await this.#client.names.set({ ...this.#name, digest, content: 'blob', ttl });
    } catch (error) {
      if (!isClientError(error)) throw error;
    }
  }

  async #load(): Promise<z.infer<typeof StoredTry> | null> {
    try {
      const { digest } = await this.#client.names.find(this.#name);
      const bytes = await readBlob(this.#client, parseName(digest));
      const text = zstdDecompressSync(bytes, { maxOutputLength: LIMITS.testReusedBytes }).toString();
      return StoredTry.parse(parseJsonOrNull(text));
    } catch {
      // The record is missing, forbidden or damaged, so all tests run.
      return null;
    }
  }
}

/**
 * Returns the tests that have passed at once, in a batch without any failure. The exit code of another batch could hide
 * an error of its passed tests. After an error outside of the tests, no test is known to be healthy.
 */
export function passedTestsOf({ cases, batches }: Report): PassedTests {
  if (cases.some(({ test }) => test === null)) return new Map();
  const resultOf = ({ suite, name, file, attempts: [attempt, second] }: CaseReport): CaseResult | null => {
    if (attempt === undefined || second !== undefined || attempt.status === 'failed') return null;
    const { status, ms, message } = attempt;
    const isClean = batches[attempt.batch]?.end === 'exited' && batches[attempt.batch]?.failed === 0;
    return isClean ? { suite, name, status, ms, ...(file && { file }), ...(message && { message }) } : null;
  };
  const passed = new Map<string, TestResult>();
  for (const [id, own] of Map.groupBy(cases, ({ test }) => test ?? '')) {
    const results = own.map(resultOf);
    if (results.every((one) => one !== null))
      passed.set(id, { ms: results.reduce((sum, { ms }) => sum + ms, 0), cases: results });
  }
  return passed;
}

/**
 * Wraps a framework, so that it answers with the earlier results for each unit whose tests have all passed.
 * @param onReused gets the number of these tests, if there are any
 */
export function reusing(framework: Framework, passed: PassedTests, onReused: (tests: number) => void): Framework {
  // A process can neither claim nor select units by their position if some of them never reach it.
  const { claimsUnits: _claims, select: _select, ...rest } = framework;
  const toRun = (tests: readonly Test[]): readonly Test[] => tests.filter(({ unit }) => unit !== REUSED_UNIT);
  return {
    ...rest,
    async readList(result) {
      const tests = await framework.readList(result);
      const open = new Set(tests.filter(({ id }) => !passed.has(id)).map(({ id, unit = id }) => unit));
      const marked = tests.map((test) => (open.has(test.unit ?? test.id) ? test : { ...test, unit: REUSED_UNIT }));
      if (toRun(marked).length < tests.length) onReused(tests.length - toRun(marked).length);
      return marked;
    },
    run: (tests) => (toRun(tests).length > 0 ? framework.run(toRun(tests)) : { script: ':' }),
    async readResults(tests, result) {
      const read = toRun(tests).length > 0 ? await framework.readResults(toRun(tests), result) : null;
      const reusedIds = new Set(tests.filter(({ unit }) => unit === REUSED_UNIT).map(({ id }) => id));
      const reused = passed.entries().filter(([id]) => reusedIds.has(id));
      return { ...read, results: new Map([...reused, ...(read?.results ?? [])]) };
    },
  };
}
