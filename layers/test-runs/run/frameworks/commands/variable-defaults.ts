// Observers are loaded through variables. A command that sets such a variable only if it is unset would lose its value.

import { globSync } from 'node:fs';
import { resolve } from 'node:path';
import { readTextOrEmpty } from '../../../../../node/platform/fs/files.ts';

export type ObserverVariable = 'NODE_OPTIONS' | 'PYTHONPATH' | 'RUBYOPT';

/** Matches the programs and flags that load an environment file, and prefer the variables that are already set. */
const LOADS_ENV_FILE = /--env-file|\bdotenvx?\s|\bUV_ENV_FILE\b/;
const NAMED_ENV_FILE = /(?<=(?:--env-file(?:-if-exists)?|UV_ENV_FILE|\s-[ef])[= ]["']?)[\w./-]+/g;

/**
 * Returns whether a command gives a variable a default.
 * @param code the shell code that the command reaches
 */
export function givesDefault(name: ObserverVariable, code: string, folder: string): boolean {
  const inShell = new RegExp(
    String.raw`${name}\s*\?=|\{${name}:?[-=?][^}]|((-z|! -[nv]) +"?\$?\{?|ifndef +)${name}\b|${name}\}?" *\]+ *\|\|`,
  );
  return inShell.test(code) || isInEnvFile(name, code, folder);
}

/** Returns whether a command loads environment files, of which one that it may mean has the variable. */
export function isInEnvFile(name: ObserverVariable, code: string, folder: string): boolean {
  if (!LOADS_ENV_FILE.test(code)) return false;
  const paths = [...globSync('{,*/,*/*/}.env*', { cwd: folder }), ...(code.match(NAMED_ENV_FILE) ?? [])];
  const assignment = new RegExp(String.raw`^\s*(export\s+)?${name}\s*[=:]`, 'm');
  return paths.some((path) => assignment.test(readTextOrEmpty(resolve(folder, path))));
}
