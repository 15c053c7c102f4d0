import { mkdir, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../../../src/base/errors.ts';
import { jsonWithChecksum, parseWithChecksum } from '../../platform/fs/json-checksum.ts';

/** What is known of an image that was pulled for jobs. */
export interface ImageRecord {
  /**
   * Who may use the image. With `credentials`, its registry may refuse it to others, so each job must prove that it has
   * access.
   */
  readonly access: 'everyone' | 'credentials';
  /** The names under which it was pulled for jobs. Empty if this is a copy of an image that others have stored. */
  readonly names: readonly string[];
}

/**
 * Keeps one file for each image that was pulled for jobs, named after the image's id. The file's mtime is the last use.
 * Other images of the machine have no record, and are never removed.
 */
export class ImageRecords {
  readonly #folder: string;

  constructor({ folder }: { readonly folder: string }) {
    this.#folder = folder;
  }

  async get(id: string): Promise<ImageRecord | null> {
    try {
      return parseWithChecksum(await readFile(join(this.#folder, id), 'utf8')) as ImageRecord;
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return null;
      // A crash or the disk may have damaged the file, so the stricter access is assumed.
      if (error instanceof SyntaxError) return { access: 'credentials', names: [] };
      throw error;
    }
  }

  async add(id: string, { access, names }: ImageRecord): Promise<void> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    const all = new Set([...((await this.get(id))?.names ?? []), ...names]);
    await writeFile(join(this.#folder, id), jsonWithChecksum({ access, names: [...all] } satisfies ImageRecord));
  }

  /** Records a use of an image. Returns false if the image has no record. */
  async recordUse(id: string): Promise<boolean> {
    const now = new Date();
    try {
      await utimes(join(this.#folder, id), now, now);
      return true;
    } catch (error) {
      if (errorCode(error) !== 'ENOENT') throw error;
      return false;
    }
  }

  async remove(id: string): Promise<void> {
    await rm(join(this.#folder, id), { force: true });
  }

  /** Returns the ids of all images, the least recently used first. */
  async leastUsed(): Promise<readonly string[]> {
    // The folder does not exist before the first record is added.
    const ids = await readdir(this.#folder).catch(() => []);
    const times = ids.map(async (id) => ({ id, at: (await stat(join(this.#folder, id))).mtimeMs }));
    return (await Promise.all(times)).toSorted((a, b) => a.at - b.at).map(({ id }) => id);
  }
}
