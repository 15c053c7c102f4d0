import { createHash } from 'node:crypto';
import { mkdir, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../../../src/base/errors.ts';
import { architectureOf } from '../../../src/content/images/platform.ts';
import { type ImageEngineCall, removePodmanImage } from './image-calls.ts';

const NAME = 'quorate-left';
/** The path, and so the name, of an image while it is loaded from a folder. */
export const LOADING_IMAGE_NAME = 'quorate-loading';
const UNFINISHED = [NAME, LOADING_IMAGE_NAME].map((name) => `localhost/${name}:latest`);

interface Layer {
  readonly id: string;
  readonly parent?: string;
  readonly 'diff-digest'?: string;
  readonly 'diff-size'?: number;
}

interface Image {
  readonly names?: readonly string[] | null;
  readonly layer?: string;
  readonly 'mapped-layers'?: readonly string[] | null;
}

/**
 * Removes incompletely pulled or loaded images and their layers. Podman keeps these leftovers for the next pull and
 * never removes them, even on a full disk. Podman removes layers only together with an image, so a dummy image is first
 * created from the leftover layers.
 */
export class LeftoverLayers {
  readonly #call: ImageEngineCall;
  readonly #storage: string;
  readonly #temporary: string;
  #pulling = 0;
  #mayBeLeft = false;
  #removing: Promise<void> = Promise.resolve();

  constructor(
    { call }: { readonly call: ImageEngineCall },
    folders: { readonly storage: string; readonly temporary: string },
  ) {
    this.#call = call;
    this.#storage = folders.storage;
    this.#temporary = folders.temporary;
  }

  /**
   * Runs a pull, and removes what it leaves if it fails. The removal waits for concurrent pulls, which may use the same
   * layers.
   */
  async runPull<Result>(pull: () => Promise<Result>): Promise<Result> {
    await this.#removing;
    this.#pulling += 1;
    try {
      return await pull();
    } catch (error) {
      this.#mayBeLeft = true;
      throw error;
    } finally {
      this.#pulling -= 1;
      if (this.#pulling === 0 && this.#mayBeLeft) await this.remove();
    }
  }

  /** Removes all leftovers. Never rejects, because the removal is repeated after the next pull. */
  async remove(): Promise<void> {
    this.#removing = this.#remove().then(
      () => void (this.#mayBeLeft = false),
      () => void (this.#mayBeLeft = true),
    );
    await this.#removing;
  }

  async #remove(): Promise<void> {
    const layers = await this.#read<Layer>('overlay-layers/layers.json');
    for (const { names } of await this.#read<Image>('overlay-images/images.json')) {
      const unfinished = names?.find((name) => UNFINISHED.includes(name));
      if (unfinished !== undefined) await removePodmanImage(this.#call, unfinished);
    }
    const images = await this.#read<Image>('overlay-images/images.json');
    const used = new Set([
      ...images.flatMap(({ layer, 'mapped-layers': mapped }) => [layer, ...(mapped ?? [])]),
      ...layers.map(({ parent }) => parent),
    ]);
    for (const last of layers.filter(({ id }) => !used.has(id))) {
      await using folder = await mkdtempDisposable(join(this.#temporary, 'left-'));
      await writeImage(join(folder.path, NAME), chainOf(last, layers));
      // The path becomes the name of the image, which may contain only lower case.
      const id = (await this.#call(['pull', '--quiet', `oci:${NAME}`], { cwd: folder.path })).trim();
      await removePodmanImage(this.#call, id);
    }
  }

  async #read<Entry>(path: string): Promise<readonly Entry[]> {
    try {
      return JSON.parse(await readFile(join(this.#storage, path), 'utf8')) as readonly Entry[];
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return [];
      throw error;
    }
  }
}

/** Returns the ancestors of a layer, followed by the layer. */
function chainOf(last: Layer, layers: readonly Layer[]): readonly Layer[] {
  const before = layers.find(({ id }) => id === last.parent);
  return before === undefined ? [last] : [...chainOf(before, layers), last];
}

/** Writes an image that consists of stored layers, without their contents. */
async function writeImage(folder: string, chain: readonly Layer[]): Promise<void> {
  const type = 'application/vnd.oci.image';
  const blobs = join(folder, 'blobs/sha256');
  await mkdir(blobs, { recursive: true });
  async function add(mediaType: string, value: object): Promise<object> {
    const text = JSON.stringify(value);
    const hash = createHash('sha256').update(text).digest('hex');
    await writeFile(join(blobs, hash), text);
    return { mediaType, digest: `sha256:${hash}`, size: text.length };
  }
  const digests = chain.map((layer) => layer['diff-digest']);
  const config = await add(`${type}.config.v1+json`, {
    architecture: architectureOf(process.arch),
    os: 'linux',
    rootfs: { type: 'layers', diff_ids: digests },
  });
  const layers = chain.map(({ 'diff-size': size = 0 }, index) => ({
    mediaType: `${type}.layer.v1.tar`,
    digest: digests[index],
    size,
  }));
  const manifest = await add(`${type}.manifest.v1+json`, { schemaVersion: 2, config, layers });
  await writeFile(join(folder, 'index.json'), JSON.stringify({ schemaVersion: 2, manifests: [manifest] }));
  await writeFile(join(folder, 'oci-layout'), '{"imageLayoutVersion":"1.0.0"}');
}
