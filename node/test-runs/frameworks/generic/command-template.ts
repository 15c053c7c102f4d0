import { basename } from 'node:path';
import { quote } from '../../../../src/base/quote.ts';

/** `${test}` is a variable of the user's script. */
const PLACEHOLDER = /(?<!\$)(\{(?:tests?|file|junit)\})/;
const SCRIPT_TOKEN = new RegExp(String.raw`${PLACEHOLDER.source}|\\.|\$\(|['"()]`, 'g');
const SHELL = /^(ba|da|a|k|z)?sh$/;

/** Names reach the command only through variables and arguments, so that no shell reads them as code. */
const VALUES: ReadonlyMap<string, string> = new Map([
  ['{test}', '${QUORATE_TEST_NAME}'],
  ['{tests}', '$@'],
  ['{file}', '${QUORATE_TEST_IN}/tests'],
  ['{junit}', '${QUORATE_TEST_JUNIT}'],
]);

export function placeholdersOf(command: readonly string[]): ReadonlySet<string> {
  return new Set(command.flatMap((word) => word.split(PLACEHOLDER)).filter((part) => VALUES.has(part)));
}

/** A line for a shell that has the names as its arguments, and exports the variables of `VALUES`. */
export function fillTemplate(command: readonly string[]): string {
  const shell = command.findIndex((word) => SHELL.test(basename(word)));
  const flag = shell < 0 ? -1 : command.findIndex((word, at) => at > shell && /^-[a-z]*c[a-z]*$/.test(word));
  const script = flag < 0 ? undefined : command[flag + 1];
  const words = command.map(fillWord);
  if (script === undefined) return words.join(' ');
  const names = placeholdersOf([script]).has('{tests}') ? ' sh "$@"' : '';
  return words.with(flag + 1, quote(fillScript(script)) + names).join(' ');
}

function fillWord(word: string): string {
  const parts = word.split(PLACEHOLDER);
  return parts.map((part) => (VALUES.has(part) ? `"${VALUES.get(part)}"` : quote(part))).join('');
}

/** A placeholder has the same value whether or not the user has put it in quotes. */
function fillScript(script: string): string {
  const closers: string[] = [];
  return script.replace(SCRIPT_TOKEN, (token) => {
    const closer = closers.at(-1);
    const value = VALUES.get(token);
    if (value !== undefined) {
      if (closer === '"') return value;
      return closer === "'" ? `'"${value}"'` : `"${value}"`;
    }
    if (token === closer || (closer === "'" && token.endsWith("'"))) closers.pop();
    else if (closer === "'") return token;
    else if (token === '$(' || (token === '(' && closer !== '"')) closers.push(')');
    else if (closer !== '"' && (token === '"' || token === "'")) closers.push(token);
    return token;
  });
}
