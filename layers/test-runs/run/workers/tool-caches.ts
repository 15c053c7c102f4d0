import { hash } from 'node:crypto';
import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import { quote } from '../../../../src/base/text.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { PROTECTED_SUFFIX } from '../../../../src/content/content-name.ts';
import { isOfProtectedRef, type JobCache } from '../../../../src/jobs/caches.ts';
import type { SiteRequest } from './site-request.ts';

const CACHE = 'cache';

/**
 * Shell code that points tools to the cache and the home folder. Java needs its own variables, because it ignores
 * `$HOME`. Go's index of packages is off, as it trusts the size and time of a file, which do not show every change.
 */
const VARIABLES = `export QUORATE_TEST_CACHE="$_cache" GOCACHE="\${GOCACHE:-$_cache/go-build}" GODEBUG="\${GODEBUG:+$GODEBUG,}goindex=0"
export npm_config_cache="\${npm_config_cache:-\${NPM_CONFIG_CACHE:-$_cache/npm}}" npm_config_logs_dir="\${npm_config_logs_dir:-$_work/npm-logs}"
export PIP_CACHE_DIR="\${PIP_CACHE_DIR:-$_cache/pip}" UV_CACHE_DIR="\${UV_CACHE_DIR:-$_cache/uv}" UV_LINK_MODE="\${UV_LINK_MODE:-copy}"
export GRADLE_USER_HOME="\${GRADLE_USER_HOME:-$HOME/.gradle}" MAVEN_USER_HOME="\${MAVEN_USER_HOME:-$HOME/.m2}"
case $HOME in *' '*) ;; *) export MAVEN_OPTS="-Dmaven.repo.local=$HOME/.m2/repository $MAVEN_OPTS" ;; esac`;

const USE_GO_MODULES = `[ -d "\${GOPATH:-$HOME/go}/pkg/mod" ] || export GOMODCACHE="\${GOMODCACHE:-$QUORATE_TEST_CACHE/go-modules}"`;

const LINK_IMAGE = `for _tool in .cargo .gradle .m2; do
  for _part in "$_first_home/$_tool"/*; do [ ! -e "$_part" ] || ln -s "$_part" home/$_tool; done
done`;

/**
 * Shell code that gives workers a copy of what the preparing job has changed in its image. It removes the logs of
 * Gradle, which may contain the environment.
 */
const PASS_ON = `rm -rf "$_work/home/.gradle/daemon"
for _part in "$_work"/home/.cargo/* "$_work"/home/.gradle/* "$_work"/home/.m2/*; do
  _from=$_first_home\${_part#"$_work/home"}
  [ -L "$_part" ] && [ "$_part" -ef "$_from" ] && rm "$_part" || continue
  [ -z "$(find -H "$_from" -newer "$_cache.ready")" ] || cp -RH "$_from" "$_part" || exit 1
done`;

/**
 * Shell code that links the download folders of Cargo, Gradle and Maven to the cache. Settings, credentials and
 * installed programs are not cached.
 *
 * It also cleans Maven's repository: what `mvn install` has left there would stand in for the sources of this run, and
 * a failed download would not be tried again. So a file stays only if it has the checksum of its download. A complete
 * install may write checksums too, but is recognized because it names no repository for its files.
 */
const LINK_CACHE = `_link() { mkdir -p "$@" && ln -s "$@"; }
_link "$_cache/cargo/registry" "$_cache/cargo/git" home/.cargo
_link "$_cache/gradle/caches" "$_cache/gradle/wrapper" "$_cache/gradle/jdks" home/.gradle
_link "$_cache/m2/repository" "$_cache/m2/wrapper" home/.m2
find "$_cache/m2/repository" -name _remote.repositories -exec grep -l '>=$' {} + |
  while IFS= read -r _file; do rm -rf "\${_file%/*}"; done
find "$_cache/m2/repository" \\( -name '*-SNAPSHOT' -o -name maven-metadata-local.xml \\) -prune -exec rm -rf {} + -o -type f \\
  ! -name '*.sha1' ! -name _remote.repositories -exec "$(command -v sha1sum || command -v shasum || echo rm)" {} + |
  while read -r _sum _file; do _known=; read -r _known <"$_file.sha1"; case $_known in *"$_sum"*) ;; *) rm -f "$_file" ;; esac; done`;

/**
 * Returns the shell code that starts each step of a job with the cache. Tools use what `--prepare` has left in the home
 * folder, or else what the image has in `$_first_home`, or else the cache. Go's cached test results are
 * marked as expired, so that tests always run.
 * @param role `preparer` for a job before the workers, whose downloads must reach them in the home folder
 */
export function useCaches({ image }: Pick<JobSpec, 'image'>, role: 'preparer' | 'worker'): string {
  return `_cache=$_work/${CACHE}
${VARIABLES}
[ -e "$_cache.ready" ] || {
  mkdir -p "$_cache/go-build" home/.cargo home/.gradle home/.m2
  echo 9000000000000000000 >"$_cache/go-build/testexpire.txt"
  ${image === undefined ? '' : LINK_IMAGE}
  ${role === 'worker' ? LINK_CACHE : ''}
  : >"$_cache.ready"
} 2>/dev/null
${role === 'worker' ? USE_GO_MODULES : `trap ${quote(PASS_ON)} EXIT`}`;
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
