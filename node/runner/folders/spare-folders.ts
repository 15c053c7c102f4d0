import { randomBytes } from 'node:crypto';
import { lstatSync, readdirSync, renameSync, unlinkSync } from 'node:fs';
import type { Stats } from 'node:fs';
import { assert, errorCode } from '../../../src/base/errors.ts';
import {
  FILE_MODE,
  OPEN_FOLDER_MODE,
  OWN_FOLDER_MODE,
  type AttemptLayout,
} from '../../platform/attempts/attempt-layout.ts';
import type { FolderContent, WorkFolder } from './attempt-folder.ts';
import { OUTCOME_BYTES } from './outcome-file.ts';
import type { Remover } from './remover.ts';

/** As many as may be needed at once. */
const SPARES_MAX = 256;
/** Folders whose names start with it are removed when the next runner process starts. */
export const SPARE_PREFIX = 'spare-';
/**
 * File system timestamps may lag by ten milliseconds. If a folder changed more recently than this, a later change might
 * get the same timestamp.
 */
const SETTLED_MS = 50;

type OutcomePlace = 'inFolder' | 'elsewhere';

/**
 * Reuses the complete folders of attempts that wrote nothing. A rename costs a tenth of creating a folder with its
 * files, and much less on file systems that are slow to reuse recently freed space. The caller must ensure that no
 * process still uses the folder.
 */
export interface SpareFolders {
  /**
   * @returns null if there is no spare folder
   * @throws a system error; `alreadyExists` is true for it when the attempt already has a folder
   */
  take(layout: AttemptLayout, work: WorkFolder): FolderContent | null;
  /**
   * Restores the initial state of a folder, except for the outcome and possibly without a work folder.
   * @param outcome whether the folder must contain one
   * @returns false when it contains other files or there are enough spare folders
   * @throws a system error
   */
  restore(layout: AttemptLayout, outcome: OutcomePlace): boolean;
  /** Makes a restored folder with an outcome available again. @throws a system error */
  add(layout: AttemptLayout): void;
  /**
   * Makes a restored folder without an outcome available. It keeps its name for the rest of this turn of the event
   * loop, so that a successor takes it with a single rename.
   */
  passOn(layout: AttemptLayout): void;
}

/** The ctime of a folder when it was known to be empty; NaN when the change was too recent to rely on it. */
type EmptySince = number;

interface Emptied {
  /** Null when the work folder was removed because it contained files. */
  readonly work: EmptySince | null;
  readonly outputs: EmptySince;
  readonly tmp: EmptySince;
}

interface Spare {
  path: string;
  readonly emptied: Emptied;
}

