import { basename, dirname } from 'node:path';
import { askGit } from './git.ts';

const ENV_FILE = /^(?:\.env(?:\..+|rc)?|.+\.env)$/;
/** Git is started once for each file, because each may be in another repository. */
const CHECKED_FILES = 100;

/** Collects the `.env` files of an upload. One that its owner keeps out of git is likely to hold secrets. */
export class IgnoredEnvFiles {
  readonly #candidates: string[] = [];

  /** @param path the path of an uploaded file on the disk */
  note(path: string): void {
    if (this.#candidates.length < CHECKED_FILES && ENV_FILE.test(basename(path))) this.#candidates.push(path);
  }

  /** Yields the noted files that git ignores. */
  async *find(): AsyncGenerator<string, void> {
    for (const path of this.#candidates) {
      // A repository's configuration can name any program as its monitor, which git would start.
      const args = ['-c', 'core.fsmonitor=', 'check-ignore', '--', `./${basename(path)}`];
      if ((await askGit(dirname(path), args)) !== null) yield path;
    }
  }
}
