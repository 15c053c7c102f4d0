import { join } from 'node:path';
import { fileVersion } from './image-calls.ts';

/** In the folder of each storage driver: the names of the images, and a folder with a file for each image. */
const NAMES = 'repositories.json';
const IMAGES = 'imagedb/content/sha256';

/** The files in which a docker daemon of this machine records its images. They show when these have changed. */
export class DockerRecords {
  readonly #folder: string;
  /** Null until an image was found. The daemon may have no such files, as with containerd's storage, or be remote. */
  #isLocal: boolean | null = null;

  /** @param root the folder of the daemon @param driver the name of its storage driver */
  constructor({ root, driver }: { readonly root: string; readonly driver: string }) {
    this.#folder = join(root, 'image', driver);
  }

  /** @param id an image of the daemon; its file proves that the folder belongs to this daemon */
  async find(id: string): Promise<void> {
    this.#isLocal ??= (await fileVersion(join(this.#folder, IMAGES, id))) !== null;
  }

  /** See `ImageEngine.version`. */
  async version(): Promise<string | null> {
    if (this.#isLocal !== true) return null;
    const versions = await Promise.all([NAMES, IMAGES].map((path) => fileVersion(join(this.#folder, path))));
    return versions.includes(null) ? null : versions.join('\n');
  }
}