export function createSpareFolders(
  { remover }: { readonly remover: Remover },
  { folder }: { readonly folder: string },
): SpareFolders {
  const whole: Spare[] = [];
  const withoutWork: Spare[] = [];
  const emptied = new WeakMap<AttemptLayout, Emptied>();
  /** A random part, because spare folders of an earlier runner process may not be removed yet. */
  const prefix = `${SPARE_PREFIX}${randomBytes(4).toString('hex')}`;
  /** Those that still have the name of their last attempt. */
  const named = new Set<Spare>();
  let made = 0;

  function next(work: WorkFolder): Spare | undefined {
    return work === 'wanted' ? (whole.pop() ?? withoutWork.pop()) : (withoutWork.pop() ?? whole.pop());
  }

  function keep(spare: Spare): void {
    (spare.emptied.work === null ? withoutWork : whole).push(spare);
  }

  function newPath(): string {
    made += 1;
    return `${folder}/${prefix}-${made}`;
  }

  function emptiedOf(layout: AttemptLayout): Emptied {
    const state = emptied.get(layout);
    assert(state !== undefined, 'a folder is restored before it is released');
    return state;
  }

  /** Readers of a log take the absence of its folder as its end. */
  function renameNamed(): void {
    for (const spare of named) {
      const { path } = spare;
      spare.path = newPath();
      try {
        renameSync(path, spare.path);
      } catch {
        // `take` skips it.
        remover.remove(path);
      }
    }
    named.clear();
  }

  return {
    take(layout, work) {
      for (let spare = next(work); spare !== undefined; spare = next(work)) {
        try {
          renameSync(spare.path, layout.root);
          named.delete(spare);
          emptied.set(layout, spare.emptied);
          return spare.emptied.work === null ? 'withoutWork' : 'complete';
        } catch (error) {
          // Any other error means that this spare folder is unusable: it was removed, or its disk fails.
          if (!alreadyExists(error)) continue;
          keep(spare);
          throw error;
        }
      }
      return null;
    },
    restore(layout, outcome) {
      if (whole.length + withoutWork.length >= SPARES_MAX || !hasUsualFiles(layout, outcome)) return false;
      const before = emptied.get(layout);
      const outputs = emptySince(layout.outputs, OPEN_FOLDER_MODE, before?.outputs);
      const tmp = emptySince(layout.tmp, OWN_FOLDER_MODE, before?.tmp);
      if (outputs === null || tmp === null) return false;
      const work = emptySince(layout.work, OPEN_FOLDER_MODE, before?.work);
      if (work === null && !remover.remove(layout.work)) return false;
      emptied.set(layout, { work, outputs, tmp });
      return true;
    },
    add(layout) {
      const path = newPath();
      renameSync(layout.root, path);
      renameSync(`${path}/outcome`, `${path}/unused`);
      keep({ path, emptied: emptiedOf(layout) });
    },
    passOn(layout) {
      const spare = { path: layout.root, emptied: emptiedOf(layout) };
      keep(spare);
      if (named.add(spare).size === 1) setImmediate(renameNamed);
    },
  };
}

/** Spare folders of an earlier runner process are not reused, because its remaining processes may have them open. */
export function isSpareFolder(name: string): boolean {
  return name.startsWith(SPARE_PREFIX);
}

/** Whether the error means that the target folder already exists. */
export function alreadyExists(error: unknown): boolean {
  const code = errorCode(error);
  return code === 'EEXIST' || code === 'ENOTEMPTY';
}

const NAMES = new Set(['outputs', 'stderr', 'stdout', 'tmp', 'work']);
/** Files that only some attempts have; the next attempt must not find them. */
const TRANSIENT_NAMES = new Set(['meta', 'stdin', 'unused']);

/** Removes the optional files. @returns false when there are other files, or expected ones have changed */
function hasUsualFiles({ root, stdout, stderr, outcome }: AttemptLayout, place: OutcomePlace): boolean {
  const names = readdirSync(root).filter((name) => place === 'elsewhere' || name !== 'outcome');
  const transient = names.filter((name) => TRANSIENT_NAMES.has(name));
  if (names.length - transient.length !== NAMES.size) return false;
  if (!names.every((name) => NAMES.has(name) || TRANSIENT_NAMES.has(name))) return false;
  if (!isFile(stdout, 0) || !isFile(stderr, 0)) return false;
  if (place === 'inFolder' && !isFile(outcome, OUTCOME_BYTES)) return false;
  for (const name of transient) unlinkSync(`${root}/${name}`);
  return true;
}

/**
 * The ctime of a folder cannot be set by users, so a folder with the same ctime as when it was empty is still empty.
 * @returns null when the folder is not in its initial state
 */
function emptySince(path: string, mode: number, before: EmptySince | null = null): EmptySince | null {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (!stats?.isDirectory() || modeOf(stats) !== mode) return null;
  if (stats.ctimeMs === before) return before;
  // Another user had it, as which the next job need not run.
  if (stats.uid !== process.getuid?.()) return null;
  if (readdirSync(path).length > 0) return null;
  return Date.now() - stats.ctimeMs > SETTLED_MS ? stats.ctimeMs : Number.NaN;
}

function isFile(path: string, size: number): boolean {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  return stats?.isFile() === true && modeOf(stats) === FILE_MODE && stats.size === size && stats.nlink === 1;
}

function modeOf({ mode }: Stats): number {
  return mode & 0o7777;
}
