import { z } from 'zod';
import { checkInput } from '../../../src/base/check-input.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { textWithoutNul, wellFormed } from '../../../src/base/fields.ts';
import {
  type Descriptor,
  isForeignLayer,
  type OciManifest,
  MEDIA_TYPE,
  mediaTypeOf,
  parseManifest,
} from '../../../src/content/images/manifest.ts';
import { parseDigest, parseOwnDigest } from './registry-path.ts';
import { RegistryError } from './registry-error.ts';

/** The fields of a manifest that the registry uses. */
export interface ManifestSummary {
  readonly mediaType: string;
  /** The config and the layers, which must be in the repository. */
  readonly blobs: readonly string[];
  /** Layers that clients may get elsewhere, by the URLs in the manifest. */
  readonly foreign: readonly string[];
  /** The manifests of an index, which must be in the repository. */
  readonly manifests: readonly string[];
  readonly subject: string | null;
  /** The type by which clients filter the manifests that refer to a subject. */
  readonly artifactType: string | null;
}

/**
 * Validates a pushed manifest, and returns the fields that the registry uses.
 * @param contentType the Content-Type without its parameters, or null if the client named none
 * @throws RegistryError
 */
export function summarizeManifest(bytes: Uint8Array, contentType: string | null): ManifestSummary {
  const manifest = readManifest(bytes);
  const mediaType = mediaTypeOf(manifest, contentType);
  if (contentType !== null && contentType !== mediaType.toLowerCase()) {
    const reason = `the manifest is invalid: its mediaType is ${mediaType}, but the Content-Type is ${contentType}`;
    throw new RegistryError('MANIFEST_INVALID', reason);
  }
  if (!MEDIA_TYPE.test(mediaType)) throw new RegistryError('MANIFEST_INVALID', 'the Content-Type is malformed');
  const config = manifest.kind === 'image' ? manifest.config : null;
  const { files, manifests } = partsOf(manifest);
  const digestsOf = (list: readonly Descriptor[]) => list.map(({ digest }) => parseOwnDigest(digest));
  return {
    mediaType,
    blobs: digestsOf(files.filter((file) => !isForeignLayer(file))),
    foreign: digestsOf(files.filter(isForeignLayer)),
    manifests: digestsOf(manifests),
    subject: manifest.subject === null ? null : parseDigest(manifest.subject.digest),
    artifactType: manifest.artifactType ?? (config?.mediaType || null),
  };
}

/** Without `image-manifest=true`, BuildKit exports its cache as an index that lists this config and layers. */
const BUILDKIT_CACHE = 'application/vnd.buildkit.cacheconfig.v0';

function partsOf(manifest: OciManifest): Readonly<Record<'files' | 'manifests', readonly Descriptor[]>> {
  if (manifest.kind === 'image') {
    const { config, layers } = manifest;
    return { files: config === null ? layers : [config, ...layers], manifests: [] };
  }
  const listed = manifest.manifests;
  const isCache = listed.some(({ mediaType }) => mediaType === BUILDKIT_CACHE);
  return isCache ? { files: listed, manifests: [] } : { files: [], manifests: listed };
}

/**
 * The checks that a pushed manifest must pass besides those of `parseManifest`. That function is more lenient, because
 * it also reads manifests that earlier versions stored and those of other registries.
 */
const pushed = z.object({
  artifactType: textWithoutNul.nullable(),
  config: z.object({ mediaType: textWithoutNul.nullish() }).nullish(),
  annotations: z.record(wellFormed, wellFormed),
});

function readManifest(bytes: Uint8Array): OciManifest {
  try {
    const manifest = parseManifest(bytes);
    checkInput(pushed, manifest);
    return manifest;
  } catch (error) {
    throw error instanceof Rejection ? new RegistryError('MANIFEST_INVALID', error.message) : error;
  }
}
