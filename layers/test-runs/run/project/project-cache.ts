import { hash, randomUUID } from 'node:crypto';
import { chmodSync, constants, copyFileSync, lstatSync, renameSync, type Stats, utimesSync } from 'node:fs';
import { mkdir, readdir, rm, stat, utimes } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { LIMITS } from '../../../../src/base/limits.ts';
import { trimUserCache, userCache } from '../../../../node/client/user-cache.ts';

/** How long an entry is kept after its last use, because a run may still need it. */
export const UNUSED_MS = 60 * 60 * 1000;

/** Removes the entries that have expired, and the oldest ones beyond `testCachedProjects`. */
export function trimProjectCache(folder: string, ttlMs: number): Promise<void> {
  return trimUserCache(folder, { entries: LIMITS.testCachedProjects, ttlMs, inUseMs: UNUSED_MS });
}

/** Creates the folder of a project in a cache, marks it as used, and trims the others. */
export async function openCacheEntry(folder: string): Promise<string> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await utimes(folder, new Date(), new Date());
  await trimProjectCache(dirname(folder), LIMITS.testDependenciesTtlMs);
  return folder;
}

/**
 * Read-only copies of the dependencies of one project, which the workers of this machine link to. A link to the user's
 * own file would let a test change it. Runs may use a store at the same time.
 */
export class DependencyStore {
  readonly #folder: string;
  readonly #used = new Set<string>();

  private constructor(folder: string) {
    this.#folder = folder;
  }

  /**
   * Opens the store of a project. It stays in the user's cache for later runs if the workers' folder, `temporary`, is
   * on the same file system.
   */
  static async open(root: string, env: NodeJS.ProcessEnv, temporary: string): Promise<DependencyStore> {
    const own = join(userCache(env, 'test-dependencies'), hash('sha256', root).slice(0, 32));
    // Without a usable cache, the store lasts for this run only.
    const cached = await openCacheEntry(own).catch(() => null);
    const canLink = cached !== null && (await stat(cached)).dev === (await stat(temporary)).dev;
    const folder = canLink ? cached : join(temporary, 'dependencies');
    await mkdir(folder, { recursive: true });
    return new DependencyStore(folder);
  }

  /**
   * Adds a read-only copy of a file unless the store has one, and returns its path.
   * @param copy writes the copy, which must keep the size
   */
  add(source: string, { dev, ino, size, mode, mtimeMs, ctimeMs }: Stats, copy = clone): string {
    const name = `${dev}-${ino}-${size}-${ctimeMs}`;
    const path = `${this.#folder}/${name}`;
    this.#used.add(name);
    // An existing copy is checked, because root can write to a read-only file.
    const found = lstatSync(path, { throwIfNoEntry: false });
    if (found?.size === size && Math.abs(found.mtimeMs - mtimeMs) < 1 && (found.mode & 0o777) === (mode & 0o555))
      return path;
    const part = `${path}.${randomUUID()}`;
    copyWithTime(source, part, { mode: mode & 0o555, mtimeMs }, copy);
    renameSync(part, path);
    return path;
  }

  /**
   * Removes the copies that no run uses. A copy without links stays for a while, because a starting run may need it.
   * Its ctime, which linking changes, shows when it was last used.
   */
  async trim(): Promise<void> {
    // Another run may have removed the folder, which leaves nothing to trim.
    for (const name of await readdir(this.#folder).catch(() => [])) {
      // Another run may remove a copy at the same time.
      const stats = this.#used.has(name) ? null : await stat(join(this.#folder, name)).catch(() => null);
      if (stats?.nlink === 1 && Date.now() - stats.ctimeMs > UNUSED_MS)
        await rm(join(this.#folder, name), { force: true });
    }
  }
}

/** Copies a file with its mode and its modification time, because compilers compare the times of files. */
export function copyWithTime(
  source: string,
  target: string,
  kept: Pick<Stats, 'mode' | 'mtimeMs'>,
  copy = clone,
): void {
  copy(source, target);
  chmodSync(target, kept.mode & 0o777);
  utimesSync(target, kept.mtimeMs / 1000, kept.mtimeMs / 1000);
}

function clone(source: string, target: string): void {
  copyFileSync(source, target, constants.COPYFILE_FICLONE);
}
