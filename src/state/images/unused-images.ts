// This file finds the images that the cluster may delete on its own: replaced ones when space runs out, and expired
// ones.
import type { Timestamp } from '../../base/time.ts';
import { type ContentName, IMAGE_SPACE } from '../../content/content-name.ts';
import { manifestDeletion } from '../../content/images/manifest-links.ts';
import { pathOfImage } from '../../content/images/repository.ts';
import { projectAbove } from '../../projects/project-settings.ts';
import type { ClusterState } from '../tables/state.ts';
import { linksOf, subjectOf } from './replaced-images.ts';

type ImageState = Pick<ClusterState, 'names' | 'projects' | 'cluster'>;

/** Why an image may be deleted. `expired` means that it was not used for the time that its project has set. */
export type UnusedReason = 'replaced' | 'expired';

/** A manifest with its tags and with the manifests that only it needs. */
export interface UnusedImage {
  readonly names: readonly ContentName[];
  /** The last push or pull of any of these. */
  readonly usedAt: Timestamp;
}

export interface ImageExpiry {
  readonly ttlMs: number;
  /** The project that has this setting. */
  readonly project: string;
}

/**
 * Each recorded use costs a write to the log, so uses are recorded at most once in this time, or in this fraction of
 * the TTL if that is shorter.
 */
const RECORDED_EVERY_MS = 60 * 60 * 1000;
const RECORDED_EVERY_PART = 0.1;

/** Returns the expiry that the project or the nearest project above it has set, or null if its images do not expire. */
export function imageExpiryOf({ projects }: Pick<ClusterState, 'projects'>, project: string): ImageExpiry | null {
  for (let name: string | null = project; name !== null; name = projectAbove(name)) {
    const ttlMs = projects.get(name)?.imageTtlMs;
    if (ttlMs !== undefined) return { ttlMs, project: name };
  }
  return null;
}

/** Returns for how long after a recorded use of one of the project's images no further use is recorded. */
export function unrecordedMs(state: Pick<ClusterState, 'projects'>, project: string): number {
  return Math.min(RECORDED_EVERY_MS, (imageExpiryOf(state, project)?.ttlMs ?? Infinity) * RECORDED_EVERY_PART);
}

/**
 * Returns the image that can be deleted with this manifest. Returns null if the reason does not apply, or if the
 * manifest can be deleted only together with an index or with its subject.
 */
export function findUnusedImage(
  state: ImageState,
  manifest: ContentName,
  reason: UnusedReason,
  now: Timestamp,
): UnusedImage | null {
  const { project, name, digest } = manifest;
  if (reason === 'replaced' ? manifest.replaced !== true : !hasExpired(state, manifest, now)) return null;
  const links = linksOf(state.names, manifest);
  if (links.indexes.of(digest).size > 0 || subjectOf(state.names, manifest) !== undefined) return null;
  const deletion = manifestDeletion(state.names.in(IMAGE_SPACE, project), links, pathOfImage(name), digest);
  if (deletion.kind !== 'possible') return null;
  // A manifest that only a replaced index lists may have been pushed again by its digest, so only replaced ones are
  // deleted.
  const names = reason === 'replaced' ? deletion.names.filter(({ replaced }) => replaced === true) : deletion.names;
  const usedAt = names.reduce((latest, part) => Math.max(latest, part.usedAt), 0);
  return reason === 'replaced' || hasExpired(state, { project, usedAt }, now) ? { names, usedAt } : null;
}

function hasExpired(
  state: ImageState,
  { project, usedAt }: Pick<ContentName, 'project' | 'usedAt'>,
  now: Timestamp,
): boolean {
  const expiry = imageExpiryOf(state, project);
  if (expiry === null) return false;
  const latestPossibleUse = Math.max(usedAt + unrecordedMs(state, project), state.cluster?.pullsRecordedSince ?? 0);
  return now - latestPossibleUse > expiry.ttlMs;
}
