import { z } from 'zod';
import { Rejection } from '../../base/errors.ts';
import { parseJson } from '../../base/parse-json.ts';

/**
 * Manifests of images, as the OCI image specification and Docker's schema 2 define them, and other manifests with the
 * same fields. Optional fields also accept null, which clients written in Go send for empty values.
 */

export const IMAGE_TYPE = 'application/vnd.oci.image.manifest.v1+json';
export const INDEX_TYPE = 'application/vnd.oci.image.index.v1+json';

/** The syntax of a media type (RFC 6838 §4.2). It is checked because the type is sent back in a header. */
export const MEDIA_TYPE = /^[A-Za-z0-9][A-Za-z0-9!#$&^_.+-]{0,126}\/[A-Za-z0-9][A-Za-z0-9!#$&^_.+-]{0,126}$/;

const text = z.string().max(256).nullish();
const descriptor = z.object({
  mediaType: text,
  digest: z.string(),
  size: z.int().min(0),
  /** Where clients may get a layer that its registry need not store. */
  urls: z.array(z.string()).nullish(),
  platform: z.object({ os: text, architecture: text, variant: text.catch(undefined) }).nullish(),
  // The following fields only help to choose an image, so a registry need not refuse invalid values.
  artifactType: text.catch(undefined),
  annotations: z.record(z.string(), z.string()).nullish().catch(undefined),
});
export type Descriptor = z.output<typeof descriptor>;

const descriptors = z.array(descriptor).nullish();
const schema = z.object({
  schemaVersion: z.literal(2, 'must be 2; older Docker manifests are not supported').nullish(),
  mediaType: z
    .string()
    .refine((type) => type === '' || MEDIA_TYPE.test(type), 'must be a media type')
    .nullish(),
  artifactType: text,
  config: descriptor.nullish(),
  layers: descriptors,
  /** The layers in the artifact manifests of some earlier clients. */
  blobs: descriptors,
  manifests: descriptors,
  subject: descriptor.nullish(),
  annotations: z.record(z.string(), z.string()).nullish(),
});

interface AnyManifest {
  /** The media type that the manifest declares, or null if it declares none. */
  readonly mediaType: string | null;
  readonly artifactType: string | null;
  /** The manifest to which this one refers, for example as its signature. */
  readonly subject: Descriptor | null;
  readonly annotations: Readonly<Record<string, string>>;
}

export interface ImageManifest extends AnyManifest {
  readonly kind: 'image';
  /** The configuration of the image. Jobs can run only images that have one. */
  readonly config: Descriptor | null;
  readonly layers: readonly Descriptor[];
}

/** Images for several platforms. */
export interface ImageIndex extends AnyManifest {
  readonly kind: 'index';
  readonly manifests: readonly Descriptor[];
}

export type OciManifest = ImageManifest | ImageIndex;

/** @throws Rejection `invalidRequest` */
export function parseManifest(bytes: Uint8Array): OciManifest {
  const parsed = schema.safeParse(parseJson(decode(bytes)));
  if (!parsed.success) {
    const [{ path, message } = { path: [], message: '' }] = parsed.error.issues;
    throw invalid(path.length === 0 ? message : `${path.join('.')}: ${message}`);
  }
  const { config, layers, blobs, manifests, ...found } = parsed.data;
  const common = {
    mediaType: found.mediaType || null,
    artifactType: found.artifactType || null,
    subject: found.subject ?? null,
    annotations: found.annotations ?? {},
  };
  const parts = [config, layers, blobs];
  const isImage = parts.some((part) => part !== undefined && part !== null);
  // Refuse a manifest that is both an image and an index, because clients would disagree about its content.
  if (isImage && manifests) throw invalid('it has both layers and manifests');
  if (!isImage && manifests !== undefined) return { ...common, kind: 'index', manifests: manifests ?? [] };
  if (parts.every((part) => part === undefined)) throw invalid('it has neither layers nor manifests');
  return { ...common, kind: 'image', config: config ?? null, layers: [...(layers ?? []), ...(blobs ?? [])] };
}

function decode(bytes: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    throw invalid('it is not UTF-8');
  }
}

function invalid(reason: string): Rejection {
  return new Rejection('invalidRequest', `the manifest is invalid: ${reason}`);
}

/**
 * Returns the media type that the manifest declares, else the announced one, else that of its kind.
 * @param announced the type given by the client or registry that sent the manifest
 */
export function mediaTypeOf({ kind, mediaType }: OciManifest, announced: string | null = null): string {
  return mediaType ?? announced ?? (kind === 'index' ? INDEX_TYPE : IMAGE_TYPE);
}

/** Whether clients may get a layer elsewhere, so that its registry need not store it. */
export function isForeignLayer({ urls }: Descriptor): boolean {
  return (urls ?? []).length > 0;
}
