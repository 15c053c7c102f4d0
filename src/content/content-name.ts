import { z } from 'zod';
import { allowsIn, type Rights } from '../access/grants.ts';
import { identifier } from '../base/fields.ts';
import { LIMITS } from '../base/limits.ts';
import { refuse, type Refusal } from '../base/refusal.ts';
import type { Timestamp } from '../base/time.ts';

/**
 * A name for content: a tag of an image, the key of a cache, the newest artifact of a branch. What it names is not
 * evicted from the blobs as long as the name exists. Some kinds of names are deleted when space runs out: see `kindOfName`.
 */
export interface ContentName extends NamedContent {
  /** What kind of name it is. Names of one space have one meaning, and do not meet those of others. */
  readonly space: string;
  readonly project: string;
  readonly name: string;
  /** The principal that set it last. */
  readonly owner: string;
  /** Only for images: a job of an unprotected ref set it last, so such jobs may replace and delete it. */
  readonly byUnprotectedJob?: true;
  /** Only for the manifests of images: it has lost its last tag, or belongs only to a manifest that has. */
  readonly replaced?: true;
  /** Only for the manifests of images: it is never marked as replaced (`pinImages`). */
  readonly pinned?: true;
  readonly createdAt: Timestamp;
  readonly changedAt: Timestamp;
  /** When it was last used, approximately, or set. */
  readonly usedAt: Timestamp;
}

export interface NamedContent {
  /** `sha256:…` */
  readonly digest: string;
  /** Whether the digest is that of a folder with all below it, or of one blob. */
  readonly content: 'tree' | 'blob';
  /** Further blobs that belong to it, as `sha256:…`: the layers of an image. */
  readonly parts: readonly string[];
  /** Of all its files. */
  readonly bytes: number;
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
/** Spaces whose names only the image registry sets, because they depend on each other. */
export const IMAGE_SPACE = 'image';
export const UPLOAD_SPACE = 'upload';
export const REGISTRY_SPACES: readonly string[] = [IMAGE_SPACE, UPLOAD_SPACE];

/** Any text of one line, since keys of caches are made of versions, branches and hashes. */
export const contentName = z
  .string()
  .min(1)
  .max(LIMITS.contentNameLength)
  .regex(/^[^\p{Cc}\p{Cs}\u2028\u2029]*$/u, 'must be text without control characters');

export const nameSpace = identifier.refine((space) => !space.includes('/'), 'must be a name without "/"');

/** Each use would cost a write to the log, so a use is recorded only when a tenth of the lifetime has passed. */
const RENEWED_EVERY = 0.1;
/** For names that do not expire. If there is no room for all, those that were used last stay. */
const RECORDED_EVERY_MS = 24 * 60 * 60 * 1000;

/** Jobs run what these names stand for. */
const RUN_BY_JOBS: readonly string[] = [CACHE_SPACE, IMAGE_SPACE];

export interface WantedName {
  readonly name: string;
  /** Prefixes to try, in order, if the exact name does not exist. */
  readonly fallbacks: readonly string[];
}

/** The parts before the name contain no blank. */
export function nameKey({ space, project, name }: NameReference): string {
  return `${space} ${project} ${name}`;
}

export function expiryOfName({ ttlMs, usedAt }: Pick<ContentName, 'ttlMs' | 'usedAt'>): Timestamp | null {
  return ttlMs === null ? null : usedAt + ttlMs;
}

/** Whether a use of the name has to be recorded. */
export function needsRenewal({ ttlMs, usedAt }: Pick<ContentName, 'ttlMs' | 'usedAt'>, now: Timestamp): boolean {
  return now - usedAt > (ttlMs === null ? RECORDED_EVERY_MS : ttlMs * RENEWED_EVERY);
}

/** The end of the keys of caches that the jobs of unprotected refs can neither read nor change. */
export const PROTECTED_SUFFIX = ' (protected)';

/** The second ending is that of the keys that a GitLab server has marked. Malformed commands may have any value here. */
export function isProtectedKey(key: unknown): boolean {
  return typeof key === 'string' && (key.endsWith(PROTECTED_SUFFIX) || key.endsWith('-protected (server)'));
}

export function isProtectedCache({ space, name }: NameReference): boolean {
  return space === CACHE_SPACE && isProtectedKey(name);
}

/**
 * The exact name, or else the most recently set one with the first fallback prefix that matches. Protected names and
 * others never fall back to each other.
 * @param names of one space and project, by name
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

/** Several that were set by one entry have the same time. */
function isNewer(one: ContentName, other: ContentName): boolean {
  return one.changedAt - other.changedAt > 0 || (one.changedAt === other.changedAt && one.name > other.name);
}

/**
 * Anyone who changes a cache or an image decides what the jobs of others run, so the permission to store blobs is not
 * enough.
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
