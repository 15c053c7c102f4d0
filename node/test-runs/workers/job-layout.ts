import type { JobSpec } from '../../../src/api/fields/job-spec.ts';
import { quote } from '../../../src/base/text.ts';
import type { Step } from '../frameworks/common/framework.ts';
import { OUTSIDE, PROJECT, type ProjectFiles } from '../project/project-files.ts';
import { ORIGIN } from '../project/relocate.ts';
import { foldersNamed, SHARED_NAMES } from './listing.ts';
import { scriptOf } from './run-step.ts';
import { useCaches } from './tool-caches.ts';

/** The work folder of a worker, and of the jobs that prepare and compile. */

/** The project as the worker got it, without its dependencies. No step runs there. */
export const BASE = 'base';
/** What `--setup` has changed in the project. */
export const SAVED = 'saved';
const OUTSIDE_PROJECT = ['home', 'build'];
/** What one job passes on to the next. */
export const KEPT = [PROJECT, OUTSIDE, ORIGIN, ...OUTSIDE_PROJECT];
const OWN_HOME = '_first_home=$HOME\nexport HOME="$(pwd -P)/home"\n[ -d "$HOME" ] || mkdir "$HOME"\n';
/** Tools rewrite the hidden entries of `node_modules`, such as `.vite`, except for these, which hold packages. */
const PACKAGE_STORES = ['.bin', '.pnpm', '.store', '.bun', '.deno'];

export function isCacheOfDependencies(path: string): boolean {
  const name = /\/node_modules\/(\.[^/]+)$/.exec(path)?.[1];
  return name !== undefined && !PACKAGE_STORES.includes(name);
}

export function stepFolder(number: number): string {
  return `steps/${number}`;
}

type Place = Pick<ProjectFiles, 'cwd' | 'exports'>;

/** @param build the build folder, quoted for a shell */
export function scriptInWork(step: Step, number: number, { cwd, exports }: Place, build = '"$_work/build"'): string {
  const at = (path: string): string => `"$_work"/${quote(path)}`;
  const own = stepFolder(number);
  const folders = { project: at(`${PROJECT}/${cwd}`), build, in: at(`${own}/in`), out: at(`${own}/out`) };
  return `_work=$(pwd -P)\n${exports}\n${scriptOf(step, folders)}`;
}

export function scriptInJob(step: Step, number: number, spec: Omit<JobSpec, 'command'>, place: Place): string {
  const home = spec.env?.['HOME'] === undefined ? OWN_HOME : '';
  const caches = spec.caches === undefined ? '' : useCaches(spec, spec.outputs === undefined ? 'worker' : 'preparer');
  return home + scriptInWork(step, number, { ...place, exports: `${place.exports}\n${caches}` });
}

/**
 * Turns the inputs of a job into BASE and a writable project. The folders of dependencies are moved, not copied.
 * @param inputs `shared`: they are read-only links to files that other jobs use
 */
export function fillFromInputs(inputs: 'shared' | 'writable'): string {
  const ownCaches = `for _cache in "$_folder"/.[!.]*; do
    case $_cache in ${PACKAGE_STORES.map((name) => `*/${name}`).join(' | ')}) ;; */node_modules/*) _own "$_cache" ;; esac
  done`;
  // The cp of BusyBox links equal files to each other.
  return `_copy() {
  cp -RpP "$1" "$2" && chmod -R u+w "$2" &&
    find "$2" -type f -links +1 -exec sh -c 'for f; do cp -p "$f" "$0" && mv -f "$0" "$f" || exit; done' unlinked {} + || exit
}
_own() {
  ${inputs === 'writable' ? 'return' : ''}
  [ -e "$1" ] && [ ! -L "$1" ] || return 0
  _copy "$1" own && rm -rf "$1" && mv own "$1" || exit
}
mkdir -p ${OUTSIDE} shared || exit
find ${PROJECT} ${OUTSIDE} -name '*\n*' -prune -o ${foldersNamed(SHARED_NAMES)} -prune -print >shared/list || exit
_n=0
while IFS= read -r _folder; do
  ${ownCaches}
  mv "$_folder" shared/$((_n += 1)) || exit
done <shared/list
mv ${PROJECT} ${BASE} && _copy ${BASE} ${PROJECT} || exit
_n=0
while IFS= read -r _folder; do mv shared/$((_n += 1)) "$_folder" || exit; done <shared/list
for _folder in ${OUTSIDE_PROJECT.join(' ')}; do _own $_folder; done`;
}
