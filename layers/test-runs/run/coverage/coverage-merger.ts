import { open, readdir } from 'node:fs/promises';
import { isAbsolute, join, normalize } from 'node:path';
import { errorCode, errorMessage } from '../../../../src/base/errors.ts';
import type { TestStepResult } from '../frameworks/common/framework.ts';
import { nameSome } from '../results/describe-case.ts';
import { REPORT_FILES, writePieces } from '../results/report-files.ts';
import type { CoverageEvent, TestRunEvent } from '../results/run-report.ts';
import { GoProfile } from './go-profile.ts';
import { lcovText, readLcov } from './lcov.ts';
import { fileIn, type LineCoverage, sortedByKey, type Tally, tally } from './line-coverage.ts';
import { coberturaXml, readXmlCoverage } from './xml-coverage.ts';

/** The format of a file is detected from this many bytes. */
const BEGINNING_BYTES = 1024;

type Notice = Extract<TestRunEvent, { kind: 'notice' }>;

/** Adds up the coverage of all batches. It never throws, because coverage does not decide the result of a run. */
export class CoverageMerger {
  readonly #lines: LineCoverage = new Map();
  readonly #go = new GoProfile();
  readonly #problems: string[] = [];

  /**
   * Adds the coverage files of a step. Calls may overlap: each file is read to its end first, and then merged at once.
   * @param subfolder where the step has run, relative to the folder of the user's command
   */
  async add({ folder, root }: TestStepResult, subfolder = '.'): Promise<void> {
    const entries = await readdir(folder, { withFileTypes: true }).catch((error: unknown) => {
      if (errorCode(error) !== 'ENOENT') this.#problems.push(errorMessage(error));
      return [];
    });
    for (const entry of entries) {
      if (!entry.isFile() || !entry.name.startsWith('coverage')) continue;
      await this.#addFile(join(folder, entry.name), root, subfolder).catch(({ message }: Error) => {
        this.#problems.push(`${entry.name}: ${message}`);
      });
    }
  }

  /** Replaces the sums with the coverage that a tool has merged itself, for the source files that the tool names. */
  async replace(merged: TestStepResult, subfolder = '.'): Promise<void> {
    const own = new CoverageMerger();
    await own.add(merged, subfolder);
    for (const [path, file] of own.#lines) {
      // Branch counts that were inexact across batches stay inexact in the report that c8 has merged.
      file.hasExactBranches &&= this.#lines.get(path)?.hasExactBranches ?? true;
      this.#lines.set(path, file);
    }
    this.#problems.push(...own.#problems);
  }

  /** Writes the merged reports, and returns the events that describe them. There are none if no batch had coverage. */
  async write(folder: string): Promise<readonly (CoverageEvent | Notice)[]> {
    const lines = tally(Array.from(this.#lines.values(), (file) => file.lines));
    const lineFiles = {
      [REPORT_FILES.lcov]: lcovText(this.#lines),
      [REPORT_FILES.cobertura]: coberturaXml(this.#lines),
    };
    const goFiles = { [REPORT_FILES.goProfile]: this.#go.text() };
    return [
      ...(await writeCoverage(folder, lineFiles, lines, 'line')),
      ...(await writeCoverage(folder, goFiles, this.#go.statements(), 'statement')),
      ...(this.#problems.length > 0 ? [{ kind: 'coverageIncomplete', problems: this.#problems } as const] : []),
      ...this.#branchNotices(),
    ];
  }

  #branchNotices(): readonly Notice[] {
    const paths = sortedByKey(this.#lines).flatMap(([path, file]) => (file.hasExactBranches ? [] : path));
    if (paths.length === 0) return [];
    const text = `the merged branch coverage may differ from the framework's, because its data does not identify the branches of ${nameSome(paths)}`;
    return [{ kind: 'notice', text }];
  }

  async #addFile(path: string, root: string, subfolder: string): Promise<void> {
    await using file = await open(path);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(BEGINNING_BYTES), { position: 0 });
    const beginning = buffer.toString('utf8', 0, bytesRead).trimStart();
    if (beginning.startsWith('mode: ')) await this.#go.add(file.readLines(), root);
    else if (beginning.startsWith('<')) this.#merge(await readXmlCoverage(path), root, subfolder);
    else if (/^(?:TN|SF):/m.test(beginning)) this.#merge(await readLcov(file.readLines()), root, subfolder);
    else if (beginning !== '') throw new Error('it is not LCOV, Cobertura, JaCoCo XML or a Go coverage profile');
  }

  #merge(coverage: LineCoverage, root: string, subfolder: string): void {
    const prefix = join(root, '/');
    for (const [written, file] of coverage) {
      const path = normalize(written);
      const own = path.startsWith(prefix) ? path.slice(prefix.length) : path;
      fileIn(this.#lines, isAbsolute(own) ? own : join(subfolder, own)).merge(file);
    }
  }
}

async function writeCoverage(
  folder: string,
  files: Readonly<Record<string, Iterable<string>>>,
  { covered, total }: Tally,
  unit: 'line' | 'statement',
): Promise<readonly CoverageEvent[]> {
  if (total === 0) return [];
  try {
    for (const [name, pieces] of Object.entries(files)) await writePieces(join(folder, name), pieces);
  } catch (error) {
    return [{ kind: 'coverageFailed', reason: errorMessage(error) }];
  }
  return [
    { kind: 'coverageWritten', unit, covered, total, files: Object.keys(files).map((name) => join(folder, name)) },
  ];
}
