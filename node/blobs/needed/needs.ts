import { formatSize } from '../../../src/api/wording/format.ts';
import { type Refusal, refuseOver } from '../../../src/base/refusal.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import { NAME_KINDS, type NameKind } from '../../../src/space/kinds.ts';

/**
 * The reasons why a project keeps content, most important first. `names` is lasting content, such as tagged images.
 * Content of the `NAME_KINDS`, such as caches, gives way when space runs out, so it does not count towards the
 * project's share.
 */
export const RETENTION_PURPOSES = ['names', ...NAME_KINDS, 'inputs', 'outputs'] as const;
export const JOB_PURPOSES: readonly ContentNeed['use'][] = ['inputs', 'outputs'];
const USES_OF_SHARE: readonly ContentNeed['use'][] = ['names', ...JOB_PURPOSES];

/** Content that a project keeps from eviction. */
export interface ContentNeed {
  readonly project: string;
  readonly use: (typeof RETENTION_PURPOSES)[number];
  /** A `tree` is a folder with everything below it. */
  readonly content: 'tree' | 'blob';
  /** The name of the content, such as `sha256:…`. */
  readonly digest: string;
}

/** The size of all that a project needs for one use, with one copy of each blob. */
export interface BytesByPurpose extends Pick<ContentNeed, 'project' | 'use'> {
  /** A layer that several projects have is divided among them. Replaced images leave out those of lasting ones. */
  readonly bytes: number;
  /** For replaced images, the fraction that does not fit into the share beside lasting content and unfinished work. */
  readonly partAboveShare?: number;
}

/**
 * A top-level project whose folders could not all be read, so some blobs that it needs may not be protected from
 * eviction.
 */
export interface UnknownContent {
  readonly project: string;
  /** True if the project has more entries than a node tracks, or its latest needs have not been read yet. */
  readonly hasUnreadFolders: boolean;
  readonly missingFolders: readonly BlobName[];
}

/** Selects one project's named content of one kind, such as its caches. */
export interface NameSelector {
  readonly project: string;
  readonly kind: NameKind;
}

export interface StorageLimits {
  /** Maps each project with a `storage` limit to that limit in bytes. */
  readonly quotas: ReadonlyMap<string, number>;
  /** The projects that may use all blob space instead of a share. */
  readonly exempt: 'all' | 'default' | 'none';
}

/** Returns whether a top-level project may use all blob space instead of a share. */
export function mayUseAllBlobSpace(topLevel: string, exempt: StorageLimits['exempt']): boolean {
  return exempt === 'all' || (exempt === 'default' && topLevel === DEFAULT_NAME);
}

/** A change to the needed content. The kind `all` replaces the whole set. */
export type NeededChange =
  | { readonly kind: 'all'; readonly needed: readonly ContentNeed[] }
  | { readonly kind: 'some'; readonly added: readonly ContentNeed[]; readonly dropped: readonly ContentNeed[] }
  | { readonly kind: 'limits'; readonly limits: StorageLimits };

/**
 * What each kind of measurement reads. A measurement may skip named content, such as caches, because its trees are slow
 * to read. An inexact measurement reads only what is new, so it may include content that is no longer needed.
 */
export const MEASUREMENT_MODES = {
  jobs: { uses: JOB_PURPOSES, isExact: false },
  exactJobs: { uses: JOB_PURPOSES, isExact: true },
  share: { uses: USES_OF_SHARE, isExact: false },
  exactShare: { uses: USES_OF_SHARE, isExact: true },
  all: { uses: RETENTION_PURPOSES, isExact: false },
  exact: { uses: RETENTION_PURPOSES, isExact: true },
} as const;
export type MeasurementMode = keyof typeof MEASUREMENT_MODES;

/**
 * What a top-level project and all projects below it keep from giving way. Sizes are in bytes, with one copy of each
 * blob.
 */
export interface NeededSize {
  readonly bytes: number;
  /** The maximum number of bytes that the projects may keep. */
  readonly share: number;
  /** Maps each project to the size of the inputs of its jobs and schedules. Projects without inputs are left out. */
  readonly inputs: ReadonlyMap<string, number>;
  /** Whether the projects' trees have more files or folders than a node tracks, so that the sizes are incomplete. */
  readonly hasTooManyEntries: boolean;
  /**
   * Whether content of the `NAME_KINDS`, such as caches, has so many files or folders that deleting some of it would
   * help to get below that limit.
   */
  readonly isCrowdedByNames: boolean;
  /** The size of the projects' content of the `PINNABLE_KINDS`, such as test results. `bytes` does not include it. */
  readonly pinnableBytes: number;
}

export function keyOfNeed({ project, use, content, digest }: ContentNeed): string {
  return `${use} ${content} ${digest} ${project}`;
}

/**
 * Returns the refusal for content that exceeds a project's share of the blob space.
 * @param more the bytes that do not fit into the share of the top-level project
 */
export function refuseOverSpace(project: string, { bytes, share }: NeededSize, more: number): Refusal {
  const kept = `the project ${project} keeps ${formatSize(bytes)} from eviction, and this needs ${formatSize(more)} more`;
  const limit = { name: 'blobSpaceBytes', value: share };
  return refuseOver('storageFull', limit, `${kept}; one project may use ${formatSize(share)} of the blob space`);
}
