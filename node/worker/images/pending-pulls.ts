import { randomUUID } from 'node:crypto';
import { mkdir, readdir, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../../../src/base/errors.ts';
import { writeDurably } from '../../platform/fs/files.ts';
import type { StoredImage } from './image-engine.ts';
import type { ImageRecord, ImageRecords } from './image-records.ts';

interface PendingPull extends Pick<ImageRecord, 'access'> {
  readonly name: string;
  /** The id of the image that had this name before; null for none. */
  readonly before: string | null;
}

/** The longest time that a pull can take, even if podman or docker continues it in the background. */
const PULL_MS_MAX = 24 * 60 * 60_000;

/**
 * Records pulls in progress, one file each. Podman and docker continue a pull when this node ends or the job is
 * stopped, and could otherwise store an image that has no `ImageRecord`.
 */
export class PendingPulls {
  readonly #records: ImageRecords;
  readonly #folder: string;

  constructor({ records }: { readonly records: ImageRecords }, { folder }: { readonly folder: string }) {
    this.#records = records;
    this.#folder = folder;
  }

  /** Records a pull before it begins, and returns its id once the file is durable. */
  async add(pull: PendingPull): Promise<string> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    const id = randomUUID();
    await writeDurably(join(this.#folder, id), JSON.stringify(pull), 0o600);
    return id;
  }

  /** Forgets a pull. Call it once the pull can no longer store an image without a record. */
  async remove(id: string): Promise<void> {
    await rm(join(this.#folder, id), { force: true });
  }

  async isEmpty(): Promise<boolean> {
    return (await this.#ids()).length === 0;
  }

  /** Adds the missing records of the images that pending pulls have stored. */
  async complete(find: (name: string) => Promise<StoredImage | null>): Promise<void> {
    const pulls = await Promise.all((await this.#ids()).map((id) => this.#read(id)));
    // If two pulls have the same name, it is unknown which one succeeded, so the stricter access is recorded.
    const strictFirst = pulls.flatMap((pull) => pull ?? []).toSorted((a, b) => a.access.localeCompare(b.access));
    for (const { id, at, name, access, before } of strictFirst) {
      const image = await find(name);
      if (image !== null && image.id !== before) {
        if ((await this.#records.get(image.id)) === null) await this.#records.add(image.id, { access, names: [name] });
        await this.remove(id);
      } else if (Date.now() - at > PULL_MS_MAX) await this.remove(id);
    }
  }

  async #ids(): Promise<readonly string[]> {
    // The folder does not exist before the first pull.
    const names = await readdir(this.#folder).catch(() => []);
    return names.filter((name) => !name.includes('.'));
  }

  /** Reads a pull, or returns null if it was removed meanwhile. */
  async #read(id: string): Promise<(PendingPull & { readonly id: string; readonly at: number }) | null> {
    const path = join(this.#folder, id);
    try {
      const [text, { mtimeMs }] = await Promise.all([readFile(path, 'utf8'), stat(path)]);
      return { ...(JSON.parse(text) as PendingPull), id, at: mtimeMs };
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return null;
      throw error;
    }
  }
}
