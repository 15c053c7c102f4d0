import { quote } from '../../../../../src/base/text.ts';
import type { CiJobSettings } from '../settings.ts';

// This module uses a shell in the way that gitlab-runner does.

/**
 * The command that starts the shell and passes on its arguments. The shell reads the script from standard input, whose
 * size, unlike that of an argument, is not limited.
 */
export const SHELL = 'if command -v bash >/dev/null 2>&1; then exec bash -s "$@"; else exec sh -s "$@"; fi';

/**
 * Joins the parts of a script for `SHELL`. They are wrapped in one function, so that nothing of the script is left on
 * standard input for its commands to read.
 */
export function wholeScript(parts: readonly string[]): string {
  return `_main() {\n${parts.join('\n')}\n}\n_main "$@" </dev/null\nexit $?\n`;
}

export function shellFunction(name: string, commands: readonly string[]): string {
  return `${name}() {\n${commands.join('\n') || ':'}\n}`;
}

/** Returns the user's commands, each preceded by a command that prints it. */
export function shownCommands(
  commands: readonly string[],
  { checksEachExitCode }: Pick<CiJobSettings, 'checksEachExitCode'>,
): readonly string[] {
  return commands.flatMap((written) => {
    const command = written.trim();
    if (command === '') return 'echo';
    const [first] = command.split('\n', 1);
    const shown = first === command ? command : `${first} # collapsed multi-line command`;
    const check = checksEachExitCode ? ['_code=$?; [ "$_code" = 0 ] || exit "$_code"'] : [];
    return [printLine(`\u001b[32;1m$ ${shown}\u001b[0;m`), command, ...check];
  });
}

export function printLine(line: string): string {
  return `printf '%s\\n' ${quote(line)}`;
}

export function printWarning(text: string): string {
  return printLine(`WARNING: ${text}`);
}
