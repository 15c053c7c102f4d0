import { closeSync, constants, fstatSync, openSync, readFileSync } from 'node:fs';
import { errorCode, Rejection } from '../../../../src/base/errors.ts';
import { resolveToHostPath, type RootFileSystem } from './path-inside.ts';

/** The user as which a container's program runs, as /etc/passwd and /etc/group of its image define it. */
export interface ContainerUser {
  /** The user's name, or null for a number without an entry. */
  readonly name: string | null;
  readonly uid: number;
  readonly gid: number;
  readonly additionalGids: readonly number[];
  readonly home: string;
}

/** The largest number that Linux accepts. */
const ID_MAX = 2 ** 32 - 2;
/**
 * The maximum size of /etc/passwd and /etc/group, which is enough for about 60,000 users. The runner process handles
 * nothing else while it reads them.
 */
const TABLE_BYTES_MAX = 4 * 1024 * 1024;
/** The error codes for opening a socket or a device, and for following links that lead nowhere. */
const UNREADABLE: ReadonlySet<string | undefined> = new Set(['ENXIO', 'EACCES', 'ELOOP', 'ENAMETOOLONG']);
/** `O_NONBLOCK` is set because an image may have a FIFO in place of the file, and opening that would block. */
const OPEN_FLAGS = constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW;

/**
 * Looks up a user as `docker run --user` does: a name or a number, possibly with `:GROUP`. A number needs no entry.
 * @param user empty for root
 * @throws Rejection `invalidRequest`
 */
export function findUser(system: RootFileSystem, user: string): ContainerUser {
  const [given, group] = user.split(':', 2);
  const name = given || '0';
  const accounts = readTable(system, 'etc/passwd');
  const account = accounts.find((fields) => fields[0] === name) ?? accounts.find((fields) => fields[2] === name);
  const uid = numberOf(account?.[2] ?? name);
  if (uid === null) throw unknown('user', name);
  const groups = readTable(system, 'etc/group');
  const home = account?.[5] || '/';
  const known = account?.[0] ?? null;
  if (group !== undefined && group !== '') {
    const gid = numberOf(groups.find((fields) => fields[0] === group)?.[2] ?? group);
    if (gid === null) throw unknown('group', group);
    return { name: known, uid, gid, additionalGids: [], home };
  }
  const isMember = (fields: readonly string[]) => fields[3]?.split(',').includes(account?.[0] ?? name) === true;
  const additionalGids = groups.filter(isMember).flatMap((fields) => numberOf(fields[2] ?? '') ?? []);
  return { name: known, uid, gid: numberOf(account?.[3] ?? '') ?? 0, additionalGids, home };
}

/**
 * Returns the lines of /etc/passwd, or none if the image lacks the file.
 * @throws Rejection `invalidRequest`
 */
export function readAccounts(system: RootFileSystem): readonly string[] {
  return readTable(system, 'etc/passwd')
    .map((fields) => fields.join(':'))
    .filter((line) => line !== '');
}

function unknown(what: string, name: string): Rejection {
  return new Rejection('invalidRequest', `the image has no ${what} "${name}"`, { field: 'image.user' });
}

function numberOf(text: string): number | null {
  return /^[0-9]{1,10}$/.test(text) && Number(text) <= ID_MAX ? Number(text) : null;
}

/**
 * Returns the fields of each line of /etc/passwd or /etc/group, or no lines if the image lacks the file.
 * @throws Rejection `invalidRequest` if the image has something else in their place, or a system error
 */
function readTable(system: RootFileSystem, path: string): readonly (readonly string[])[] {
  try {
    const text = readTableFile(resolveToHostPath(system, path));
    if (text === null) throw unreadable(path);
    return text.split('\n').map((line) => line.split(':'));
  } catch (error) {
    const code = errorCode(error);
    if (code === 'ENOENT' || code === 'ENOTDIR') return [];
    throw UNREADABLE.has(code) ? unreadable(path) : error;
  }
}

function unreadable(path: string): Rejection {
  const limit = TABLE_BYTES_MAX / 1024 / 1024;
  return new Rejection('invalidRequest', `/${path} of the image must be a file of at most ${limit} MiB`, {
    field: 'image',
  });
}

/** Returns the text of a file, or null if it is not a regular file or is too large. */
function readTableFile(path: string): string | null {
  const file = openSync(path, OPEN_FLAGS);
  try {
    const stats = fstatSync(file);
    return stats.isFile() && stats.size <= TABLE_BYTES_MAX ? readFileSync(file, 'utf8') : null;
  } finally {
    closeSync(file);
  }
}
