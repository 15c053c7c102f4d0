import { formatSize } from '../../../src/api/wording/format.ts';
import { type Refusal, refuseOver } from '../../../src/base/refusal.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import { NAME_KINDS, type NameKind } from '../../../src/space/kinds.ts';

/**
 * The purposes for which a project needs content, in the order of priority if not all of it may stay. `names` stands
 * for the lasting names. The other kinds of names give way when space runs out, so they do not count towards the share
 * of their project.
 */
export const USES = ['names', ...NAME_KINDS, 'inputs', 'outputs'] as const;
export const USES_OF_JOBS: readonly ContentNeed['use'][] = ['inputs', 'outputs'];
const USES_OF_SHARE: readonly ContentNeed['use'][] = ['names', ...USES_OF_JOBS];

/** Content that a project keeps from eviction. */
export interface ContentNeed {
  readonly project: string;
  readonly use: (typeof USES)[number];
  /** A `tree` is a folder with everything below it. */
  readonly content: 'tree' | 'blob';
  /** The name of the content, such as `sha256:…`. */
  readonly digest: string;
}

/** The size of all that a project needs for one use, with one copy of each blob. */
export interface NeededPart extends Pick<ContentNeed, 'project' | 'use'> {
  readonly bytes: number;
}

/** Why the marks may lack blobs that a top-level project needs: the content of some of its folders is unknown. */
export interface UnknownContent {
  readonly project: string;
  /** True if the project has more entries than a node tracks, or its latest needs have not been read yet. */
  readonly hasUnreadFolders: boolean;
  readonly missingFolders: readonly BlobName[];
}

/** The names of one project and kind. */
export interface NamesOfKind {
  readonly project: string;
  readonly kind: NameKind;
}

export interface StorageLimits {
  /** The limit `storage` in bytes, by the projects that have one. */
  readonly quotas: ReadonlyMap<string, number>;
  /** The projects that may use all blob space instead of a share. */
  readonly exempt: 'all' | 'default' | 'none';
}

export function isExempt(topLevel: string, exempt: StorageLimits['exempt']): boolean {
  return exempt === 'all' || (exempt === 'default' && topLevel === DEFAULT_NAME);
}

/** A change to the needed content. The kind `all` replaces the whole set. */
export type NeededChange =
  | { readonly kind: 'all'; readonly needed: readonly ContentNeed[] }
  | { readonly kind: 'some'; readonly added: readonly ContentNeed[]; readonly dropped: readonly ContentNeed[] }
  | { readonly kind: 'limits'; readonly limits: StorageLimits };

/**
 * What each kind of measurement reads. A measurement may leave out some uses, because the trees of names take long to
 * read. An inexact measurement reads only what is new, so it may include content that is no longer needed.
 */
export const PRECISIONS = {
  jobs: { uses: USES_OF_JOBS, isExact: false },
  exactJobs: { uses: USES_OF_JOBS, isExact: true },
  share: { uses: USES_OF_SHARE, isExact: false },
  exactShare: { uses: USES_OF_SHARE, isExact: true },
  all: { uses: USES, isExact: false },
  exact: { uses: USES, isExact: true },
} as const;
export type Precision = keyof typeof PRECISIONS;

/**
 * What a top-level project and all projects below it keep from giving way. Sizes are in bytes, with one copy of each
 * blob.
 */
export interface NeededSize {
  readonly bytes: number;
  /** The maximum number of bytes that the projects may keep. */
  readonly share: number;
  /** The inputs of jobs and schedules, by the projects that have any. */
  readonly inputs: ReadonlyMap<string, number>;
  /** Whether their trees have more files or folders than a node tracks for them, and so were not read completely. */
  readonly hasTooManyEntries: boolean;
  /** Whether names that give way have so many of those entries that deleting some of the names helps. */
  readonly isCrowdedByNames: boolean;
  /** The size of their names of the `HOLDABLE_KINDS`, which `bytes` does not include. */
  readonly holdableBytes: number;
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
