import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describeNeed } from '../support/needs/requirements.ts';
import type { Failure, Skip } from './reporter.ts';
import { type Step, StepRun } from './run-step.ts';

/** A terminal has one line of progress that is replaced. A log gets a new line. */
const PROGRESS_MS = { terminal: 1_000, log: 60_000 };
/** Some CI systems keep only the end of the log, so the summary repeats the first failures in full. */
const REPEATED_FAILURES = 3;
const SLOWEST_FILES = 10;
const NAME_WIDTH = 14;

export interface RunOptions {
  /** Gets the output of each step, and the time of each test file. */
  readonly logFolder: string;
  readonly skips: 'allowed' | 'fail';
}

/** Runs the steps, and prints their progress, each failure when it happens, and a summary. @returns whether all passed */
export async function runSteps(
  steps: readonly Step[],
  { logFolder, skips }: RunOptions,
  output: Pick<NodeJS.WriteStream, 'write'> & { readonly isTTY?: boolean; readonly columns?: number },
): Promise<boolean> {
  mkdirSync(logFolder, { recursive: true });
  const began = performance.now();
  const clearLine = output.isTTY ? '\r\u001B[K' : '';
  const print = (lines: readonly string[]) => output.write(`${clearLine}${lines.join('\n')}\n`);
  const runs: StepRun[] = steps.map(
    (step) => new StepRun(step, logFolder, (failure) => print(describeFailure(step, failure))),
  );
  const showProgress = () => {
    const line = `${clock(performance.now() - began)}  ${runs.flatMap(progressOf).join(', ')}`;
    output.write(output.isTTY ? clearLine + line.slice(0, (output.columns ?? 80) - 1) : `${line}\n`);
  };

  print([`Running ${steps.map(({ name }) => name).join(', ')}. Their output is in ${logFolder}.`]);
  const timer = setInterval(showProgress, output.isTTY ? PROGRESS_MS.terminal : PROGRESS_MS.log);
  const lanes = [...Map.groupBy(runs, ({ step }) => step.lane).values()];
  await Promise.all(
    lanes.map(async (lane) => {
      for (const run of lane) await run.run();
    }),
  );
  clearInterval(timer);

  for (const { step, files } of runs.filter(({ files }) => files.length > 0)) {
    writeFileSync(join(logFolder, `${step.name}.times`), `${timesOf(files).join('\n')}\n`);
  }
  const slowest = timesOf(runs.flatMap(({ files }) => files)).slice(0, SLOWEST_FILES);
  if (slowest.length > 0) print(['', `The slowest files; all times are in ${logFolder}/*.times:`, ...slowest]);
  const failures = runs.flatMap(({ step, failures }) => failures.map((failure) => ({ step, failure })));
  const skipped = runs.flatMap((run) => run.skips);
  const passed = runs.reduce((sum, run) => sum + run.passed, 0);
  const failed = failures.length + (skips === 'fail' ? skipped.length : 0);
  print([
    ...failures.flatMap(({ step, failure }, at) =>
      describeFailure(step, at < REPEATED_FAILURES ? failure : { ...failure, details: [] }),
    ),
    ...describeSkips(skipped, skips),
    '',
    ...runs.map(resultOf),
    `${'all'.padEnd(NAME_WIDTH)}${clock(performance.now() - began)}`,
    `${passed} passed, ${failed} failed${skipped.length > 0 && skips === 'allowed' ? `, ${skipped.length} skipped` : ''}`,
  ]);
  return failed === 0 && passed + skipped.length > 0;
}

function clock(ms: number): string {
  const seconds = Math.round(ms / 1000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`.padStart(5);
}

/** The slowest file comes first. */
function timesOf(files: StepRun['files']): string[] {
  return files
    .toSorted((a, b) => b.ms - a.ms)
    .map(({ file, ms }) => `${(ms / 1000).toFixed(1).padStart(7)} s  ${file}`);
}

function progressOf({ step, state, files, expectedFiles }: StepRun): string[] {
  if (state !== 'running') return [];
  return [expectedFiles === null ? step.name : `${step.name} ${files.length}/${expectedFiles} files`];
}

function resultOf({ step, ms, passed, failures, skips }: StepRun): string {
  const others = Object.entries({ failed: failures.length, skipped: skips.length }).filter(([, count]) => count > 0);
  const counts = others.map(([word, count]) => `  ${count} ${word}`).join('');
  return `${step.name.padEnd(NAME_WIDTH)}${clock(ms)}  ${String(passed).padStart(5)} passed${counts}`;
}

/** The tests of a file may depend on each other, so the command repeats the whole file. */
function describeFailure(step: Step, { title, details, file }: Failure): string[] {
  return [
    '',
    `FAILED ${file ?? step.name}: ${title}`,
    ...details.map((line) => `    ${line}`),
    `  repeat: scripts/test ${file ?? step.name}`,
  ];
}

function describeSkips(skipped: readonly Skip[], skips: RunOptions['skips']): string[] {
  if (skipped.length === 0) return [];
  const reasons = skipped.flatMap(({ file, missing }) =>
    missing.length === 0
      ? [`skipped by ${file} itself`]
      : missing.map((need) => `need ${need} (${describeNeed(need)})`),
  );
  const groups = [...Map.groupBy(reasons, (reason) => reason)].toSorted(([, a], [, b]) => b.length - a.length);
  return [
    '',
    `${skipped.length} tests were skipped${skips === 'fail' ? ', which is a failure in CI' : ''}:`,
    ...groups.map(([reason, { length }]) => `${String(length).padStart(5)} ${reason}`),
    ...(skipped.some(({ missing }) => missing.length > 0) ? ['`scripts/test install` installs these packages.'] : []),
  ];
}
