import { closeSync, openSync, readFileSync, writeSync } from 'node:fs';

/** The value of `--token`, and a join token, which also contains the key of the cluster. */
const TOKENS = /(?<=\0--token[\0=])[^\0]{2,}|(?<=\0--join[\0=]qj1_)[^\0]+/g;
/** The place of `arg_start` in /proc/PID/stat (proc(5)), counted from the field after the name of the program. */
const ARGUMENTS_ADDRESS_FIELD = 45;

/**
 * Overwrites tokens in the arguments of this process as `ps` shows them, to every user and job of the machine.
 * `process.argv` is a copy. Unlike `process.title`, this leaves the other arguments as scripts expect them. Linux only.
 */
export function hideTokens(args: readonly string[]): void {
  if (!args.some((arg) => arg.startsWith('--token') || arg.startsWith('--join'))) return;
  try {
    const stat = readFileSync('/proc/self/stat', 'latin1');
    const address = Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[ARGUMENTS_ADDRESS_FIELD]);
    if (!(address > 0)) return;
    const memory = openSync('/proc/self/mem', 'r+');
    try {
      for (const { 0: token, index } of readFileSync('/proc/self/cmdline', 'latin1').matchAll(TOKENS)) {
        writeSync(memory, '*'.repeat(token.length), address + index, 'latin1');
      }
    } finally {
      closeSync(memory);
    }
  } catch {
    // The command works all the same, and its help recommends files and variables.
  }
}
