import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { UsageError } from '../../client/usage-error.ts';

/** The character that Node.js substitutes for bytes that are not UTF-8. */
const REPLACEMENT = '\uFFFD';

/**
 * Checks that the arguments are UTF-8.
 * @throws UsageError if an argument has invalid bytes, because Node.js has replaced them
 */
export function expectUtf8Arguments(args: readonly string[]): void {
  if (!args.some((argument) => argument.includes(REPLACEMENT))) return;
  const damaged = rawStrings('cmdline').find((argument) => !isUtf8(argument));
  if (damaged !== undefined) refuse(`the argument ${JSON.stringify(damaged.toString('utf8'))}`);
}

/**
 * Checks that a variable is UTF-8.
 * @throws UsageError if the value has invalid bytes, because Node.js has replaced them
 */
export function expectUtf8Variable(name: string, value: string | undefined): void {
  if (value?.includes(REPLACEMENT) !== true) return;
  const raw = rawStrings('environ').find((variable) => variable.toString('latin1').startsWith(`${name}=`));
  if (raw !== undefined && !isUtf8(raw)) refuse(`the value of ${name}`);
}

function refuse(what: string): never {
  throw new UsageError(
    `${what} is not UTF-8, so the job would receive different bytes`,
    'pass binary data in a file: --input',
  );
}

/** Returns the original bytes of each argument or variable of this process. */
function rawStrings(kind: 'cmdline' | 'environ'): readonly Buffer[] {
  let rest: Buffer;
  try {
    rest = readFileSync(`/proc/self/${kind}`);
  } catch {
    // A system without /proc does not reveal the original bytes, so nothing can be checked.
    return [];
  }
  const found: Buffer[] = [];
  for (let end = rest.indexOf(0); end !== -1; end = rest.indexOf(0)) {
    found.push(rest.subarray(0, end));
    rest = rest.subarray(end + 1);
  }
  return found;
}
