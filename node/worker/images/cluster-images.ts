import { mkdtempDisposable } from 'node:fs/promises';
import { join } from 'node:path';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { shorten } from '../../../src/base/text.ts';
import { type BlobName, formatName, parseName } from '../../../src/content/cas/digest.ts';
import {
  clusterImage,
  isClusterOnly,
  mirroredImage,
  type MirroredReference,
} from '../../../src/content/images/image-name.ts';
import {
  type ImageIndex,
  isForeignLayer,
  type ImageManifest,
  type OciManifest,
  parseManifest,
} from '../../../src/content/images/manifest.ts';
import {
  architectureOf,
  forArchitecture,
  formatPlatform,
  imagesIn,
  isRunnableType,
} from '../../../src/content/images/platform.ts';
import { canonicalName, isDigest } from '../../../src/content/images/repository.ts';
import type { ImageMirror, ImageNames } from '../control/control.ts';
import { fullImageName, readImageMetadata } from './image-engine.ts';
import { type LayoutImage, type LayoutStores, type RunnableImage, writeImageLayout } from './image-layout.ts';

export interface ClusterImagesDependencies extends LayoutStores {
  readonly names: ImageNames;
  readonly mirror: ImageMirror;
}

/** An image in the registry of this cluster. */
export interface ClusterImage {
  /** The name under which this machine stores it. It contains the digest, since tags may be moved. */
  readonly storedAs: string;
  readonly manifest: BlobName;
}

/** An image of another registry that this cluster mirrors. */
export interface MirroredImage extends MirroredReference {
  /**
   * The name under which this machine stores the image. For a tag it is `REGISTRY/PATH:TAG`, as after a direct pull.
   * For a digest it is a name below `STORED_UNDER`.
   */
  readonly storedAs: string;
}

interface ReadManifest extends Omit<LayoutImage, 'storedAs' | 'manifest'> {
  readonly manifest: OciManifest;
}

/** The number of layers that are fetched at once, which is what docker uses. */
const CONCURRENT_FETCHES = 3;
/** An index may list another one, as archives of `docker save` do. */
const NESTED_INDEXES_MAX = 4;
/** The domain of the names under which images are stored. It is reserved, so no registry can have it. */
const STORED_UNDER = 'quorate.invalid';

/** Finds the image of a job in the registry or the mirror of the cluster, and writes it to this machine. */
export class ClusterImages {
  readonly #dependencies: ClusterImagesDependencies;

  constructor(dependencies: ClusterImagesDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Looks up an image in the cluster's registry. Returns null if the image is from elsewhere.
   * @throws Rejection `notFound` if the registry has the repository without this tag, because an image of the same name
   * from elsewhere must not take its place. Also for the name under which an image is stored, since admission does not
   * know whose that is
   */
  async find(image: string): Promise<ClusterImage | null> {
    if (image.startsWith(`${STORED_UNDER}/`))
      throw new Rejection('notFound', `there is no registry ${STORED_UNDER}`, { field: 'image' });
    const wanted = clusterImage(image);
    if (wanted === null) return null;
    const { repository, reference } = wanted;
    const { manifest, hasRepository } = await this.#dependencies.names.find(repository, reference);
    if (manifest !== null) {
      return { storedAs: `${STORED_UNDER}/${canonicalName(repository)}:${manifest.hash}`, manifest };
    }
    // A digest identifies the same image everywhere, so it may be pulled from another registry.
    if (!isClusterOnly(image) && (isDigest(reference) || !hasRepository)) return null;
    throw new Rejection('notFound', `the registry of this cluster has no ${image}`, { field: 'image' });
  }

  /** Returns an image of another registry, or null if this node does not mirror that registry. */
  async findMirrored(image: string): Promise<MirroredImage | null> {
    const full = fullImageName(image);
    const { repository, reference } = mirroredImage(full);
    const { registry, path } = repository;
    if (!(await this.#dependencies.mirror.has(registry))) return null;
    const [tag, hash] = reference.split(':', 2);
    // A container engine names images only by tags, so a digest becomes a tag.
    const storedAs =
      hash === undefined
        ? `${registry}/${path}:${tag}`
        : `${STORED_UNDER}/${registry.replace(':', '_')}/${path}:${hash}`;
    return { storedAs, repository, reference };
  }

  /**
   * Writes the image into a folder in the OCI layout, with its blobs from any member.
   * @param temporary where the folder is made; it is removed after `action`
   */
  async withLayout<Result>(
    wanted: ClusterImage | MirroredImage,
    { temporary, signal }: { readonly temporary: string; readonly signal: AbortSignal },
    action: (folder: string) => Promise<Result>,
  ): Promise<Result> {
    const { storedAs } = wanted;
    const image =
      'manifest' in wanted
        ? await this.#forThisMachine((name) => this.#read(name), wanted.manifest)
        : await this.#fetch(wanted);
    await using parent = await mkdtempDisposable(join(temporary, 'layout-'));
    const folder = join(parent.path, 'image');
    await writeImageLayout(this.#dependencies, { ...image, storedAs }, folder, signal);
    return await action(folder);
  }

  /** Makes the cluster fetch the missing parts of the image. */
  async #fetch({ repository, reference }: MirroredImage): Promise<Omit<LayoutImage, 'storedAs'>> {
    const { mirror } = this.#dependencies;
    const { name } = await mirror.manifest(repository, reference);
    const read = (manifest: BlobName) => mirror.manifest(repository, formatName(manifest));
    const image = await this.#forThisMachine(read, name);
    const { config, layers } = image.manifest;
    const fetches = new Semaphore(CONCURRENT_FETCHES);
    const parts = new Set([config, ...layers.filter((layer) => !isForeignLayer(layer))].map(({ digest }) => digest));
    await Promise.all([...parts].map((part) => fetches.run(() => mirror.provide(repository, 'blob', parseName(part)))));
    return image;
  }

  async #forThisMachine(
    read: (name: BlobName) => Promise<ReadManifest>,
    name: BlobName,
  ): Promise<Omit<LayoutImage, 'storedAs'>> {
    let found = await read(name);
    for (let depth = 0; found.manifest.kind === 'index'; depth += 1) {
      if (depth === NESTED_INDEXES_MAX) {
        throw new Rejection('notSupported', `the image has more than ${NESTED_INDEXES_MAX} indexes within each other`);
      }
      found = await read(chooseForThisMachine(found.manifest));
    }
    return { ...found, manifest: expectRunnable(found.manifest) };
  }

  async #read(name: BlobName): Promise<ReadManifest> {
    const bytes = await readImageMetadata(this.#dependencies.blobs, name);
    return { name, bytes, manifest: parseManifest(bytes) };
  }
}

function chooseForThisMachine(index: ImageIndex): BlobName {
  const architecture = architectureOf(process.arch);
  const chosen = forArchitecture(index, architecture);
  if (chosen !== null) return parseName(chosen.digest);
  const platforms = new Set(imagesIn(index).map(({ platform }) => formatPlatform(platform ?? {})));
  const others = platforms.size === 0 ? '' : `, only for ${shorten([...platforms].join(', '))}`;
  throw new Rejection('invalidRequest', `there is no such image for linux/${architecture}${others}`);
}

function expectRunnable(manifest: ImageManifest): RunnableImage {
  const { config } = manifest;
  if (config !== null && isRunnableType(config.mediaType)) return { ...manifest, config };
  const what = config === null ? 'no config' : `a config of the type ${config.mediaType}`;
  throw new Rejection('invalidRequest', `the manifest has ${what}: it is not an image that can be started`);
}
