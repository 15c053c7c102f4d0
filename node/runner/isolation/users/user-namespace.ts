import { openSync, readFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { errorMessage } from '../../../../src/base/errors.ts';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { readTextOrEmpty } from '../../../platform/fs/files.ts';
import { DEFAULT_PATH } from '../../launch/job-environment.ts';
import { findCommand } from '../../system/find-command.ts';
import { NSENTER } from './job-account.ts';

const HOLD = shellCode(readFileSync(new URL('./hold-user-namespace.sh', import.meta.url), 'utf8'));

/** The minimum number of subordinate ids. Images use ids up to 65534. */
const IDS_MIN = 65_536;
/** The lowest subordinate id that is suggested. Systems give lower ids to users. */
const FIRST_FREE = 100_000;

/**
 * Starts a command that writes a pid and continues until its input is closed.
 * @throws Error with what it wrote to its standard error if it ended before
 */
export type StartNamespaceHolder = (
  command: readonly string[],
) => Promise<{ readonly pid: number; readonly end: () => void }>;

export interface UserNamespace {
  /** The beginning of a command that runs the rest there, as long as this process is running. */
  readonly within: readonly string[];
  /** How many users and groups it has. */
  readonly ids: number;
}

/** Ids that a user may give to processes in its user namespaces, besides its own. */
export interface IdRange {
  readonly first: number;
  readonly count: number;
}

export interface SubordinateIds {
  readonly users: readonly IdRange[];
  readonly groups: readonly IdRange[];
}

interface Entry extends IdRange {
  readonly owner: string;
}

/**
 * Opens a user namespace in which a process of this user is root, and can switch to other users, as the programs of an
 * image do. To the machine those are subordinate ids of this user. This process keeps the namespace open, but cannot
 * enter it itself, because it has several threads.
 * @returns a string that describes what is missing if there can be none here
 */
export async function openUserNamespace(hold: StartNamespaceHolder): Promise<UserNamespace | string> {
  for (const name of ['newuidmap', 'newgidmap']) {
    const found = findCommand(name, { path: DEFAULT_PATH, cwd: '/' });
    if (found.kind !== 'found') return `install uidmap or shadow-utils, which provide ${name}`;
  }
  const ids = findSubordinateIds();
  if (typeof ids === 'string') return ids;
  const uid = process.getuid?.() ?? 0;
  const gid = process.getgid?.() ?? 0;
  const mappings = [idMapArguments(uid, ids.users), idMapArguments(gid, ids.groups)].map((mapping) =>
    mapping.join(' '),
  );
  try {
    const { pid, end } = await hold(['/bin/sh', '-c', HOLD, 'sh', ...mappings]);
    try {
      const namespace = openSync(`/proc/${pid}/ns/user`, 'r');
      const within = [NSENTER, `--user=/proc/${process.pid}/fd/${namespace}`, '--setuid', '0', '--setgid', '0', '--'];
      return { within, ids: 1 + Math.min(countIds(ids.users), countIds(ids.groups)) };
    } finally {
      end();
    }
  } catch (error) {
    const [reason] = errorMessage(error).split('\n');
    return `this machine does not let the node give its subordinate ids to containers, see docs/operations/isolation-setup.md (${reason})`;
  }
}

/** Returns the subordinate ids of this process's user, or a string that describes what is missing. */
function findSubordinateIds(): SubordinateIds | string {
  const uid = process.getuid?.() ?? 0;
  let name: string;
  try {
    name = userInfo().username;
  } catch {
    return `the user ${uid} of the node has no name in /etc/passwd`;
  }
  return selectSubordinateIds(
    { uid, name },
    { users: readTextOrEmpty('/etc/subuid'), groups: readTextOrEmpty('/etc/subgid') },
  );
}

/**
 * Returns the subordinate ids of a user, or advice if there are too few.
 * @param tables texts with a line `OWNER:FIRST:COUNT` for each range
 */
export function selectSubordinateIds(
  { uid, name }: { readonly uid: number; readonly name: string },
  tables: { readonly users: string; readonly groups: string },
): SubordinateIds | string {
  const users = parseTable(tables.users);
  const groups = parseTable(tables.groups);
  const isOwn = ({ owner }: Entry): boolean => owner === name || owner === String(uid);
  const found = { users: withoutOverlap(users.filter(isOwn)), groups: withoutOverlap(groups.filter(isOwn)) };
  if (countIds(found.users) >= IDS_MIN && countIds(found.groups) >= IDS_MIN) return found;
  const first = Math.max(FIRST_FREE, ...[...users, ...groups].map((range) => range.first + range.count));
  const range = `${first}-${first + IDS_MIN - 1}`;
  return `its user has no subordinate ids for containers; add them: usermod --add-subuids ${range} --add-subgids ${range} ${name}`;
}

/**
 * Sorts ranges and removes their overlaps. A table may list ids twice, under the user's name and number, but the system
 * assigns each only once.
 */
function withoutOverlap(ranges: readonly IdRange[]): readonly IdRange[] {
  let end = 0;
  return ranges
    .toSorted((a, b) => a.first - b.first)
    .flatMap((range) => {
      const first = Math.max(range.first, end);
      end = Math.max(range.first + range.count, end);
      return end > first ? [{ first, count: end - first }] : [];
    });
}

function countIds(ranges: readonly IdRange[]): number {
  return ranges.reduce((sum, { count }) => sum + count, 0);
}

/**
 * Returns the arguments of `newuidmap` and `newgidmap`. The id 0 is the caller itself, and the others follow in the
 * order of their numbers. podman maps them in the same way, and the images that it has stored belong to these ids.
 */
export function idMapArguments(own: number, ranges: readonly IdRange[]): readonly string[] {
  let next = 1;
  const others = ranges.flatMap(({ first, count }) => {
    const inside = next;
    next += count;
    return [inside, first, count];
  });
  return [0, own, 1, ...others].map(String);
}

function parseTable(text: string): readonly Entry[] {
  return text.split('\n').flatMap((line) => {
    const [, owner = '', first, count] = /^([^:#]+):(\d+):(\d+)\s*$/.exec(line) ?? [];
    return first === undefined ? [] : [{ owner, first: Number(first), count: Number(count) }];
  });
}
