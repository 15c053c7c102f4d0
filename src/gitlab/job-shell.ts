import { quote } from '../base/quote.ts';

/** How GitLab's runner uses a shell. */

/** Reads the script from standard input, which has no limit such as that of an argument. */
export const SHELL = 'if command -v bash >/dev/null 2>&1; then exec bash -s; else exec sh -s; fi';

/** `_run TEXT` runs a step in a shell of its own, until a command fails. In a condition it would ignore failures. */
export const RUN_STEP = `_run() {
  (
    _text=$1
    set --
    cd "$CI_PROJECT_DIR" || exit 1
    if (set -o pipefail) 2>/dev/null; then set -o pipefail; fi
    set -e
    eval "$_text"
  )
}`;

/** A script for `SHELL`. It is one function, so that nothing of it is left on standard input for its commands. */
export function wholeScript(parts: readonly string[]): string {
  return `_main() {\n${parts.join('\n')}\n}\n_main </dev/null\nexit $?\n`;
}

/** The commands of a step, each of which is shown before it runs. */
export function shownCommands(commands: readonly string[]): string {
  return commands.map(withEcho).join('\n');
}

function withEcho(command: string): string {
  const [first = '', ...others] = command.trimEnd().split('\n');
  const shown = others.length === 0 ? first : `${first} # and ${others.length} further lines`;
  return `printf '%s\\n' ${quote(`\u001b[32;1m$ ${shown}\u001b[0;m`)}\n${command}`;
}
