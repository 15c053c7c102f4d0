import { existsSync } from 'node:fs';
import { Rejection } from '../../../../src/base/errors.ts';
import { type ContainerUser, findUser } from './container-user.ts';

/** Since 25.10, Ubuntu's `env` is that of uutils, which does not unblock signals, and in some versions ignores `-S`. */
const GNU_ENV = '/usr/bin/gnuenv';
export const ENV = existsSync(GNU_ENV) ? GNU_ENV : '/usr/bin/env';
export const NSENTER = '/usr/bin/nsenter';
export const SETPRIV = '/usr/bin/setpriv';
const SHELL = '/bin/sh';
const SANDBOX_USER = 'nobody';
/** The user and group of sandboxes if plain jobs already have `SANDBOX_USER`. These numbers have no name. */
const OTHER_SANDBOX_USER = '65533:65533';

/** The user as which jobs run, if that is not the user of this process. */
export type JobAccount = Omit<ContainerUser, 'home'>;

/**
 * Looks up an account of this machine.
 * @param user a name or number, possibly with `:GROUP`. Names are those of /etc/passwd and /etc/group
 * @throws Rejection `invalidRequest`
 */
export function findJobAccount(user: string): JobAccount {
  try {
    return findUser({ layers: [''] }, user);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    throw new Rejection(
      'invalidRequest',
      `this machine has no user "${user}"; a numeric user id works without an account`,
      {
        field: '--job-user',
      },
    );
  }
}

/**
 * Returns the user of a job in a sandbox, or null if this process is not root and the job keeps its user. It is never
 * the user of plain jobs, who could read the environment and the files of the sandbox's processes through /proc.
 * @param plainUser the user of plain jobs, if that is not root
 * @throws Rejection `invalidRequest`
 */
export function findSandboxAccount(plainUser: string | null): JobAccount | null {
  if (process.getuid?.() !== 0) return null;
  const usual = findJobAccount(SANDBOX_USER);
  const isTaken = plainUser !== null && findJobAccount(plainUser).uid === usual.uid;
  return isTaken ? findJobAccount(OTHER_SANDBOX_USER) : usual;
}

/** Returns the variables that name the user of a job. */
export function accountVariables({ name }: JobAccount): Readonly<Record<string, string>> {
  return name === null ? {} : { USER: name, LOGNAME: name };
}

/**
 * Returns the beginning of a command that runs the rest as another user.
 * @param privileges with `none`, the command cannot gain privileges through `sudo` or otherwise
 */
export function becomeUser(
  { uid, gid, additionalGids }: JobAccount,
  privileges: 'none' | 'asItsPrograms',
): readonly string[] {
  const groups = additionalGids.length === 0 ? '--clear-groups' : `--groups=${additionalGids.join(',')}`;
  const capabilities = ['--inh-caps=-all', '--ambient-caps=-all'];
  const never = privileges === 'none' ? ['--bounding-set=-all', '--no-new-privs'] : [];
  return [SETPRIV, `--reuid=${uid}`, `--regid=${gid}`, groups, ...capabilities, ...never];
}

/**
 * Returns a command that starts the program of a job with its variables. Until then the variables have neutral names:
 * some, such as LD_PRELOAD, would change the programs that run before as root. Their values are not in the arguments,
 * which other users can read.
 * @param signals `reset` unblocks all signals
 * @param cwd the working directory; by default that of `env`
 */
export function withVariables(
  command: readonly string[],
  env: Readonly<Record<string, string>>,
  signals: 'reset' | 'asTheyAre',
  cwd?: string,
): { readonly variables: Readonly<Record<string, string>>; readonly argv: readonly string[] } {
  const names = Object.keys(env);
  const variables = Object.fromEntries(names.map((name, index) => [neutral(index), env[name] ?? '']));
  const assignments = names.map((name, index) => `${quote(name)}=\${${neutral(index)}}`).join(' ');
  // `env` would mistake a program with `=` in its name for an assignment, so a shell starts such a program.
  const program = command[0]?.includes('=') === true ? [SHELL, '-c', 'exec "$@"', SHELL, ...command] : command;
  const reset = signals === 'reset' ? ['--default-signal'] : [];
  const folder = cwd === undefined ? [] : [`--chdir=${cwd}`];
  return { variables, argv: [ENV, ...reset, ...folder, '-i', '-S', assignments, ...program] };
}

function neutral(index: number): string {
  return `V${index}`;
}

/** Quotes a word for `env -S`. */
function quote(text: string): string {
  return `'${text.replaceAll(/['\\]/g, String.raw`\$&`)}'`;
}
