import { z } from 'zod';
import { stringParsedBy } from '../base/fields.ts';
import { LIMITS } from '../base/limits.ts';
import { parseDuration } from '../base/units.ts';
import { CACHE_TTL, contentName } from '../content/content-name.ts';
import { relativePath } from './files.ts';

/** The caches of a job: folders that are saved when a job ends, and restored for later jobs of its project. */

/** The label whose value `true` marks a job of a protected ref. Only a job that has the label can give it to others. */
export const PROTECTED_LABEL = 'ref.protected';

export function isOfProtectedRef(spec: { readonly labels?: Readonly<Record<string, string>> | undefined }): boolean {
  return spec.labels?.[PROTECTED_LABEL] === 'true';
}

/** The minimum time for which a cache's uploaded blobs are kept while no `ContentName` refers to them yet. */
export const UNNAMED_CACHE_KEPT_MS = 10 * 60_000;

const ttl = stringParsedBy(parseDuration, (ms) =>
  ms < 1000 || ms > LIMITS.nameTtlMaxMs ? 'must be from 1s to 365d' : null,
);

const cacheSchema = z.strictObject({
  key: contentName.describe(
    'The key of the cache: any text of one line. Jobs of one project with the same key share the cache.',
  ),
  path: relativePath
    .refine((path) => namesOfPath(path).length > 0, 'must be a folder below the work folder')
    .describe('The folder to cache, relative to the work folder.'),
  fallback: z
    .array(contentName)
    .max(LIMITS.nameFallbacks)
    .optional()
    .describe('Key prefixes to try if no cache has the key. The newest match is used.'),
  mode: z
    .enum(['both', 'read', 'write', 'resident'])
    .optional()
    .describe(
      'How the job uses the cache. `read`: the folder is only restored. `write`: it is only stored. `resident`: a machine passes all changes on to its next job, even those of a failed job, and stores the folder only when it has grown. Default: `both`.',
    ),
  on: z
    .enum(['succeeded', 'failed', 'finished'])
    .optional()
    .describe(
      'After which attempts the folder is stored. `finished`: after successful and failed ones, but not after cancelled, timed-out or lost ones. Default: `succeeded`.',
    ),
  keepTimes: z
    .boolean()
    .optional()
    .describe(
      'Restore the modification times and permission bits that the files had when they were stored. Otherwise files are older than all inputs. Not for resident caches.',
    ),
  ttl: ttl.optional().describe(`How long the cache is kept after its last use. Default: ${CACHE_TTL}.`),
});
export type JobCache = z.infer<typeof cacheSchema>;

export const cachesSchema = z
  .array(cacheSchema)
  .max(LIMITS.jobCaches)
  .refine(
    (all) => new Set(all.map(({ path }) => namesOfPath(path).join('/'))).size === all.length,
    'must not list a path twice',
  )
  // A resident cache must not be nested: a job could replace its parent folder by a symlink, and the machine would then
  // move a folder outside the work folder.
  .refine(
    (all) => all.every(({ mode, path }) => mode !== 'resident' || namesOfPath(path).length === 1),
    'must have resident caches directly in the work folder',
  )
  .refine(
    (all) => all.every(({ mode, keepTimes }) => mode !== 'resident' || keepTimes === undefined),
    'must not have keepTimes for a resident cache',
  );

/** Splits a relative path into its names, without empty parts and `.`: `./a//b/` gives `a` and `b`. */
export function namesOfPath(path: string): readonly string[] {
  return path.split('/').filter((name) => name !== '' && name !== '.');
}

/** Returns whether the folder of a cache lies below that of another one. */
export function isInsideCache(inner: JobCache, outer: JobCache): boolean {
  return namesOfPath(inner.path)
    .join('/')
    .startsWith(`${namesOfPath(outer.path).join('/')}/`);
}

export function outerCachesFirst(caches: readonly JobCache[]): readonly JobCache[] {
  return caches.toSorted((one, other) => namesOfPath(one.path).length - namesOfPath(other.path).length);
}
