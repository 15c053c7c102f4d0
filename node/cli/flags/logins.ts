import { mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { plainValue } from '../../../src/base/plain-value.ts';
import { baseUrl } from '../../../src/client/http/transport.ts';
import type { CommandContext } from '../terminal/command-context.ts';

/** A token from `quorate login`. It is sent only to these addresses. */
export interface Login {
  readonly urls: readonly string[];
  readonly token: string;
  readonly expiresAt: string;
}

type Environment = CommandContext['env'];

/**
 * Returns the stored token that covers all these addresses, or null if there is none or it has expired.
 * @throws TypeError if an address is not a URL
 */
export function findLogin(env: Environment, urls: readonly string[]): string | null {
  const wanted = urls.map(baseUrl);
  return readLogins(env).find((login) => wanted.every((url) => login.urls.includes(url)))?.token ?? null;
}

/**
 * Stores a login, and removes the earlier logins for any of its addresses.
 * @returns the file that stores the login, or null if there is no home folder
 */
export async function storeLogin(env: Environment, { urls, ...login }: Login): Promise<string | null> {
  const file = fileOf(env);
  if (file === null) return null;
  const own = urls.map(baseUrl);
  await writeLogins(file, [{ urls: own, ...login }, ...withoutAny(readLogins(env), own)]);
  return file;
}

/** Returns the logins for any of these addresses. */
export function loginsAt(env: Environment, urls: readonly string[]): readonly Login[] {
  const known = readLogins(env);
  const others = withoutAny(known, urls.map(baseUrl));
  return known.filter((login) => !others.includes(login));
}

export async function deleteLogins(env: Environment, urls: readonly string[]): Promise<void> {
  const file = fileOf(env);
  if (file !== null) await writeLogins(file, withoutAny(readLogins(env), urls.map(baseUrl)));
}

function withoutAny(logins: readonly Login[], urls: readonly string[]): readonly Login[] {
  return logins.filter((login) => !urls.some((url) => login.urls.includes(url)));
}

/** Writes the logins to a file that only the user may read. */
async function writeLogins(file: string, logins: readonly Login[]): Promise<void> {
  // The module is imported on demand, because every command reads the logins and few write them.
  const { writeDurably } = await import('../../platform/fs/files.ts');
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  await writeDurably(file, `${JSON.stringify(logins, null, 2)}\n`, 0o600);
}

/** Returns the stored logins that have not expired. */
function readLogins(env: Environment): readonly Login[] {
  const file = fileOf(env);
  if (file === null) return [];
  try {
    const logins = JSON.parse(readFileSync(file, 'utf8')) as readonly Login[];
    return logins.filter(({ urls, expiresAt }) => Array.isArray(urls) && Date.parse(expiresAt) > Date.now());
  } catch {
    // A missing or damaged file counts as empty, and the next login replaces it.
    return [];
  }
}

function fileOf({ QUORATE_LOGIN_FILE: file, XDG_CONFIG_HOME: config, HOME: home }: Environment): string | null {
  const given = plainValue(file ?? '');
  if (given !== '') return given;
  const folder = config || (home && join(home, '.config'));
  return folder ? join(folder, 'quorate', 'logins.json') : null;
}
