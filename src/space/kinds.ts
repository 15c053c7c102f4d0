// The kinds of content that give way when a store is full. The rule that chooses among them is in `rule.ts`.
import { LIMITS } from '../base/limits.ts';
import { CACHE_SPACE, type ContentName, IMAGE_SPACE, PIPELINE_SPACE, TEST_RUN_SPACE } from '../content/content-name.ts';

/**
 * Blobs of these kinds are evicted one by one.
 * - `outputs`: the output files of jobs, until their retention ends.
 * - `logs`: the logs of jobs, the events of builds and the plans of pipelines.
 * - `buildCache`: blobs without a retention, such as Bazel's blobs and the inputs of earlier jobs.
 */
export const BLOB_KINDS = ['outputs', 'logs', 'buildCache'] as const;
export type BlobKind = (typeof BLOB_KINDS)[number];

/**
 * Content of these kinds is useful only if it is complete, so its name is deleted before any of its blobs is evicted.
 */
export const NAME_KINDS = ['caches', 'sources', 'testResults', 'replacedImages'] as const;
export type NameKind = (typeof NAME_KINDS)[number];

/**
 * The `NAME_KINDS` that can be pinned, which protects them from deletion. A job pins its image, a test run pins its
 * results, and a project without pipelines pins the names that only look like sources.
 */
export const PINNABLE_KINDS: readonly string[] = ['sources', 'testResults', 'replacedImages'] satisfies NameKind[];

/** A kind of content that gives way when a store is full. */
export type SpaceKind = BlobKind | NameKind;

/** The namespace (`ContentName.space`) that holds the names of each kind. */
export const SPACE_OF_KIND: Readonly<Record<NameKind, string>> = {
  caches: CACHE_SPACE,
  sources: PIPELINE_SPACE,
  testResults: TEST_RUN_SPACE,
  replacedImages: IMAGE_SPACE,
};

type KindOfNameFields = Pick<ContentName, 'space' | 'name' | 'digest' | 'parts' | 'attributes' | 'ttlMs' | 'replaced'>;

/**
 * Classifies named content for eviction. Returns null for lasting content, which stays until its name expires or is
 * deleted.
 */
export function kindOfName(name: KindOfNameFields): NameKind | null {
  const { space, replaced } = name;
  if (space === IMAGE_SPACE && replaced !== true) return null;
  if (space === PIPELINE_SPACE && !hasFormOfSources(name)) return null;
  return NAME_KINDS.find((kind) => SPACE_OF_KIND[kind] === space) ?? null;
}

/**
 * Returns whether a name is exactly what every version sets for the content of a pipeline. Tools may use the same
 * space, and rely on their names.
 */
function hasFormOfSources({ name, digest, parts, attributes, ttlMs }: KindOfNameFields): boolean {
  const hasExtras = parts.length > 0 || Object.keys(attributes).length > 0;
  return name === digest && ttlMs === LIMITS.pipelineTtlMs && !hasExtras;
}

export function isNameKind(kind: string): kind is NameKind {
  return (NAME_KINDS as readonly string[]).includes(kind);
}

/**
 * What the space of a member is used for, besides the kinds that give way.
 * - `work`: what unfinished jobs, schedules and running pipelines need.
 * - `lasting`: lasting content, such as images with a tag.
 * - `expired`: outputs and logs whose retention has ended.
 */
export type UsageKind = SpaceKind | 'work' | 'lasting' | 'expired';

export interface SpaceUsage {
  /** The maximum total size of the member's blobs. */
  readonly capacityBytes: number;
  /** The current total size of the member's blobs. */
  readonly bytes: number;
  /** When the blobs were counted, in milliseconds since the epoch. */
  readonly countedAt: number;
  /**
   * The parts of `bytes`. `work`, `lasting` and the `NAME_KINDS` are estimates: their content may overlap, and is
   * counted for the whole cluster. The project `NO_PROJECT` has what tokens for the whole cluster have uploaded.
   */
  readonly parts: readonly { readonly project: string; readonly kind: UsageKind; readonly bytes: number }[];
}
