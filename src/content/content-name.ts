import { z } from 'zod';
import { allowsIn, type Rights } from '../access/grants.ts';
import { identifier } from '../base/fields.ts';
import { LIMITS } from '../base/limits.ts';
import { refuse, type Refusal } from '../base/refusal.ts';
import type { Timestamp } from '../base/time.ts';

/**
 * A name for content, such as the tag of an image, the key of a cache or the newest artifact of a branch. The content
 * is not evicted as long as the name exists. Some kinds of names are deleted when space runs out: see `kindOfName`.
 */
export interface ContentName extends NamedContent {
  /** The namespace. All names of one space have the same meaning, and never collide with names of other spaces. */
  readonly space: string;
  readonly project: string;
  readonly name: string;
  /** The principal that set it last. */
  readonly owner: string;
  /** Set on an image that a job of an unprotected ref set last. Such jobs may then replace and delete it. */
  readonly byUnprotectedJob?: true;
  /** Set on an image that an `unverified` writer set last. Such writers may then replace and delete it. */
  readonly byUnverifiedWriter?: true;
  /** Set on an image's manifest that has lost its last tag, or belongs only to a manifest that has. */
  readonly replaced?: true;
  /** Set on an image's manifest that is never marked as replaced (`pinImages`). */
  readonly pinned?: true;
  readonly createdAt: Timestamp;
  readonly changedAt: Timestamp;
  /** When the name was last set or, approximately, last used. */
  readonly usedAt: Timestamp;
}

export interface NamedContent {
  /** `sha256:…` */
  readonly digest: string;
  /** Whether the digest is that of a folder with all below it, or of one blob. */
  readonly content: 'tree' | 'blob';
  /** Further blobs that belong to it, as `sha256:…`: the layers of an image. */
  readonly parts: readonly string[];
  /** The total size of all files of the content. */
  readonly bytes: number;
  /**
   * The size of what `digest` refers to, followed by that of each part. A manifest that an index lists has the size 0,
   * because its own name is charged for it. Without this field, the content is charged as a whole.
   */
  readonly sizes?: readonly number[];
  readonly attributes: Readonly<Record<string, string>>;
  /** The name expires when it was not used for this long; null: never. */
  readonly ttlMs: number | null;
}

export type NameReference = Pick<ContentName, 'space' | 'project' | 'name'>;

/** The space of the caches of jobs. Those of a project together have at most `cacheBytes`. */
export const CACHE_SPACE = 'cache';
/** How long a cache stays after its last use, unless its user says otherwise. */
export const CACHE_TTL = '30d';
/** The space of the sources and plans of pipelines. */
export const PIPELINE_SPACE = 'pipeline';
/** The space of the results of test runs. Clients cannot use a space with a slash. */
export const TEST_RUN_SPACE = 'test/run';
/** The space of the durations and results of earlier tests, by which `quorate test` divides a suite. */
export const TEST_HISTORY_SPACE = 'test-history';
/** The space of images. Only the image registry sets names here and in `UPLOAD_SPACE`, as they depend on each other. */
export const IMAGE_SPACE = 'image';
export const UPLOAD_SPACE = 'upload';
export const REGISTRY_SPACES: readonly string[] = [IMAGE_SPACE, UPLOAD_SPACE];

/**
 * The schema of a name. It allows any text of one line, since keys of caches are made of versions, branches and hashes.
 */
export const contentName = z
  .string()
  .min(1)
  .max(LIMITS.contentNameLength)
  .regex(/^[^\p{Cc}\p{Cs}\u2028\u2029]*$/u, 'must be text without control characters');

export const nameSpace = identifier.refine((space) => !space.includes('/'), 'must be a name without "/"');

/** The fraction of a name's `ttlMs` after which a use is recorded again. Recording every use would flood the log. */
const RENEWED_EVERY = 0.1;
/** How often the use of a name that never expires is recorded. If space runs out, the most recently used names stay. */
const RECORDED_EVERY_MS = 24 * 60 * 60 * 1000;
/** The use of a cache is recorded more often, because only caches of the last ten minutes outlast replaced images. */
const CACHE_RECORDED_EVERY_MS = 5 * 60 * 1000;

