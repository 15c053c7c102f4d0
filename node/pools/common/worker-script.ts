import { quote } from '../../../src/base/quote.ts';
import type { MachineRequest } from '../driver.ts';

export interface WorkerScriptOptions {
  /** The words that run `quorate` on the machine. */
  readonly program: readonly string[];
  /** Shell text that runs first. A command that fails ends the script. */
  readonly setup?: string | undefined;
  /** For `--data`. Default: `$TMPDIR`, or else `/tmp`, with a new folder in it that the worker removes at its end. */
  readonly dataFolder?: string | undefined;
}

/**
 * A POSIX script that becomes the worker of a machine, so that the worker receives the engine's signals. It contains
 * the token, which is in no argument of a process, and whose file is removed before the worker starts.
 */
export function workerScript(request: MachineRequest, { program, setup, dataFolder }: WorkerScriptOptions): string {
  const { token, ca, workerArguments } = request;
  const command = [
    ...[...program, 'worker', ...workerArguments].map(quote),
    dataFolder === undefined ? '--temporary-data --data "${TMPDIR:-/tmp}"' : `--data ${quote(dataFolder)}`,
    ca === undefined ? '--token @-' : '--token @- --ca /dev/fd/3',
  ];
  return [
    '#!/bin/sh',
    'set -e',
    ...(setup === undefined ? [] : [setup, 'set +x']),
    'private=$(mktemp -d "${TMPDIR:-/tmp}/quorate-start.XXXXXX")',
    `printf '%s\\n' ${quote(token)} >"$private/token"`,
    `printf '%s\\n' ${quote(ca ?? '')} >"$private/ca"`,
    // The braces are read as a whole, so the script itself may arrive on standard input.
    `{ rm -r "$private"; exec ${command.join(' ')}; } <"$private/token" 3<"$private/ca"`,
    '',
  ].join('\n');
}
