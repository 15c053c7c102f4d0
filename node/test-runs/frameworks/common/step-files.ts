import { join } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import type { StepResult } from './framework.ts';
import { linesIn } from './lines-in.ts';

/** The lines of a file that a step has left; none if it is missing. */
export function linesOf({ folder }: StepResult, name: string): AsyncGenerator<string, void> {
  return linesIn(join(folder, name));
}

/** The lines of the file `list`. @throws Rejection if the step has failed */
export async function listedLines(result: StepResult): Promise<readonly string[]> {
  if (result.exitCode !== 0)
    throw new Rejection('invalidRequest', `listing the tests failed with exit code ${result.exitCode}`);
  return await Array.fromAsync(linesOf(result, 'list'));
}

/** A script that acts like the command, and also leaves the files `NAME.log` and `NAME.exit`. */
export function logged(command: string, name: string): string {
  const path = `"$QUORATE_TEST_OUT"/${name}`;
  return `{ (${command}) 2>&1; echo $? >${path}.exit; } | tee ${path}.log; (exit "$(cat ${path}.exit)")`;
}

/** The exit code of a `logged` command. Null: it has not ended. */
export async function exitCodeOf(result: StepResult, name: string): Promise<number | null> {
  const [line] = await Array.fromAsync(linesOf(result, `${name}.exit`));
  return line === undefined ? null : Number(line);
}
