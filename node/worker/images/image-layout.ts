import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type BlobName, type Digest, formatName, parseName } from '../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../src/content/cas/directory.ts';
import {
  type Descriptor,
  type ImageManifest,
  isForeignLayer,
  mediaTypeOf,
} from '../../../src/content/images/manifest.ts';
import type { BlobStore, JobTreeStore, TreePart } from '../../blobs/index.ts';
import { digester } from '../../blobs/bytes/index.ts';
import { singleChunk } from '../../platform/streams/single-chunk.ts';
import { readImageMetadata } from './image-engine.ts';

export type RunnableImage = ImageManifest & { readonly config: Descriptor };

export interface LayoutImage {
  /** The digest of its manifest. */
  readonly name: BlobName;
  readonly bytes: Uint8Array;
  readonly manifest: RunnableImage;
  /** The name that podman and docker give it, with a tag. */
  readonly storedAs: string;
}

type LayoutBlobs = Pick<BlobStore, 'open' | 'put' | 'missing'>;

export interface LayoutStores {
  readonly blobs: LayoutBlobs;
  readonly trees: Pick<JobTreeStore, 'materialise'>;
}

/**
 * Writes an image as both podman and docker read it: a folder in the OCI image layout with the additional file
 * `manifest.json` of docker's archives. The blobs are placed as the inputs of a job are, by the thread of the blobs.
 * @param folder does not exist yet
 * @throws as `JobTreeStore.materialise`
 */
export async function writeImageLayout(
  { blobs, trees }: LayoutStores,
  image: LayoutImage,
  folder: string,
  signal: AbortSignal,
): Promise<void> {
  const { name, bytes, manifest, storedAs } = await withOciManifest(blobs, image);
  const size = bytes.length;
  const { config } = manifest;
  const layers = await storedLayers(blobs, manifest);
  const parts = [config, ...layers].map((part) => ({ ...parseName(part.digest), size: part.size }));
  await trees.materialise(await treesOf(blobs, [{ ...name, size }, ...parts]), folder, signal);
  const annotations = { 'org.opencontainers.image.ref.name': storedAs };
  const descriptor = { mediaType: mediaTypeOf(manifest), digest: formatName(name), size, annotations };
  const index = { schemaVersion: 2, manifests: [descriptor] };
  const pathOf = ({ digest }: Descriptor): string => `blobs/${digest.replace(':', '/')}`;
  const forDocker = [{ Config: pathOf(config), RepoTags: [storedAs], Layers: layers.map(pathOf) }];
  await writeFile(join(folder, 'index.json'), JSON.stringify(index));
  await writeFile(join(folder, 'manifest.json'), JSON.stringify(forDocker));
  await writeFile(join(folder, 'oci-layout'), '{"imageLayoutVersion":"1.0.0"}');
}

const OCI = 'application/vnd.oci.image';
/**
 * The OCI media type for each of Docker's. Podman expects those of OCI in a layout, while Docker pushes its own for the
 * same contents.
 */
const OCI_TYPES: Readonly<Record<string, string>> = {
  'application/vnd.docker.distribution.manifest.v2+json': `${OCI}.manifest.v1+json`,
  'application/vnd.docker.container.image.v1+json': `${OCI}.config.v1+json`,
  'application/vnd.docker.image.rootfs.diff.tar': `${OCI}.layer.v1.tar`,
  'application/vnd.docker.image.rootfs.diff.tar.gzip': `${OCI}.layer.v1.tar+gzip`,
  'application/vnd.docker.image.rootfs.foreign.diff.tar.gzip': `${OCI}.layer.nondistributable.v1.tar+gzip`,
};

/**
 * Returns the image with a manifest that podman accepts. The manifest is rewritten if it has Docker's media types, or
 * if it names its config by another hash than SHA-256, which podman uses as the id of an image.
 */
async function withOciManifest(blobs: LayoutBlobs, image: LayoutImage): Promise<LayoutImage> {
  const { config, layers } = image.manifest;
  const name = parseName(config.digest);
  const type = mediaTypeOf(image.manifest);
  if (name.function === 'sha256' && OCI_TYPES[type] === undefined) return image;
  const store = async (bytes: Uint8Array): Promise<Digest> => {
    const digest = (await digester('sha256'))(bytes);
    await blobs.put(digest, singleChunk(bytes), { size: bytes.length });
    return digest;
  };
  const digest =
    name.function === 'sha256' ? config.digest : formatName(await store(await readImageMetadata(blobs, name)));
  const usual = {
    mediaType: OCI_TYPES[type] ?? type,
    config: withOciType({ ...config, digest }),
    layers: layers.map(withOciType),
  };
  const original = JSON.parse(new TextDecoder().decode(image.bytes)) as object;
  const bytes = new TextEncoder().encode(JSON.stringify({ ...original, ...usual }));
  return { ...image, name: await store(bytes), bytes, manifest: { ...image.manifest, ...usual } };
}

function withOciType<Part extends Descriptor>(part: Part): Part {
  return { ...part, mediaType: OCI_TYPES[part.mediaType ?? ''] ?? part.mediaType };
}

/**
 * Returns the layers without the foreign ones that the cluster lacks. Registries need not store foreign layers, which
 * have URLs.
 */
async function storedLayers(blobs: LayoutBlobs, { layers }: ImageManifest): Promise<readonly Descriptor[]> {
  const optional = layers.filter(isForeignLayer);
  if (optional.length === 0) return layers;
  const missing = (await blobs.missing(optional.map(({ digest }) => parseName(digest)))).map(formatName);
  return layers.filter(({ digest }) => !missing.includes(digest));
}

/** Stores a tree for each hash function, whose files are the blobs of that function, and returns the trees. */
async function treesOf(blobs: LayoutBlobs, digests: readonly Digest[]): Promise<readonly TreePart[]> {
  const byFunction = Map.groupBy(digests, (digest) => digest.function);
  return await Promise.all(
    byFunction.entries().map(async ([digestFunction, some]) => {
      // An image may have the same layer several times.
      const unique = new Map(some.map((digest) => [digest.hash, digest]));
      const files = [...unique.values()].map((digest) => ({
        name: digest.hash,
        digest,
        executable: false,
        mode: null,
      }));
      const bytes = encodeDirectory({ files, directories: [], symlinks: [] });
      const root: BlobName = (await digester(digestFunction))(bytes);
      await blobs.put(root, singleChunk(bytes), { size: bytes.length });
      return { root, at: `blobs/${digestFunction}` };
    }),
  );
}
