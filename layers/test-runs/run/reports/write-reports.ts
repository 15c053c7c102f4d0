import { access, constants, lstat, mkdir, open, rm, stat, truncate } from 'node:fs/promises';
import { dirname, join, relative, resolve } from 'node:path';
import { countVerdicts, type Verdict } from '../../../../src/testing/report.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import { type MarkedCase, withRepeatsMarked } from '../results/describe-case.ts';
import { REPORT_FILES, writePieces } from '../results/report-files.ts';
import type { RunReport } from '../results/run-report.ts';
import { junitXml } from './junit-xml.ts';
import { reportPage } from './page/report-page.ts';
import { writeAllure } from './write-allure.ts';

/** The root element of a JUnit file is expected within this many bytes. */
const PROLOG_BYTES = 4096;

/** Where the reports of a run are written. */
export interface ReportTargets {
  readonly folder: string;
  /** Where a copy of the JUnit file is written. */
  readonly junit: string | null;
  readonly allure: boolean;
  /**
   * The folder relative to which the JUnit file names attachments, as GitLab requires. If it is absent, the paths are
   * absolute.
   */
  readonly checkout?: string | undefined;
}

/** The content of the JSON report, which docs/reference/test-runs.md describes. */
export interface JsonReport extends Omit<RunReport, 'tests'> {
  readonly cases: readonly MarkedCase[];
  readonly counts: Readonly<Record<Verdict | 'total', number>>;
}

/**
 * Removes the reports of an earlier run, so that none is mistaken for the result of a run that ends without reports.
 * @throws UsageError if the JUnit file cannot be written, or would replace a file of another kind
 */
export async function clearReports({ folder, junit }: ReportTargets): Promise<void> {
  for (const name of Object.values(REPORT_FILES)) await rm(join(folder, name), { recursive: true, force: true });
  if (junit === null) return;
  await clearJunit(junit).catch((error: Error) => {
    throw new UsageError(`--junit ${junit} cannot be written: ${error.message}`, 'specify another file');
  });
}

async function clearJunit(path: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  // If the file cannot be found, only its folder has to be writable.
  const found = await stat(path).catch(() => null);
  if (found === null) return access(dirname(path), constants.W_OK);
  if (found.isDirectory()) throw new Error('it is a folder');
  if (!found.isFile()) return access(path, constants.W_OK);
  if (found.size > 0 && !(await isJunit(path))) throw new Error('it exists and is not a JUnit report');
  await ((await lstat(path)).isSymbolicLink() ? truncate(path) : rm(path));
}

async function isJunit(path: string): Promise<boolean> {
  await using file = await open(path);
  const { buffer } = await file.read(Buffer.alloc(PROLOG_BYTES));
  return /^\s*(?:<[?!][^>]*>\s*)*<testsuite/.test(buffer.toString());
}

/**
 * Writes all reports of a run. `clearReports` must have been called before.
 * @returns the path of the page
 */
export async function writeReports(report: RunReport, targets: ReportTargets): Promise<string> {
  const { folder, junit, allure, checkout } = targets;
  const inJunit = checkout ? relative(checkout, folder) : resolve(folder);
  const page = join(folder, REPORT_FILES.page);
  await write(join(folder, REPORT_FILES.junit), junitXml(report, inJunit));
  await write(join(folder, REPORT_FILES.json), jsonPieces(jsonOf(report)));
  await write(page, reportPage(report));
  if (junit !== null) await write(junit, junitXml(report, inJunit));
  if (allure) await writeAllure(report, folder);
  return page;
}

/** Writes a file, and first creates its folder, which the run may have removed, as `mvn clean` does. */
async function write(path: string, pieces: Iterable<string>): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writePieces(path, pieces);
}

export function jsonOf({ tests: _tests, cases, batches, ...run }: RunReport): JsonReport {
  return {
    ...run,
    counts: { total: cases.length, ...countVerdicts(cases) },
    cases: cases.map(withRepeatsMarked),
    batches,
  };
}

/** Yields the JSON of a report, in which each case and batch has a line of its own. */
function* jsonPieces({ cases, batches, ...summary }: JsonReport): Generator<string, void> {
  yield JSON.stringify(summary).slice(0, -1);
  for (const [name, items] of Object.entries({ cases, batches })) {
    yield `,\n"${name}":[`;
    for (const [at, item] of items.entries()) yield `${at === 0 ? '' : ','}\n${JSON.stringify(item)}`;
    yield ']';
  }
  yield '}\n';
}
