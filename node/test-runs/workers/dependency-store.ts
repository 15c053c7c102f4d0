import { hash, randomUUID } from 'node:crypto';
import { chmodSync, constants, copyFileSync, lstatSync, renameSync, type Stats, utimesSync } from 'node:fs';
import { mkdir, readdir, rm, stat, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { LIMITS } from '../../../src/base/limits.ts';
import { projectCache, trimProjectCache, UNUSED_MS } from '../project/project-cache.ts';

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

  /** It stays in the user's cache for later runs if the workers' folder, `temporary`, is on the same file system. */
  static async open(root: string, env: NodeJS.ProcessEnv, temporary: string): Promise<DependencyStore> {
    const all = projectCache(env, 'test-dependencies');
    const own = join(all, hash('sha256', root).slice(0, 32));
    const cached = await useCache(all, own, temporary).catch(() => false);
    const folder = cached ? own : join(temporary, 'dependencies');
    await mkdir(folder, { recursive: true });
    return new DependencyStore(folder);
  }

  /** @returns the path of the copy */
  add(source: string, { dev, ino, size, mode, mtimeMs, ctimeMs }: Stats): string {
    const name = `${dev}-${ino}-${size}-${ctimeMs}`;
    const path = `${this.#folder}/${name}`;
    this.#used.add(name);
    // Root can write to a read-only file.
    const found = lstatSync(path, { throwIfNoEntry: false });
    if (found?.size === size && Math.abs(found.mtimeMs - mtimeMs) < 1 && (found.mode & 0o777) === (mode & 0o555))
      return path;
    const part = `${path}.${randomUUID()}`;
    copyWithTime(source, part, { mode: mode & 0o555, mtimeMs });
    renameSync(part, path);
    return path;
  }

  /** Removes the copies that no run uses. Linking changes the ctime, and a starting run may need one without links. */
  async trim(): Promise<void> {
    for (const name of await readdir(this.#folder).catch(() => [])) {
      const stats = this.#used.has(name) ? null : await stat(join(this.#folder, name)).catch(() => null);
      if (stats?.nlink === 1 && Date.now() - stats.ctimeMs > UNUSED_MS)
        await rm(join(this.#folder, name), { force: true });
    }
  }
}

/** Compilers compare the times of files. */
export function copyWithTime(source: string, target: string, { mode, mtimeMs }: Pick<Stats, 'mode' | 'mtimeMs'>): void {
  copyFileSync(source, target, constants.COPYFILE_FICLONE);
  chmodSync(target, mode & 0o777);
  utimesSync(target, mtimeMs / 1000, mtimeMs / 1000);
}

async function useCache(all: string, own: string, temporary: string): Promise<boolean> {
  await mkdir(all, { recursive: true, mode: 0o700 });
  if ((await stat(all)).dev !== (await stat(temporary)).dev) return false;
  await mkdir(own, { recursive: true });
  await utimes(own, new Date(), new Date());
  await trimProjectCache(all, LIMITS.testDependenciesTtlMs);
  return true;
}
