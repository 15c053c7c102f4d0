import { Rejection } from '../../../../src/base/errors.ts';
import { levelHas } from '../../../../src/base/features.ts';
import type { JobCache } from '../../../../src/jobs/caches.ts';
import { type Cache, type CiJob, FOLDERS, selectsFiles } from './ci-job.ts';
import type { Variables } from './variables.ts';

/** A cache of the cluster, and the files of the project that it keeps. */
export interface PlannedCache {
  readonly spec: JobCache;
  readonly files: Cache;
}

const MODES = new Map<string, JobCache['mode']>([
  ['pull', 'read'],
  ['push', 'write'],
  ['pull-push', 'both'],
  ['', 'both'],
]);
const ENDS = { on_success: 'succeeded', on_failure: 'failed', always: 'finished' } as const;

/**
 * Translates the caches of a job to caches of the cluster.
 * @param fallbackKey the key to try after those of each cache, or an empty text for none
 * @throws Rejection `invalidRequest`
 */
export function planCaches(
  { caches, cacheName }: CiJob,
  names: Variables,
  fallbackKey: string,
  level: number,
): readonly PlannedCache[] {
  return caches.filter(selectsFiles).map((cache, index) => {
    const policy = names.expand(cache.policy);
    const mode = MODES.get(policy);
    if (mode === undefined) {
      throw new Rejection('invalidRequest', `cache:policy is ${policy}, not pull, push or pull-push`);
    }
    const fallbacks = [...cache.fallbackKeys.map((key) => names.expand(key)), fallbackKey];
    const spec = {
      key: cacheName(names.expand(cache.key) || 'default', cache),
      fallback: fallbacks.filter((key) => key !== '').map((key) => cacheName(key, cache)),
      path: `${FOLDERS.caches}/${index}`,
      mode,
      on: ENDS[cache.when],
      ...(levelHas(level, 'spec.caches.keepTimes') && { keepTimes: true }),
    };
    return { spec, files: cache };
  });
}
