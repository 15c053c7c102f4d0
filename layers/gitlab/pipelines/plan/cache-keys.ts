import { createHash, hash } from 'node:crypto';
import type { Variables } from '../../rules/job/variables.ts';
import type { RepositoryFiles } from '../config/config.ts';
import type { CacheKeyword } from './keywords.ts';
import { globMatcher } from './path-patterns.ts';

const DEFAULT_KEY = 'default';

/** Computes the keys of caches, and reads each list of files only once. */
export class CacheKeys {
  readonly #repository: RepositoryFiles;
  readonly #hashes = new Map<string, Promise<string>>();

  constructor(repository: RepositoryFiles) {
    this.#repository = repository;
  }

  /**
   * Returns the key of a cache. `files_commits` hashes the content just as `files` does, because the changes of a
   * working copy have no commit.
   * @param index the position of the cache among those of its job
   */
  async keyOf({ key = DEFAULT_KEY }: CacheKeyword, index: number, variables: Variables): Promise<string> {
    if (typeof key !== 'object') return String(key);
    const globs = (key.files ?? key.files_commits ?? []).map((glob) => variables.expandKnown(glob));
    const digest = await this.#hashes.getOrInsertComputed(globs.join('\0'), () => this.#hashFiles(globs));
    // The default prefix separates caches that would otherwise share a key, because their files are equal or missing.
    const prefix = key.prefix ?? `${index}_${hash('sha256', globs.join('\0')).slice(0, 8)}`;
    return `${prefix}-${digest}`;
  }

  async #hashFiles(globs: readonly string[]): Promise<string> {
    const matchers = globs.map((glob) => globMatcher(glob.replace(/^\.\//, '')));
    const paths = (await this.#repository.paths()).filter((path) => matchers.some((matches) => matches(path)));
    if (paths.length === 0) return DEFAULT_KEY;
    const digest = createHash('sha256');
    for (const path of paths) digest.update(`${path}\0${hash('sha256', (await this.#repository.read(path)) ?? '')}`);
    return digest.digest('hex');
  }
}
