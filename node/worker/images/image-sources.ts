import type { Job } from '../../../src/jobs/job.ts';
import { resultKeyOf } from '../../../src/jobs/reusable-job.ts';
import type { ClusterImage, ClusterImages, MirroredImage } from './cluster-images.ts';

export interface WantedImage {
  readonly name: string;
  /** The credentials for its registry. */
  readonly credentials: string | null;
}

/** Where an image comes from. */
export interface ImageSource {
  /** The image's name on this machine, which for other registries is mostly the one that the job uses. */
  readonly storedAs: string;
  readonly credentials: string | null;
  /** The image as the cluster provides it, or null if the engine pulls it from another registry. */
  readonly cluster: ClusterImage | MirroredImage | null;
}

/**
 * Returns the sources of an image in order of preference.
 * @throws as `ClusterImages.find`
 */
export async function imageSourcesOf(
  { name, credentials }: WantedImage,
  registry: Pick<ClusterImages, 'find' | 'findMirrored'>,
): Promise<readonly ImageSource[]> {
  const pushed = await registry.find(name);
  if (pushed !== null) return [{ storedAs: pushed.storedAs, credentials: null, cluster: pushed }];
  const direct: ImageSource = { storedAs: name, credentials, cluster: null };
  // Every client of the cluster can read mirrored images, so images that need credentials are not mirrored.
  const mirrored = credentials === null ? await registry.findMirrored(name) : null;
  if (mirrored === null) return [direct];
  return [{ storedAs: mirrored.storedAs, credentials, cluster: mirrored }, direct];
}

/**
 * Returns the images of the job and of its services, with the names of the secrets for their registries. A job with a
 * key gets the images that its key covers, even if a tag has moved since.
 */
export function imagesWantedBy(job: Pick<Job, 'spec' | 'reuse'>): { name: string; credentials: string | undefined }[] {
  const { image, services = [] } = job.spec;
  const pinned = resultKeyOf(job)?.facts.images;
  const own = typeof image === 'string' ? { name: image } : image;
  const all = [
    ...(own === undefined ? [] : [own]),
    ...services.map((service) => ({ ...service, name: service.image })),
  ];
  return all.map(({ name, credentials }, at) => ({ name: pinned?.[at] ?? name, credentials }));
}
