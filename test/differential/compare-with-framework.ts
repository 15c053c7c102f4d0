import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { RunReport } from '../../layers/test-runs/run/results/run-report.ts';
import type { CaseReport } from '../../src/testing/report.ts';
import { startHere } from '../support/command-line/command-here.ts';
import { projectFolder } from '../support/workloads/project-folder.ts';
import { placeWorkers } from './place-workers.ts';

export interface PlantedSuite {
  readonly files: Readonly<Record<string, string>>;
  /** Completes each fresh copy of the project, as by linking its dependencies. */
  readonly install?: (folder: string) => void;
  readonly command: readonly string[];
  /** For `quorate test`. */
  readonly flags?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** What the planted failures must cause, so that two runs cannot agree by failing to start. */
  readonly ends: 'passed' | 'failed';
  /** The run of the framework alone: the arguments for its own report, and `NAME STATUS` for each case in that. */
  readonly reference: {
    readonly args?: readonly string[];
    readonly read: (folder: string, output: string) => readonly string[] | Promise<readonly string[]>;
  };
  /** The name of one of our cases in that report; null: it has no such case. Default: its `name`. */
  readonly nameOf?: (one: CaseReport) => string | null;
}

/** `scripts/test search` sets TEST_WORKERS=1,2,5. */
const WORKERS = (process.env['TEST_WORKERS'] ?? '2').split(',');
const TIMEOUT_MS = 300_000;

/** Defines tests that `quorate test` gives each case the verdict, and the run the result, of the framework alone. */
export function compareWithFramework(title: string, suite: PlantedSuite): void {
  const { command, flags = [], ends, reference, nameOf = ({ name, test }) => (test === null ? null : name) } = suite;
  const env = { ...inherited(), CI: 'true', ...suite.env };
  const freshProject = async (): Promise<string> => {
    const { path } = await projectFolder(suite.files);
    suite.install?.(path);
    return path;
  };
  const runAlone = async (): Promise<readonly string[]> => {
    const cwd = await freshProject();
    const [program = '', ...args] = [...command, ...(reference.args ?? [])];
    const { status, stdout, stderr } = spawnSync(program, args, { cwd, env, encoding: 'utf8', timeout: TIMEOUT_MS });
    expect(status === 0 ? 'passed' : 'failed', stdout + stderr).toBe(ends);
    const cases = await reference.read(cwd, stdout + stderr);
    expect(cases, stdout + stderr).not.toEqual([]);
    return cases.toSorted();
  };
  let alone: Promise<readonly string[]> | undefined;

  describe(title, () => {
    it.each(WORKERS)('has the same verdicts with %s workers', { timeout: 2 * TIMEOUT_MS }, async (workers) => {
      const expected = await (alone ??= runAlone());
      const folder = await freshProject();
      const { path: results } = await projectFolder({});
      const place = placeWorkers(Object.keys(suite.env ?? {}));
      const own = ['-C', folder, '--no-history', '--workers', workers, '--results', join(results, 'out')];
      const args = ['test', ...own, ...place.flags, ...flags, '--', ...command];
      const { code, stdout, stderr } = await startHere(args, { ...env, ...place.env }).ended;
      expect(code, stdout + stderr).toBe(ends === 'passed' ? 0 : 1);
      const { cases } = JSON.parse(readFileSync(join(results, 'out/results.json'), 'utf8')) as RunReport;
      const verdicts = cases.flatMap((one) => (nameOf(one) === null ? [] : `${nameOf(one)} ${one.verdict}`));
      expect(verdicts.toSorted(), stdout + stderr).toEqual(expected);
    });
  });
}

function inherited(): Record<string, string> {
  const isOwn = (name: string): boolean => /^(?:QUORATE_|VITEST|NODE_|TEST$|npm_)/.test(name);
  return Object.fromEntries(
    Object.entries(process.env).flatMap(([name, value = '']) => (isOwn(name) ? [] : [[name, value]])),
  );
}
