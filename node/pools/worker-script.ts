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

/**
 * A shell function that prints a word for each exported variable that differs from `quorate_before`: `,NAME` if
 * `NAME=VALUE` is among its arguments, or else `,?NAME`. It reads each value from the shell, because a line of `env`
 * may be part of a multi-line value.
 */
const LIST_CHANGED = `quorate_changed() {
  command -p env | while IFS='=' read -r quorate_name quorate_value; do
    case $quorate_name in ''|[0-9]*|*[!A-Za-z0-9_]*) continue; esac
    eval "quorate_value=\\\${$quorate_name+$quorate_name=\\$$quorate_name}"
    case "\n\n$quorate_before\n" in *"\n$quorate_value\n"*) continue; esac
    quorate_mark='?'
    for quorate_written; do [ "$quorate_written" != "$quorate_value" ] || quorate_mark=; done
    printf ,%s "$quorate_mark$quorate_name"
  done
}`;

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
    'private=$(mktemp -d "${TMPDIR:-/tmp}/quorate-start.XXXXXX")',
    `printf '%s\\n' ${quote(token)} >"$private/token"`,
    `printf '%s\\n' ${quote(ca ?? '')} >"$private/ca"`,
    // The braces are read as a whole, so the script itself may arrive on standard input.
    `{ rm -r "$private"; exec ${command.join(' ')}; } <"$private/token" 3<"$private/ca"`,
    '',
  ].join('\n');
}

/**
 * Shell text that sets `quorate_scope` to the command prefix that runs a program in its own systemd scope, or to
 * nothing where that does not work. At a shutdown, systemd sends one TERM to the scope while the network is still up.
 * Without a scope, cloud-init would pass no signal on, and a login session may end at the logout, sending both TERM and
 * HUP.
 *
 * The script enables lingering for users other than root, because their scopes would otherwise end with the logout.
 */
export const FIND_SCOPE = `quorate_scope='systemd-run --scope --quiet -p Delegate=yes -p TasksMax=infinity -p After=network-online.target'
{
  { [ "$(id -u)" = 0 ] || { quorate_scope="$quorate_scope --user" && loginctl enable-linger; }; } && $quorate_scope true
} </dev/null >/dev/null 2>&1 || quorate_scope=`;
