import { hash } from 'node:crypto';
import type { JobSpec } from '../../../src/api/fields/job-spec.ts';
import { ApiError } from '../../../src/client/http/client-error.ts';
import { isOfProtectedRef, type JobCache, PROTECTED_SUFFIX } from '../../../src/jobs/caches.ts';
import type { SiteRequest } from './site-request.ts';

const CACHE = 'cache';

/**
 * The caches that nothing installed depends on. Go trusts the size and time of a file in its index of packages and in its
 * cached test results, and the times on a cluster do not show every change, so neither may be used.
 */
export const USE_CACHES = `export QUORATE_TEST_CACHE="$(pwd -P)/${CACHE}"
_cache=$QUORATE_TEST_CACHE
[ -d "$_cache/go-build" ] || mkdir -p "$_cache/go-build"
echo 9000000000000000000 >"$_cache/go-build/testexpire.txt"
export GOCACHE="\${GOCACHE:-$_cache/go-build}" GODEBUG="\${GODEBUG:+$GODEBUG,}goindex=0"
export npm_config_cache="\${npm_config_cache:-\${NPM_CONFIG_CACHE:-$_cache/npm}}" PIP_CACHE_DIR="\${PIP_CACHE_DIR:-$_cache/pip}"
export UV_CACHE_DIR="\${UV_CACHE_DIR:-$_cache/uv}" UV_LINK_MODE="\${UV_LINK_MODE:-copy}"`;

export const USE_GO_MODULES = `[ -d "\${GOPATH:-$HOME/go}/pkg/mod" ] || export GOMODCACHE="\${GOMODCACHE:-$QUORATE_TEST_CACHE/go-modules}"`;

/**
 * Sets where packages are installed; Java would ignore `$HOME`. The jobs before the workers install into the home folder,
 * which then comes first, because the cache of a worker may have what an older run installed.
 */
export function usePackageStores(place: 'home' | 'cache'): string {
  return `_store() { _at=$HOME/$1; ${place === 'home' ? '' : '[ -d "$_at" ] || _at=$_cache/$2;'} }
_store .cargo cargo; export CARGO_HOME="\${CARGO_HOME:-$_at}"
_store .gradle gradle; export GRADLE_USER_HOME="\${GRADLE_USER_HOME:-$_at}"
_store .m2/repository maven; case $_at in *' '*) ;; *) export MAVEN_OPTS="-Dmaven.repo.local=$_at $MAVEN_OPTS" ;; esac
export MAVEN_USER_HOME="\${MAVEN_USER_HOME:-$_cache/maven-wrapper}"`;
}

/** The runs of protected refs have caches of their own. In a job, they can change them only if the cluster knows its ref. */
export function cacheAccess({ env, job }: Pick<SiteRequest, 'env' | 'job'>): {
  readonly suffix: string;
  readonly mayWrite: boolean;
} {
  if (job !== null && isOfProtectedRef(job.spec)) return { suffix: PROTECTED_SUFFIX, mayWrite: true };
  const isProtected = [env['CI_COMMIT_REF_PROTECTED'], env['GITHUB_REF_PROTECTED']].includes('true');
  return isProtected ? { suffix: PROTECTED_SUFFIX, mayWrite: job === null } : { suffix: '', mayWrite: true };
}

/** All suites of a project share it that have the same framework and run on the same kind of machine. */
export function toolCache(request: SiteRequest, { constraints, image }: Omit<JobSpec, 'command'>): JobCache {
  const { suffix, mayWrite } = cacheAccess(request);
  const place = hash('sha256', JSON.stringify([constraints, image])).slice(0, 16);
  const key = `test-${request.framework.name}-${place}${suffix}`;
  return { key, path: CACHE, mode: mayWrite ? 'resident' : 'read', on: 'finished' };
}

/** Below level 4, a cluster has no resident caches, and copies them for each job instead. */
export function submitWithCache<Job>(spec: JobSpec, submit: (spec: JobSpec) => Promise<Job>): Promise<Job> {
  return submit(spec).catch((error: unknown) => {
    const [cache] = spec.caches ?? [];
    const isUnknown = error instanceof ApiError && ['needsUpgrade', 'invalidRequest'].includes(error.code);
    if (!isUnknown || cache?.mode !== 'resident') throw error;
    return submit({ ...spec, caches: [{ ...cache, mode: 'both' }] });
  });
}
