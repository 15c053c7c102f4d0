import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import type { BatchResults } from '../../../../src/testing/test.ts';
import type { StepResult } from '../common/framework.ts';
import { readStepLines } from '../common/step-files.ts';

const PROBE_MS = 10_000;
/** The name of the environment, and the interpreter if the line says that it is missing. */
const TOX_SKIP = /^ *([\w.-]+): (?:SKIP\b|skipped because could not find python interpreter.*: (.*))/;
const NOX_SKIP = /^nox > Session (.+) skipped: Python interpreter (\S+) not found/;
/** These tools skip versions before 3.8 even where they are installed. */
const INTERPRETER = /^(pypy)?[a-z-]*3\.?([89]|\d\d)\b/;

/** tox and nox pass without an environment that a worker cannot create, although it may fail on the user's machine. */
export async function skippedOnlyByWorker(result: StepResult, folder: string): Promise<Pick<BatchResults, 'error'>> {
  if (result.exitCode === null) return {};
  for await (const line of readStepLines(result, 'command.log')) {
    const text = stripVTControlCharacters(line);
    const [, name, interpreter = ''] = TOX_SKIP.exec(text) ?? NOX_SKIP.exec(text) ?? [];
    if (name !== undefined && (hasCreated(name, folder) || isInstalled(interpreter, folder)))
      return { error: `a worker skipped ${name}, which this machine runs; install its Python there, or deselect it` };
  }
  return {};
}

function hasCreated(name: string, folder: string): boolean {
  const environments = [join('.tox', name), join('.nox', name.replaceAll(/\W+/g, '-'))];
  return environments.some((path) => existsSync(join(folder, path, 'bin/python')));
}

/** It has to start, because pyenv also has a program on the PATH for each version that is not active. */
function isInstalled(interpreter: string, cwd: string): boolean {
  const [, program = 'python', minor] = INTERPRETER.exec(interpreter) ?? [];
  return minor !== undefined && spawnSync(`${program}3.${minor}`, ['-V'], { cwd, timeout: PROBE_MS }).status === 0;
}
