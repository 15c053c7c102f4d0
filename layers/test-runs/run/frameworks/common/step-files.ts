import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { Rejection } from '../../../../../src/base/errors.ts';
import { splitLines } from '../../../../../src/base/line-splitter.ts';
import { quote } from '../../../../../src/base/text.ts';
import { nullIfAbsent } from '../../../../../node/platform/fs/files.ts';
import { clipOutput } from '../../results/describe-case.ts';
import type { TestStep, TestStepResult } from './framework.ts';

/** The number of lines that are shown of the output of a failed final check. */
const SHOWN_LINES = 200;
/**
 * The longest line that is read whole, since one line may list all tests of a suite. Twice as much must still fit into
 * a string.
 */
const LINE_MAX_LENGTH = 200 * 1024 * 1024;

/** The exit codes of a shell that cannot start a program. */
export const NOT_STARTED_EXIT_CODES: readonly (number | null)[] = [126, 127];

/** Yields the lines of a file that a step has left, or nothing if the file is missing. */
export function readStepLines({ folder }: TestStepResult, name: string): AsyncGenerator<string, void> {
  return linesIn(join(folder, name));
}

/**
 * Returns the lines of the step's file `list`.
 * @throws Rejection if the step has failed
 */
export async function listedLines(result: TestStepResult): Promise<readonly string[]> {
  if (result.exitCode !== 0)
    throw new Rejection('invalidRequest', `listing the tests failed with exit code ${result.exitCode}`);
  return await Array.fromAsync(readStepLines(result, 'list'));
}

/** Returns a script that acts like the command, and also leaves the files `NAME.log` and `NAME.exit`. */
export function withLogFiles(command: string, name: string): string {
  const path = `"$QUORATE_TEST_OUT"/${name}`;
  return `{ (${command}) 2>&1; echo $? >${path}.exit; } | tee ${path}.log; (exit "$(cat ${path}.exit)")`;
}

/** Returns the exit code of a `withLogFiles` command, or null if the command has not ended. */
export async function readExitCode(result: TestStepResult, name: string): Promise<number | null> {
  const [line] = await Array.fromAsync(readStepLines(result, `${name}.exit`));
  return line === undefined ? null : Number(line);
}

/**
 * Yields the lines of a file that tests have written, or nothing if the file is missing. A line that is longer than
 * `maxLength` loses its middle, whereas `readline` would end the process with an error that cannot be caught.
 */
export async function* linesIn(path: string, maxLength = LINE_MAX_LENGTH): AsyncGenerator<string, void> {
  // A step that has crashed or is still running may not have written the file.
  await using file = await open(path).catch(nullIfAbsent);
  if (file === null) return;
  const clip = (text: string): string => clipOutput(text, maxLength);
  const options = { endings: 'lf', maxLength: 2 * maxLength, onOverflow: clip } as const;
  for await (const line of splitLines(file.createReadStream(), options))
    yield clip(line.endsWith('\r') ? line.slice(0, -1) : line);
}

/**
 * Wraps a final check, so that it prints nothing if it passes, and begins with the reason if it fails. Reports show the
 * first line of a check as its reason.
 * @param reason a command that prints the first lines. It finds the output in the file `$_log`, and the exit code in
 *   `$_code`.
 */
export function withReasonFirst(step: TestStep, reason: string, shownLines = SHOWN_LINES): TestStep {
  const script = `_log=$QUORATE_TEST_OUT/check.log
(eval ${quote(step.script)}) >"$_log" 2>&1 && exit
_code=$?; ${reason}; tail -n ${shownLines} "$_log"; exit $_code`;
  return { ...step, script };
}
