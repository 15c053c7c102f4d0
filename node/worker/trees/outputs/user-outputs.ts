import { closeSync, constants, openSync, readlinkSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { invalidTreeError } from '../../../../src/content/cas/directory.ts';
import { assert } from '../../../../src/base/errors.ts';
import { jobFolders } from './find-outputs.ts';
import type { OutputLocations } from '../../../blobs/index.ts';
import { type Inspector, listFolder } from './inspector.ts';
import { describeAt, type ScannedEntry } from '../../../blobs/trees/index.ts';

const OPEN_FOLDER = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;

/**
 * Inspects the outputs of a job that ran as a different user than this process. Processes of that user may still
 * replace a folder with a link to one that only this process can read. Each folder and file is therefore opened first,
 * and then the location of the open file is checked. This works only on Linux, as do such jobs.
 */
export class UserOutputs implements Inspector {
  /** The paths of the job's folders, as given and without symbolic links. */
  readonly #roots: readonly { readonly path: string; readonly real: string }[];

  /** @throws a system error */
  constructor(places: Pick<OutputLocations, 'work' | 'outputs'>) {
    // Only the user of this process can replace these folders themselves.
    this.#roots = jobFolders(places).map((path) => ({ path, real: join(realpathSync(dirname(path)), basename(path)) }));
  }

  /** @throws Rejection `invalidTree` for a folder that was replaced; a system error */
  list(source: string, path: string): readonly ScannedEntry[] {
    return this.#within(source, (folder) => listFolder(source, path, folder));
  }

  /**
   * Describes one entry, as `describeAt` does.
   * @throws Rejection `invalidTree` if a folder above the entry was replaced; a system error
   */
  describe(source: string, path: string): ScannedEntry {
    return this.#within(dirname(source), (folder) => describeAt(source, path, join(folder, basename(source))));
  }

  /**
   * Checks that an open file or folder is at this path, without symbolic links.
   * @throws Rejection `invalidTree`
   */
  expectAt(file: number, path: string): void {
    const root = this.#roots.find((folder) => path === folder.path || path.startsWith(`${folder.path}/`));
    assert(root !== undefined, 'only the outputs of the job are inspected');
    const inside = path.slice(root.path.length);
    if (readlinkSync(descriptorPath(file)) === root.real + inside) return;
    throw invalidTreeError(`${inside.slice(1)} was replaced while it was read`);
  }

  /**
   * Opens and checks a folder, and calls `look` with a path that leads to it even if another folder has replaced it
   * since.
   */
  #within<Result>(path: string, look: (folder: string) => Result): Result {
    const file = openSync(path, OPEN_FOLDER);
    try {
      this.expectAt(file, path);
      return look(descriptorPath(file));
    } finally {
      closeSync(file);
    }
  }
}

/** Returns a path that leads to an open file, wherever that file is. */
export function descriptorPath(file: number): string {
  return `/proc/self/fd/${file}`;
}
