import { createHash } from 'node:crypto';
import { basename } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import type { TestCaseView, TestRunView } from '../../api/test-run-view.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { shorten } from '../../../../src/base/text.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import type { CallOptions } from '../../../../src/client/http/calls.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import type { TestRunRequest } from '../../../../src/client/resources/result-clients.ts';
import type { TreeEntry } from '../../../../src/content/cas/tree.ts';
import { NO_PROGRESS, type TestRunResult } from '../../rules/test-run.ts';
import { numberRepeated } from '../../../../src/testing/verdicts.ts';
import { putBlob } from '../../../../node/client/stored-content.ts';
import { IDENTITY_TOKEN_START, MaskedTexts } from '../../../../node/platform/secret-mask.ts';
import { type JunitCase, type JunitRoom, readJunit } from '../results/read-junit.ts';
import { REPORT_FILES } from '../results/report-files.ts';
import { maskXml } from './mask-results.ts';
import { asNote, digestOf, fileEntry, ResultsBuilder } from './results-builder.ts';

/** The JUnit reports of one attempt of a job, and how to record them. */
export interface JUnitRecordRequest {
  readonly project: string;
  /** The id of the job. */
  readonly job: string;
  /** The attempt that wrote the reports. The default is the job's last one. */
  readonly attempt?: number | undefined;
  /** The name of the suite, such as the name of the job. */
  readonly name: string;
  readonly branch?: string | undefined;
  /** Blobs of the cluster, as the list of the job's outputs has them. Their paths are unique. */
  readonly files: readonly { readonly path: string; readonly hash: string; readonly size: number }[];
  /**
   * The values to mask, besides identity tokens. If they are `unknown`, only counts are recorded. Absent if the job has
   * neither secrets nor identity tokens.
   */
  readonly secrets?: readonly string[] | 'unknown' | undefined;
  /** Why files may be missing. */
  readonly problem?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

const FRAMEWORK = 'junit';
const NOT_MASKABLE = 'the cases are not recorded: a secret of the job was changed or removed, so it cannot be masked';
/** The number of cases that are handled before other work has its turn, as the thread serves other pipelines too. */
const CASES_PER_TURN = 1000;
const BYTES_PER_TURN = 64 * 1024;

/**
 * Records the JUnit reports of an attempt as one test run. This is idempotent. A damaged or lost file makes the run
 * `incomplete`, unless a case has failed. The files are parsed in the calling thread.
 * @returns null if there are no files, or if the job has recorded these cases itself with `quorate test`
 * @throws the errors of the client
 */
export async function recordJUnit(
  client: QuorateClient,
  reports: JUnitRecordRequest,
  room: JunitRoom = { cases: LIMITS.testJunitCases, suiteOutput: LIMITS.testJunitBytes / 4 },
): Promise<TestRunView | null> {
  const { project, job, name, branch, problem, signal } = reports;
  const call = signal === undefined ? {} : { signal };
  if (reports.files.length === 0 && problem === undefined) return null;
  const attempt = reports.attempt ?? (await client.jobs.get(job, call)).attempts.at(-1)?.attempt ?? 1;
  const { items } = await client.testRuns.list({ project, job, limit: LIMITS.listMax }, call);
  const others = items.filter((run) => run.attempt === attempt);
  const known = others.find(({ framework, command }) => framework === FRAMEWORK && command === null);
  if (known !== undefined) return known;
  const recorded = await recordedReports(client, others, call);
  const files = reports.files.filter(({ hash }) => !recorded.includes(hash));
  if (files.length === 0 && problem === undefined) return null;
  const names = { suite: shorten(name), branch: branch && shorten(branch), framework: FRAMEWORK };
  const origin = { project, key: `junit ${job} ${attempt}`, ...names, job, attempt };
  const read = await readAll(client, { ...reports, files }, room);
  return await createRun(client, { ...origin, durationMs: durationOf(read.cases) }, read, call);
}

/**
 * Returns whether the request was refused for good. An expired token does not count, because resuming the pipeline
 * replaces it.
 */
export function isRejectedRequest(error: unknown): error is Rejection | ApiError {
  return error instanceof Rejection || (error instanceof ApiError && error.status !== 401 && !error.retryable);
}

interface ReadReports {
  readonly cases: readonly JunitCase[];
  /** The files that the cluster has. */
  readonly entries: readonly TreeEntry[];
  /** The contents of the files that were changed by masking, and are not uploaded yet. */
  readonly masked: readonly Buffer<ArrayBuffer>[];
  /** Whether the cases and files may be recorded. False if they may contain secrets that could not be masked. */
  readonly mayShow: boolean;
  readonly problems: readonly string[];
}

/** Creates the run. If the cluster refuses the files, it stores only the cases, and failing that only the counts. */
async function createRun(
  client: QuorateClient,
  origin: TestRunRequest,
  { cases, entries, masked, mayShow, problems }: ReadReports,
  call: CallOptions,
): Promise<TestRunView> {
  const builder = new ResultsBuilder();
  const counts = { ...NO_PROGRESS.counts };
  for (const [at, one] of cases.entries()) {
    if (at % CASES_PER_TURN === 0) await setImmediate(undefined, call);
    const view = toCaseView(one);
    builder.add(view);
    counts[view.verdict] += 1;
  }
  let result: TestRunResult = 'passed';
  if (counts.failed > 0) result = 'failed';
  else if (problems.length > 0) result = 'incomplete';
  const create = (results: string | undefined, omitted: readonly string[]): Promise<TestRunView> => {
    const problem = asNote([...problems, ...omitted].join('; ')) || undefined;
    return client.testRuns.create({ ...origin, progress: { result, counts, openTests: 0, results, problem } }, call);
  };
  if (!mayShow) return await create(undefined, [NOT_MASKABLE]);
  let omitted: readonly string[] = [];
  for (const [what, kept] of [
    ['reports', entries],
    ['cases', []],
  ] as const) {
    try {
      if (what === 'reports') for (const bytes of masked) await putBlob(client, bytes);
      return await create(await builder.upload(client, { entries: kept, files: new Map() }, call), omitted);
    } catch (error) {
      if (!isRejectedRequest(error)) throw error;
      omitted = [`the ${what} are not recorded: ${error.message}`];
    }
  }
  return await create(undefined, omitted);
}

async function readAll({ blobs }: QuorateClient, reports: JUnitRecordRequest, room: JunitRoom): Promise<ReadReports> {
  const { files, secrets, signal } = reports;
  const texts =
    secrets === undefined || secrets === 'unknown' ? null : new MaskedTexts(secrets, [IDENTITY_TOKEN_START]);
  const masked: Buffer<ArrayBuffer>[] = [];
  const read: (readonly JunitCase[])[] = [];
  const entries = new Map<string, TreeEntry>();
  const problems = reports.problem === undefined ? [] : [reports.problem];
  let bytes = 0;
  for (const { path, hash, size } of files) {
    const entry = fileEntry(flatName(path), { function: 'sha256', hash, size });
    entries.set(entry.path, entry);
    if ((bytes += size) > LIMITS.testJunitBytes) {
      problems.push(`${path} was not read: the reports have more than ${LIMITS.testJunitBytes} bytes (testJunitBytes)`);
      if (texts !== null) entries.delete(entry.path);
      continue;
    }
    let failure: Error | undefined;
    async function* content(): AsyncGenerator<Uint8Array, void> {
      try {
        if (size > 0) yield* await blobs.get(hash, signal === undefined ? {} : { signal });
      } catch (error) {
        throw (failure = error as Error);
      }
    }
    // Masking comes first, because reading shortens texts and could leave a part of a secret.
    const { bytes: changed = null, damage = null } = texts === null ? {} : await maskXml(content(), texts);
    const { cases, problem } = await readJunit(path, changed === null ? content() : piecesOf(changed), room);
    if (changed !== null) {
      masked.push(changed);
      entries.set(entry.path, fileEntry(entry.path, digestOf(changed)));
    }
    signal?.throwIfAborted();
    if (isRejectedRequest(failure)) entries.delete(entry.path);
    // A failed download says nothing about the file, and the caller can try again.
    else if (failure !== undefined) throw failure;
    if (damage !== null) problems.push(`${basename(path)} cannot be read: ${damage}`);
    else if (problem !== null) problems.push(problem);
    read.push(cases);
  }
  const cases = numberRepeated(read.flat());
  if (cases.length === 0 && problems.length === 0) problems.push('the reports contain no test cases');
  return { cases, entries: [...entries.values()], masked, mayShow: secrets !== 'unknown', problems };
}

async function* piecesOf(bytes: Uint8Array): AsyncGenerator<Uint8Array, void> {
  for (let at = 0; at < bytes.length; at += BYTES_PER_TURN)
    yield await setImmediate(bytes.subarray(at, at + BYTES_PER_TURN));
}

function durationOf(cases: readonly JunitCase[]): number {
  const total = cases.flatMap((one) => [one, ...(one.earlier ?? [])]).reduce((sum, { ms }) => sum + ms, 0);
  return Math.min(total, Number.MAX_SAFE_INTEGER);
}

/** Returns the hashes of the JUnit reports that `quorate test` has recorded with these runs. */
async function recordedReports(
  client: QuorateClient,
  runs: readonly TestRunView[],
  call: CallOptions,
): Promise<readonly string[]> {
  const withReport = runs.filter(({ reports }) => reports.includes(REPORT_FILES.junit));
  return await Array.fromAsync(withReport, async ({ id }) => {
    const hasher = createHash('sha256');
    try {
      for await (const piece of await client.testRuns.file(id, REPORT_FILES.junit, call)) hasher.update(piece);
    } catch (error) {
      if (!isRejectedRequest(error)) throw error;
    }
    return hasher.digest('hex');
  });
}

function toCaseView({ earlier = [], ...last }: JunitCase): TestCaseView {
  const { suite, name, file } = last;
  const verdict = last.status === 'passed' && earlier.length > 0 ? 'flaky' : last.status;
  const attempts = [...earlier, last].map(({ status, ms, message, output }) => ({ status, ms, message, output }));
  return { suite, name, pool: '', file, verdict, attempts };
}

/** Returns a name without folders for a report, because reports are at the top of the files of a run. */
function flatName(path: string): string {
  return path
    .replaceAll('/', '_')
    .slice(-LIMITS.nameLength / 4)
    .toWellFormed();
}
