import { createHash } from 'node:crypto';
import type { TestCaseView, TestRunView } from '../../../src/api/views/test-run-view.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { shorten } from '../../../src/base/shorten.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { CallOptions } from '../../../src/client/http/calls.ts';
import { isClientError } from '../../../src/client/http/client-error.ts';
import type { TestRunResult } from '../../../src/test-runs/test-run.ts';
import { countVerdicts } from '../../../src/testing/report.ts';
import { numberRepeated } from '../../../src/testing/verdicts.ts';
import { type JunitCase, readJunit } from '../results/read-junit.ts';
import { REPORT_FILES } from '../results/report-files.ts';
import { asNote, fileEntry, ResultsBuilder } from './results-builder.ts';

export interface JUnitReports {
  readonly project: string;
  /** The id of the job. */
  readonly job: string;
  /** Default: its last one. */
  readonly attempt?: number | undefined;
  /** That of the suite, such as the name of the job. */
  readonly name: string;
  readonly branch?: string | undefined;
  /** Blobs of the cluster, as the list of the job's outputs has them. Their paths are unique. */
  readonly files: readonly { readonly path: string; readonly hash: string; readonly size: number }[];
  readonly signal?: AbortSignal | undefined;
}

const FRAMEWORK = 'junit';

/**
 * Records the JUnit reports of an attempt as one test run, once however often it is called. A damaged file makes the run
 * `incomplete`. It parses the files in the calling thread.
 * @returns null if there are no files, or if the job has recorded these cases itself with `quorate test`
 * @throws the errors of the client
 */
export async function recordJUnit(client: QuorateClient, reports: JUnitReports): Promise<TestRunView | null> {
  const { project, job, name, branch, signal } = reports;
  const call = signal === undefined ? {} : { signal };
  if (reports.files.length === 0) return null;
  const attempt = reports.attempt ?? (await client.jobs.get(job, call)).attempts.at(-1)?.attempt ?? 1;
  const { items } = await client.testRuns.list({ project, job, limit: LIMITS.listMax }, call);
  const others = items.filter((run) => run.attempt === attempt);
  const known = others.find(({ framework, command }) => framework === FRAMEWORK && command === null);
  if (known !== undefined) return known;
  const recorded = await recordedReports(client, others, call);
  const files = reports.files.filter(({ hash }) => !recorded.includes(hash));
  if (files.length === 0) return null;
  const { cases, problems } = await readAll(client, { ...reports, files });
  const builder = new ResultsBuilder();
  builder.replace(
    [...cases.entries()],
    ([at]) => String(at),
    ([, one]) => one,
  );
  const entries = files.map(({ path, hash, size }) => fileEntry(flatName(path), { function: 'sha256', hash, size }));
  const unique = [...new Map(entries.map((entry) => [entry.path, entry])).values()];
  const counts = countVerdicts(cases);
  if (cases.length === 0 && problems.length === 0) problems.push('the reports contain no test cases');
  const result: TestRunResult = counts.failed > 0 ? 'failed' : problems.length > 0 ? 'incomplete' : 'passed';
  const progress = {
    result,
    counts,
    openTests: 0,
    results: await builder.upload(client, { entries: unique, files: new Map() }, call),
    ...(problems.length > 0 && { problem: asNote(problems.join('; ')) }),
  };
  const names = { suite: shorten(name), branch: branch && shorten(branch), framework: FRAMEWORK };
  return await client.testRuns.create(
    { project, key: `junit ${job} ${attempt}`, ...names, job, attempt, progress },
    call,
  );
}

async function readAll({ blobs }: QuorateClient, { files, signal }: JUnitReports) {
  let all: readonly JunitCase[] = [];
  const problems: string[] = [];
  let bytes = 0;
  for (const { path, hash, size } of files) {
    if ((bytes += size) > LIMITS.testJunitBytes) {
      problems.push(`${path} was not read: the reports have more than ${LIMITS.testJunitBytes} bytes (testJunitBytes)`);
      continue;
    }
    let failure: unknown = null;
    async function* content(): AsyncGenerator<Uint8Array, void> {
      try {
        if (size > 0) yield* await blobs.get(hash, signal === undefined ? {} : { signal });
      } catch (error) {
        throw (failure = error);
      }
    }
    const { cases, problem } = await readJunit(path, content());
    // A failed download says nothing about the file, and the caller can try again.
    if (isClientError(failure)) throw failure;
    signal?.throwIfAborted();
    if (problem !== null) problems.push(problem);
    all = all.concat(cases);
  }
  return { cases: numberRepeated(all).map(viewOf), problems };
}

/** The hashes of the JUnit reports that `quorate test` has recorded with these runs. */
async function recordedReports(
  client: QuorateClient,
  runs: readonly TestRunView[],
  call: CallOptions,
): Promise<readonly string[]> {
  const withReport = runs.filter(({ reports }) => reports.includes(REPORT_FILES.junit));
  return await Array.fromAsync(withReport, async ({ id }) => {
    const hasher = createHash('sha256');
    for await (const piece of await client.testRuns.file(id, REPORT_FILES.junit, call)) hasher.update(piece);
    return hasher.digest('hex');
  });
}

function viewOf({ earlier = [], ...last }: JunitCase): TestCaseView {
  const { suite, name, file } = last;
  const verdict = last.status === 'passed' && earlier.length > 0 ? 'flaky' : last.status;
  const attempts = [...earlier, last].map(({ status, ms, message, output }) => ({ status, ms, message, output }));
  return { suite, name, pool: '', file, verdict, attempts };
}

/** Reports are at the top of the files of a run. */
function flatName(path: string): string {
  return path
    .replaceAll('/', '_')
    .slice(-LIMITS.nameLength / 4)
    .toWellFormed();
}
