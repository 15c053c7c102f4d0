import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { PROTECTED_SUFFIX } from '../../../../src/content/content-name.ts';
import { isOfProtectedRef, type JobCache } from '../../../../src/jobs/caches.ts';
import { FIND_C_FILES } from '../frameworks/go/go-command.ts';
import type { SiteRequest } from './site-request.ts';

const CACHE = 'cache';

const FUNCTIONS = shellCode(readFileSync(new URL('./tool-caches.sh', import.meta.url), 'utf8'));
const USE_GO_MODULES = `[ -d "\${GOPATH:-$HOME/go}/pkg/mod" ] || export GOMODCACHE="\${GOMODCACHE:-$QUORATE_TEST_CACHE/go-modules}"`;

/**
 * Returns the shell code that starts each step of a job with the cache. Tools use what `--prepare` has left in the home
 * folder, or else what the image has in `$_first_home`, or else the cache.
 * @param role `preparer` for a job before the workers, whose downloads must reach them in the home folder
 */
export function useCaches({ image }: Pick<JobSpec, 'image'>, role: 'preparer' | 'worker'): string {
  const functions = [
    'quorate_expire_go_builds',
    ...(image === undefined ? [] : ['quorate_link_image']),
    ...(role === 'worker' ? ['quorate_link_cache', 'quorate_allow_reuse'] : []),
  ];
  return [
    FIND_C_FILES,
    FUNCTIONS,
    `_cache=$_work/${CACHE}`,
    'quorate_export_caches',
    `quorate_set_up_caches ${functions.join(' ')}`,
    '[ -e "$_cache.reused" ] || unset QUORATE_TEST_REUSE',
    role === 'worker' ? USE_GO_MODULES : 'trap quorate_pass_on EXIT',
  ].join('\n');
}

/**
 * Returns the suffix that gives the runs of protected refs caches of their own. The cluster decides whether a job may
 * use them.
 */
export function cacheSuffix({ env, job }: Pick<SiteRequest, 'env' | 'job'>): string {
  const isClaimed = [env['CI_COMMIT_REF_PROTECTED'], env['GITHUB_REF_PROTECTED']].includes('true');
  return isClaimed || (job !== null && isOfProtectedRef(job.spec)) ? PROTECTED_SUFFIX : '';
}

/** Returns the cache of a job. All suites of a project share it if they have the same framework and kind of machine. */
export function toolCache(request: SiteRequest, { constraints, image }: Omit<JobSpec, 'command'>): JobCache {
  const machines = hash('sha256', JSON.stringify([constraints, image])).slice(0, 16);
  const key = `test-${request.framework.name}-${machines}${cacheSuffix(request)}`;
  return { key, path: CACHE, mode: 'resident', on: 'finished' };
}

/**
 * Submits a job, and falls back if the cluster refuses its cache. Below level 4 there are no resident caches, so the
 * cache is copied instead. A job that may not use a protected cache runs without one.
 */
export function submitWithCache<Job>(spec: JobSpec, submit: (spec: JobSpec) => Promise<Job>): Promise<Job> {
  return submit(spec).catch((error: unknown) => {
    const [cache] = spec.caches ?? [];
    if (!(error instanceof ApiError) || cache === undefined) throw error;
    if (error.code === 'forbidden') return submit({ ...spec, caches: [] });
    if (error.code !== 'needsUpgrade' && error.code !== 'invalidRequest') throw error;
    return submit({ ...spec, caches: [{ ...cache, mode: 'both' }] });
  });
}
