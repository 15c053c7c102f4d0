import { join } from 'node:path';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import { isRegistry } from '../../../src/content/images/image-name.ts';
import type { Platform } from '../../../src/content/images/platform.ts';
import type { BlobStore } from '../../blobs/index.ts';
import { concat } from '../../blobs/bytes/index.ts';
import type { ContainerImage } from '../../runner/index.ts';

export interface StoredImage extends ContainerImage {
  readonly platform: Platform;
}

export interface ImagePullOptions {
  /** `USER:PASSWORD` for the registry; null for none. */
  readonly credentials: string | null;
  readonly signal: AbortSignal;
}

/**
 * Pulls and stores images with podman or docker. The methods throw a Rejection if there is no such image or its
 * registry refuses it, and a Fault if this machine or the registry has a problem.
 */
export interface ImageEngine {
  /** The folders on whose disks the images take space. */
  readonly folders: readonly string[];
  /** Returns an image, or null if there is no such image on this machine. */
  inspect(name: string): Promise<StoredImage | null>;
  /** Pulls an image from its registry. Leaves nothing behind if it fails. */
  pull(name: string, pull: ImagePullOptions): Promise<void>;
  /**
   * Adds the image of a folder in the layout of `writeImageLayout` under a name. Leaves nothing if it fails.
   * @param name with its registry and a tag
   */
  load(name: string, folder: string, signal: AbortSignal): Promise<void>;
  /**
   * Removes an image.
   * @param names the names in its record; the image may remain under other names
   */
  remove(id: string, names: readonly string[]): Promise<void>;
  /**
   * Returns a text that changes whenever the stored images may have changed, or null if the engine cannot detect that.
   */
  version(): Promise<string | null>;
}

/** The registry for names without one, as docker completes them. */
export const DEFAULT_REGISTRY = 'docker.io';
/** What podman puts before the names of images that were built on a machine. No registry has them. */
const LOCAL = 'localhost/';

/**
 * Completes a short name as docker does: `debian` is `docker.io/library/debian`. Podman would take any stored image
 * whose name ends like a short one, even one from another registry.
 */
export function fullImageName(name: string): string {
  const [first = '', ...rest] = name.split('/');
  if (rest.length > 0 && (isRegistry(first) || first === 'localhost')) return name;
  return `${DEFAULT_REGISTRY}/${rest.length > 0 ? '' : 'library/'}${name}`;
}

/**
 * Returns the full name of an image that can be pulled.
 * @throws Rejection `notFound` for an image that was built locally
 */
export function nameInRegistry(name: string): string {
  if (name.startsWith(LOCAL)) throw new Rejection('notFound', `there is no image ${name} on this machine`);
  return fullImageName(name);
}

/** Returns the folder for images and what belongs to them, which no other process uses. */
export function imagesFolder(dataDir: string): string {
  return join(dataDir, 'images');
}

/** Returns the temporary folder within the folder for images. It is emptied at each start of the node. */
export function temporaryImages(images: string): string {
  return join(images, 'tmp');
}

/**
 * Reads a manifest or a config of an image. Clients name it by its digest, which may be that of a blob of any size.
 * @throws as `BlobStore.open`; Rejection `invalidRequest` if it is larger than a manifest may be
 */
export async function readImageMetadata(blobs: Pick<BlobStore, 'open'>, name: BlobName): Promise<Uint8Array> {
  const { manifestBytes } = LIMITS;
  const { size, stream } = await blobs.open(name, { start: 0, end: manifestBytes });
  // The stream is consumed even if the blob is too large, because an unread stream keeps its first bytes in memory.
  const bytes = await concat(stream);
  if (size <= manifestBytes) return bytes;
  const text = `${formatName(name)} is not an image manifest or config: it has more than ${manifestBytes} bytes`;
  throw new Rejection('invalidRequest', text);
}
