import { readFileSync } from 'node:fs';
import { shellCode } from '../../src/base/shell-code.ts';
import { quote } from '../../src/base/text.ts';
import { formatSources, SOURCES_VARIABLE, type VariableSources } from '../../src/pools/job-variables.ts';
import type { MachineRequest } from './driver.ts';

export interface WorkerScriptOptions {
  /** The command that runs `quorate` on the machine. */
  readonly program: readonly string[];
  /** Shell text that runs first. A command that fails ends the script. Jobs get variables that it exports. */
  readonly setup?: string | undefined;
  /** The sources of the variables with which the script starts. Default: jobs get none of these variables. */
  readonly variables?: VariableSources;
  /**
   * The value of `--data`. Default: a new folder in `$TMPDIR`, or else in `/tmp`, which the worker removes at its end.
   */
  readonly dataFolder?: string | undefined;
}

const LIST_CHANGED = shellCode(readFileSync(new URL('./changed-variables.sh', import.meta.url), 'utf8'));
const BECOME_WORKER = shellCode(readFileSync(new URL('./become-worker.sh', import.meta.url), 'utf8'));
/** The definition of the shell function `quorate_find_scope`. */
export const SCOPE_FUNCTION = shellCode(readFileSync(new URL('./find-scope.sh', import.meta.url), 'utf8'));

/**
 * Returns everything that looks like `NAME=VALUE` in shell text. Such a text equals the resulting variable only if the
 * shell had nothing to expand.
 */
function writtenAssignments(text: string): readonly string[] {
  const found = text.matchAll(/\b(\w+=)(?:'([^']*)'|"([^"]*)"|([^\s;&|]*))/g);
  return Array.from(found, ([, ...parts]) => parts.join(''));
}

/**
 * Returns a POSIX script that replaces itself with the worker of a machine, so that the worker receives the engine's
 * signals. The script contains the token. The token appears in no argument of a process, and its file is removed before
 * the worker starts.
 */
export function workerScript(request: MachineRequest, options: WorkerScriptOptions): string {
  const { program, setup, variables = {}, dataFolder } = options;
  const sources = `export ${SOURCES_VARIABLE}=${quote(formatSources(variables))}`;
  const { token, ca, workerArguments } = request;
  const command = [
    ...[...program, 'worker', ...workerArguments].map(quote),
    dataFolder === undefined ? '--temporary-data --data "${TMPDIR:-/tmp}"' : `--data ${quote(dataFolder)}`,
    ca === undefined ? '--token @-' : '--token @- --ca /dev/fd/3',
  ];
  return [
    '#!/bin/sh',
    'set -e',
    BECOME_WORKER,
    ...(setup === undefined
      ? [sources]
      : [
          'quorate_before=$(command -p env && echo .)',
          setup,
          'set +x',
          LIST_CHANGED,
          `set -- ${writtenAssignments(setup).map(quote).join(' ')}`,
          `${sources}"$(quorate_changed "$@")"`,
        ]),
    // The braces keep a truncated copy from running.
    `{ quorate_become_worker ${quote(token)} ${quote(ca ?? '')} ${command.join(' ')}; }`,
    '',
  ].join('\n');
}
