import type { Descriptor, ImageIndex } from './manifest.ts';

/** The operating system and the processors for which an image was built. An empty field is unknown. */
export type Platform = NonNullable<Descriptor['platform']>;

/** The names that Node.js and `uname` have for architectures, which some builders write into images. */
const ALIASES = new Map([
  ['x64', 'amd64'],
  ['x86_64', 'amd64'],
  ['x86-64', 'amd64'],
  ['aarch64', 'arm64'],
  ['i386', '386'],
]);

/** For each architecture, the variant that all its processors support, and its 32-bit predecessor. */
const FAMILIES = new Map([
  ['amd64', { baseline: 1, predecessor: '386' }],
  ['arm64', { baseline: 8, predecessor: 'arm' }],
]);

const RUNNABLE_TYPE =
  /^application\/vnd\.(oci\.image\.(manifest|index|config)|docker\.(distribution\.manifest(\.list)?|container\.image))\.v\d\+json$/;

/** Returns the name that images use for an architecture, such as `amd64` or `arm64`. */
export function architectureOf(name: string): string {
  const lower = name.toLowerCase();
  return ALIASES.get(lower) ?? lower;
}

export function formatPlatform({ os, architecture, variant }: Platform): string {
  return [os || 'linux', architecture, variant].filter(Boolean).join('/');
}

/** Whether Linux on this architecture can run an image for the platform. That includes 32-bit images on 64-bit CPUs. */
export function canRun(platform: Platform, architecture: string): boolean {
  const predecessor = FAMILIES.get(architecture)?.predecessor;
  return isFor(platform, architecture) || (predecessor !== undefined && isFor(platform, predecessor));
}

/**
 * Returns the entry of an index for Linux on this architecture, or null. The oldest of several variants is chosen, so
 * that all machines of an architecture run the same image. An entry without a platform is the last choice.
 */
export function forArchitecture(index: ImageIndex, architecture: string): Descriptor | null {
  const baseline = FAMILIES.get(architecture)?.baseline ?? 0;
  const rankOf = ({ platform }: Descriptor): number => {
    if (!platform?.architecture) return Number.MAX_VALUE;
    if (!platform.variant) return baseline;
    return Number.parseFloat(platform.variant.replace(/^v/, '')) || Number.MAX_SAFE_INTEGER;
  };
  const fitting = imagesIn(index).filter(({ platform }) => isFor(platform ?? {}, architecture));
  return fitting.toSorted((a, b) => rankOf(a) - rankOf(b))[0] ?? null;
}

/** Returns the entries of an index without attestations, signatures and other artifacts. */
export function imagesIn({ manifests }: ImageIndex): readonly Descriptor[] {
  return manifests.filter(
    ({ mediaType, artifactType, annotations, platform }) =>
      isRunnableType(mediaType) &&
      isRunnableType(artifactType) &&
      annotations?.['vnd.docker.reference.type'] === undefined &&
      platform?.os !== 'unknown',
  );
}

/** Whether a manifest or config of this type may belong to a container image. */
export function isRunnableType(mediaType: string | null | undefined): boolean {
  return !mediaType || RUNNABLE_TYPE.test(mediaType);
}

function isFor({ os, architecture }: Platform, wanted: string): boolean {
  return (os || 'linux').toLowerCase() === 'linux' && architectureOf(architecture || wanted) === wanted;
}
