import { closeSync, openSync, readFileSync, writeSync } from 'node:fs';

/** Matches the value of `--token`, and the join token of `--join`, which contains the cluster key. */
const TOKENS = /(?<=\0--token[\0=])[^\0]{2,}|(?<=\0--join[\0=]qj1_)[^\0]+/g;
/**
 * The positions of `arg_start` and `env_start` in /proc/PID/stat (see proc(5)), counted from the field after the
 * program's name.
 */
const ADDRESS_FIELDS = { cmdline: 45, environ: 47 } as const;

/**
 * Overwrites the tokens in the arguments of this process, which `ps` shows to every user and job on the machine.
 * `process.argv` is a copy and keeps them. Unlike setting `process.title`, this leaves the other arguments as scripts
 * expect them. It works only on Linux.
 */
export function hideTokens(args: readonly string[]): void {
  if (!args.some((arg) => arg.startsWith('--token') || arg.startsWith('--join'))) return;
  overwrite('cmdline', TOKENS);
}

/** Removes a variable from the environment, including the copy in /proc that the user's other processes can read. */
export function hideVariable(name: string): void {
  overwrite('environ', new RegExp(`(?<=(?:^|\\0)${name}=)[^\\0]+`, 'g'));
  Reflect.deleteProperty(process.env, name);
}

/**
 * Hides the variables of OpenTelemetry that may contain credentials. Jobs, and the programs that start machines, must
 * not receive them.
 */
export function hideCollectorVariables(): void {
  const names = Object.keys(process.env).filter((name) =>
    /^OTEL_EXPORTER_OTLP_([A-Z]+_)?(HEADERS|ENDPOINT)$/.test(name),
  );
  for (const name of names) hideVariable(name);
}

function overwrite(file: keyof typeof ADDRESS_FIELDS, pattern: RegExp): void {
  try {
    const stat = readFileSync('/proc/self/stat', 'latin1');
    const address = Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[ADDRESS_FIELDS[file]]);
    if (!(address > 0)) return;
    const memory = openSync('/proc/self/mem', 'r+');
    try {
      for (const { 0: token, index } of readFileSync(`/proc/self/${file}`, 'latin1').matchAll(pattern)) {
        writeSync(memory, '*'.repeat(token.length), address + index, 'latin1');
      }
    } finally {
      closeSync(memory);
    }
  } catch {
    // Hiding is best effort: the command works without it, and its help recommends safer ways to pass a secret.
  }
}