/** The spaces whose content jobs execute. */
const RUN_BY_JOBS: readonly string[] = [CACHE_SPACE, IMAGE_SPACE];

export interface WantedName {
  readonly name: string;
  /** Prefixes to try, in order, if the exact name does not exist. */
  readonly fallbacks: readonly string[];
}

/** Returns the key of a name. Keys are unique, because neither the space nor the project contains a blank. */
export function nameKey({ space, project, name }: NameReference): string {
  return `${space} ${project} ${name}`;
}

export function expiryOfName({ ttlMs, usedAt }: Pick<ContentName, 'ttlMs' | 'usedAt'>): Timestamp | null {
  return ttlMs === null ? null : usedAt + ttlMs;
}

/** Whether a use of the name has to be recorded. */
export function needsRenewal(
  { space, ttlMs, usedAt }: Pick<ContentName, 'space' | 'ttlMs' | 'usedAt'>,
  now: Timestamp,
): boolean {
  if (space === CACHE_SPACE && now - usedAt > CACHE_RECORDED_EVERY_MS) return true;
  return now - usedAt > (ttlMs === null ? RECORDED_EVERY_MS : ttlMs * RENEWED_EVERY);
}

/** The end of the keys of caches that the jobs of unprotected refs can neither read nor change. */
export const PROTECTED_SUFFIX = ' (protected)';

/**
 * Whether the key is that of a protected cache. The second suffix marks the protected keys of a GitLab server. A
 * malformed command may have a value of any type as the key.
 */
export function isProtectedKey(key: unknown): boolean {
  return typeof key === 'string' && (key.endsWith(PROTECTED_SUFFIX) || key.endsWith('-protected (server)'));
}

export function isProtectedCache({ space, name }: NameReference): boolean {
  return space === CACHE_SPACE && isProtectedKey(name);
}

/**
 * Returns the exact name if it exists. Otherwise returns the most recently set name with the first fallback prefix that
 * matches any, or null. Protected and unprotected names never fall back to each other.
 * @param names the names of one space and project
 */
export function findName(names: ReadonlyMap<string, ContentName>, { name, fallbacks }: WantedName): ContentName | null {
  const exact = names.get(name);
  if (exact !== undefined) return exact;
  const isProtected = isProtectedKey(name);
  for (const prefix of fallbacks) {
    let newest: ContentName | null = null;
    for (const one of names.values()) {
      const matches = one.name.startsWith(prefix) && isProtectedKey(one.name) === isProtected;
      if (matches && (newest === null || isNewer(one, newest))) newest = one;
    }
    if (newest !== null) return newest;
  }
  return null;
}

/**
 * Whether one name was set after the other. Names that one log entry has set have the same time, and are ordered by
 * text.
 */
function isNewer(one: ContentName, other: ContentName): boolean {
  return one.changedAt - other.changedAt > 0 || (one.changedAt === other.changedAt && one.name > other.name);
}

/**
 * Refuses a change of caches or images unless the caller may submit jobs in their project. Anyone who changes them
 * decides what the jobs of others run, so the permission to store blobs is not enough.
 */
export function permitNames(
  rights: Rights,
  names: readonly Pick<NameReference, 'space' | 'project'>[],
): Refusal | null {
  const found = names.find(
    ({ space, project }) => RUN_BY_JOBS.includes(space) && !allowsIn(rights, 'jobs:write', project),
  );
  if (found === undefined) return null;
  const what = found.space === CACHE_SPACE ? 'caches' : 'images';
  return refuse('forbidden', `changing ${what} also needs the scope jobs:write, because jobs run what is in them`);
}

/**
 * A caller that may not change the caches and images of protected refs. An `unverified` one acts for a person, and is
 * barred only because its project demands verified refs. The code of a branch must not replace its images either.
 */
export type BarredWriter = 'unprotectedJob' | 'unverified';

export function mayReplaceImage(writer: BarredWriter, { byUnprotectedJob, byUnverifiedWriter }: ContentName): boolean {
  return byUnprotectedJob === true || (writer === 'unverified' && byUnverifiedWriter === true);
}
