import { readFileSync } from 'node:fs';
import { userInfo } from 'node:os';

/** Ids that a user may give to processes in its user namespaces, besides its own. */
export interface IdRange {
  readonly first: number;
  readonly count: number;
}

export interface SubordinateIds {
  readonly users: readonly IdRange[];
  readonly groups: readonly IdRange[];
}

/** Images use ids up to 65534. */
const IDS_MIN = 65_536;
/** Below are the ids that systems give to users. */
const FIRST_FREE = 100_000;

/** Those of the user of this process; a string describes what is missing. */
export function findSubordinateIds(): SubordinateIds | string {
  const uid = process.getuid?.() ?? 0;
  let name: string;
  try {
    name = userInfo().username;
  } catch {
    return `the user ${uid} of the node has no name in /etc/passwd`;
  }
  return subordinateIdsOf({ uid, name }, { users: read('/etc/subuid'), groups: read('/etc/subgid') });
}

/** @param tables with a line `OWNER:FIRST:COUNT` for each range */
export function subordinateIdsOf(
  { uid, name }: { readonly uid: number; readonly name: string },
  tables: { readonly users: string; readonly groups: string },
): SubordinateIds | string {
  const [users, groups] = [parseTable(tables.users), parseTable(tables.groups)];
  const isOwn = ({ owner }: Entry): boolean => owner === name || owner === String(uid);
  const found = { users: withoutOverlap(users.filter(isOwn)), groups: withoutOverlap(groups.filter(isOwn)) };
  if (countOf(found.users) >= IDS_MIN && countOf(found.groups) >= IDS_MIN) return found;
  const first = Math.max(FIRST_FREE, ...[...users, ...groups].map((range) => range.first + range.count));
  const range = `${first}-${first + IDS_MIN - 1}`;
  return `its user has no subordinate ids for containers; add them: usermod --add-subuids ${range} --add-subgids ${range} ${name}`;
}

/** Sorted. A table may have ids of a user twice, by its name and by its number, but the system assigns each only once. */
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

export function countOf(ranges: readonly IdRange[]): number {
  return ranges.reduce((sum, { count }) => sum + count, 0);
}

/**
 * The arguments of `newuidmap` and `newgidmap`: 0 is the caller itself, and the others follow in the order of their
 * numbers, as podman does it. Images that it has stored belong to these ids.
 */
export function mappingOf(own: number, ranges: readonly IdRange[]): readonly string[] {
  let next = 1;
  const others = ranges.flatMap(({ first, count }) => {
    const inside = next;
    next += count;
    return [inside, first, count];
  });
  return [0, own, 1, ...others].map(String);
}

interface Entry extends IdRange {
  readonly owner: string;
}

function parseTable(text: string): readonly Entry[] {
  return text.split('\n').flatMap((line) => {
    const [, owner = '', first, count] = /^([^:#]+):(\d+):(\d+)\s*$/.exec(line) ?? [];
    return first === undefined ? [] : [{ owner, first: Number(first), count: Number(count) }];
  });
}

/** Empty for a system without the file. */
function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
