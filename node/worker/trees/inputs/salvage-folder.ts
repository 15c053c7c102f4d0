// Moves the unchanged files of a job out of its folder. Each folder that has changed is recreated, which drops the
// entries, attributes and flags that the job has added, without the need to detect them.
import { chmodSync, chownSync, mkdirSync, renameSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { FileOwner } from '../../../blobs/index.ts';
import {
  findChangedLeaves,
  type FolderRecord,
  isUntouched,
  restamp,
  Pace,
  stampFolders,
  statFolder,
} from './folder-record.ts';
import { leavesOf, type Outline, remainderOf } from './outlines.ts';

/** What a job has done to a folder, with everything below it. */
type Finding = 'intact' | 'gone' | Changes;

interface Changes {
  /** The files and symbolic links directly in the folder that cannot stay. */
  readonly leaves: ReadonlySet<string>;
  /** The subfolders that are not intact. */
  readonly folders: ReadonlyMap<string, Finding>;
}

interface Move {
  readonly from: string;
  /** A path at which nothing exists. */
  readonly to: string;
  /** The owner of the new folders, as in `LoanTerms`. */
  readonly owner: FileOwner | null;
}

const OWNER_ONLY = 0o700;

/**
 * Moves the unchanged entries of a folder to a new one. No process may change the folder meanwhile.
 * @returns the record of the new folder, or null if none was created because the old one is gone
 * @throws a system error. The contents of both folders are unknown then
 */
export async function salvageFolder(record: FolderRecord, move: Move): Promise<FolderRecord | null> {
  const pace = new Pace();
  const finding = await examine(move.from, record, pace);
  if (finding === 'gone') return null;
  // The top folder stays where it is, because its attempt still needs one.
  const changes = finding === 'intact' ? { leaves: new Set<string>(), folders: new Map() } : finding;
  const left = await rebuild(record, changes, move, pace);
  await stampFolders(move.to, left, pace);
  return left;
}

async function examine(path: string, record: FolderRecord, pace: Pace): Promise<Finding> {
  const found = statFolder(path);
  if (found === null) return 'gone';
  const wasTouched = !isUntouched(found, record);
  // The job may have removed the permissions that reading and moving the entries need.
  if (wasTouched) chmodSync(path, OWNER_ONLY);
  const leaves = await findChangedLeaves(path, record, pace);
  const folders = new Map<string, Finding>();
  for (const [name, inner] of record.folders) {
    const finding = await examine(`${path}/${name}`, inner, pace);
    if (finding !== 'intact') folders.set(name, finding);
    if (pace.isDue()) await nextTurn();
  }
  return wasTouched || leaves.size + folders.size > 0 ? { leaves, folders } : 'intact';
}

async function rebuild(
  record: FolderRecord,
  changes: Changes,
  { from, to, owner }: Move,
  pace: Pace,
): Promise<FolderRecord> {
  mkdirSync(to);
  if (owner !== null) chownSync(to, owner.uid, owner.gid);
  for (const name of leavesOf(record.outline).keys()) {
    if (!changes.leaves.has(name)) renameSync(`${from}/${name}`, `${to}/${name}`);
    if (pace.isDue()) await nextTurn();
  }
  const folders = new Map<string, FolderRecord>();
  for (const [name, inner] of record.folders) {
    const move = { from: `${from}/${name}`, to: `${to}/${name}`, owner };
    const finding = changes.folders.get(name) ?? 'intact';
    if (finding === 'intact') folders.set(name, moveWhole(inner, move));
    else if (finding !== 'gone') folders.set(name, await rebuild(inner, finding, move, pace));
    if (pace.isDue()) await nextTurn();
  }
  return { outline: outlineAfter(record.outline, changes.leaves, folders), folders, stamps: null };
}

function moveWhole(record: FolderRecord, { from, to }: Move): FolderRecord {
  renameSync(from, to);
  restamp(record, to);
  return record;
}

function outlineAfter(before: Outline, absent: ReadonlySet<string>, folders: FolderRecord['folders']): Outline {
  const isWhole =
    absent.size === 0 && before.folders.entries().every(([name, { id }]) => folders.get(name)?.outline.id === id);
  if (isWhole) return before;
  return remainderOf(before, absent, new Map(folders.entries().map(([name, { outline }]) => [name, outline])));
}
