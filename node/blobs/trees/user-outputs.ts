import { closeSync, constants, openSync, readlinkSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { invalid } from '../../../src/content/cas/directory.ts';
import { assert } from '../../../src/base/errors.ts';
import { foldersOf } from './find-outputs.ts';
import type { OutputPlaces } from '../api/job-trees.ts';
import { type Inspector, listFolder } from './inspector.ts';
import { describeAt, type ScannedEntry } from './scan-folder.ts';

const OPEN_FOLDER = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;

/**
 * Looks at the outputs of a job that ran as another user than this process. Processes of that user may still replace a
 * folder by a link to one that only this process can read, so each folder and file is opened first, and then it is
 * checked where that one is. Only for Linux, as such jobs are.
 */
export class UserOutputs implements Inspector {
  /** Where the folders of the job are, and the same without symbolic links. */
  readonly #roots: readonly { readonly path: string; readonly real: string }[];

  /** @throws a system error */
  constructor(places: Pick<OutputPlaces, 'work' | 'outputs'>) {
    // Only the user of this process can replace these folders themselves.
    this.#roots = foldersOf(places).map((path) => ({ path, real: join(realpathSync(dirname(path)), basename(path)) }));
  }

  /** @throws Rejection `invalidTree` for a folder that was replaced; a system error */
  list(source: string, path: string): readonly ScannedEntry[] {
    return this.#within(source, (folder) => listFolder(source, path, folder));
  }

  /** As `describeAt`. @throws Rejection `invalidTree` if a folder above it was replaced; a system error */
  describe(source: string, path: string): ScannedEntry {
    return this.#within(dirname(source), (folder) => describeAt(source, path, join(folder, basename(source))));
  }

  /** @throws Rejection `invalidTree` unless the open file or folder is at this path, without symbolic links */
  expectAt(file: number, path: string): void {
    const root = this.#roots.find((folder) => path === folder.path || path.startsWith(`${folder.path}/`));
    assert(root !== undefined, 'only the outputs of the job are inspected');
    const inside = path.slice(root.path.length);
    if (readlinkSync(pathOf(file)) === root.real + inside) return;
    throw invalid(`${inside.slice(1)} was replaced while it was read`);
  }

  /** @param look gets a path that leads to the folder even if another one is in its place by now */
  #within<Result>(path: string, look: (folder: string) => Result): Result {
    const file = openSync(path, OPEN_FOLDER);
    try {
      this.expectAt(file, path);
      return look(pathOf(file));
    } finally {
      closeSync(file);
    }
  }
}

/** Leads to an open file, wherever it is. */
export function pathOf(file: number): string {
  return `/proc/self/fd/${file}`;
}
