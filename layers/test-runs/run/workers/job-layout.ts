import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import { quote } from '../../../../src/base/text.ts';
import type { TestStep } from '../frameworks/common/framework.ts';
import { FIND_RUST } from '../frameworks/rust/cargo.ts';
import { OUTSIDE, PROJECT, type ProjectFiles } from '../project/project-files.ts';
import { ORIGIN_FILE } from '../project/relocate.ts';
import { foldersNamed, SHARED_NAMES } from './listing.ts';
import { stepScript } from './run-step.ts';
import { useCaches } from './tool-caches.ts';

// This file defines the layout of the work folder of a test worker, and of the job that runs `--prepare`.

/** The folder with the project as the worker got it, without its dependencies. No step runs there. */
export const BASE_FOLDER = 'base';
/** The folder with what `--setup` or a script has changed in the project. */
export const SAVED_FOLDER = 'saved';
const OUTSIDE_PROJECT = ['home', 'build'];
/** The paths in the work folder that the `--prepare` job saves as outputs, and that later jobs get as inputs. */
export const PREPARED_OUTPUTS = [PROJECT, OUTSIDE, ORIGIN_FILE, ...OUTSIDE_PROJECT];
const OWN_HOME = '_first_home=$HOME\nexport HOME="$(pwd -P)/home"\n[ -d "$HOME" ] || mkdir "$HOME"\n';
/** Tools rewrite the hidden entries of `node_modules`, such as `.vite`, except for these, which hold packages. */
const PACKAGE_STORES = ['.bin', '.pnpm', '.store', '.bun', '.deno'];

/** Returns whether a path is a hidden entry of `node_modules` that tools rewrite. */
export function isCacheOfDependencies(path: string): boolean {
  const name = /\/node_modules\/(\.[^/]+)$/.exec(path)?.[1];
  return name !== undefined && !PACKAGE_STORES.includes(name);
}

export function stepFolder(number: number): string {
  return `steps/${number}`;
}

type StepEnvironment = Pick<ProjectFiles, 'cwd' | 'exports'>;

/**
 * Returns the script that runs a step in a work folder.
 * @param build the build folder, quoted for a shell
 */
export function scriptInWork(
  step: TestStep,
  number: number,
  { cwd, exports }: StepEnvironment,
  build = '"$_work/build"',
): string {
  const at = (path: string): string => `"$_work"/${quote(path)}`;
  const own = stepFolder(number);
  const folders = { project: at(`${PROJECT}/${cwd}`), build, in: at(`${own}/in`), out: at(`${own}/out`) };
  return `_work=$(pwd -P)\n${exports}\n${stepScript(step, folders)}`;
}

/** Returns the script that runs a step in a job, which also sets up its home folder and the caches of tools. */
export function scriptInJob(
  step: TestStep,
  number: number,
  spec: Omit<JobSpec, 'command'>,
  environment: StepEnvironment,
): string {
  const home = spec.env?.['HOME'] === undefined ? OWN_HOME : '';
  const caches = spec.caches === undefined ? '' : useCaches(spec, spec.outputs === undefined ? 'worker' : 'preparer');
  // A script that uses rustup is not pointed to the machine's Rust, because what it installs belongs in the job's home
  // folder, which workers get.
  const rust = /\brustup\b/.test(step.script) ? '' : FIND_RUST;
  return home + scriptInWork(step, number, { ...environment, exports: `${environment.exports}\n${caches}\n${rust}` });
}

const DEPENDENCIES = foldersNamed(SHARED_NAMES);

/** Defines `_copy`, which makes writable copies. It separates hard links, as the cp of BusyBox links equal files. */
const COPY = `_copy() {
  cp -RpP "$1" "$2" && chmod -R u+w "$2" &&
    find "$2" -type f -links +1 -exec sh -c 'for f; do cp -p "$f" "$0" && mv -f "$0" "$f" || exit; done' unlinked {} + || exit
}`;

/**
 * Shell code for inputs that other jobs use too: they become BASE, and the project is a copy of them. The dependencies
 * are moved over.
 */
const REPLACE_PROJECT = `_n=0
while IFS= read -r _folder; do mv "$_folder" shared/$((_n += 1)) || exit; done <shared/list
mv ${PROJECT} ${BASE_FOLDER} && _copy ${BASE_FOLDER} ${PROJECT} || exit
_n=0
while IFS= read -r _folder; do mv shared/$((_n += 1)) "$_folder" || exit; done <shared/list`;

/** The number of paths that fit into the arguments of a program on every system. */
const PATHS_PER_COPY = 200;

/**
 * Shell code for inputs that are the job's own: they stay the project, and BASE is a copy without the dependencies. No
 * folder is moved, because the machine would then write its files again for the next job.
 */
const KEEP_PROJECT = `_list=$(echo && cat shared/list && echo .) || exit
_copy_around() {
  _at=$1
  mkdir "${BASE_FOLDER}$_at" || exit
  set --
  for _entry in "${PROJECT}$_at"/* "${PROJECT}$_at"/.[!.]* "${PROJECT}$_at"/..?*; do
    case $_list in
      *"\n$_entry\n"*) ;;
      *"\n$_entry/"*) (_copy_around "\${_entry#${PROJECT}}") || exit ;;
      *) if [ -e "$_entry" ] || [ -L "$_entry" ]; then set -- "$@" "$_entry"; fi ;;
    esac
    if [ $# = ${PATHS_PER_COPY} ]; then cp -RpP "$@" "${BASE_FOLDER}$_at" && set -- || exit; fi
  done
  [ $# = 0 ] || cp -RpP "$@" "${BASE_FOLDER}$_at" || exit
}
_copy_around ''`;

const CHOOSE_BY_OWNER = `if _others=$(find ${PROJECT} ${DEPENDENCIES} -prune -o -type f \\( -links +1 -o ! -user "$(id -u)" \\) -print 2>/dev/null) && [ -z "$_others" ]; then
${KEEP_PROJECT}
find ${PROJECT} ${DEPENDENCIES} -prune -o -type f -exec chmod u+w {} + || exit
else
${REPLACE_PROJECT}
fi`;

/**
 * Returns a script that turns the inputs of a job into BASE and a writable project. The folders of dependencies are
 * never copied.
 * @param inputs `shared` if they are read-only, and may be links to files that other jobs use
 */
export function fillFromInputs(inputs: 'shared' | 'writable'): string {
  return `${COPY}
_own() {
  ${inputs === 'writable' ? 'return' : ''}
  [ -e "$1" ] && [ ! -L "$1" ] || return 0
  _copy "$1" own && rm -rf "$1" && mv own "$1" || exit
}
mkdir -p ${OUTSIDE} shared || exit
find ${PROJECT} ${OUTSIDE} -name '*\n*' -prune -o ${DEPENDENCIES} -prune -print >shared/list || exit
while IFS= read -r _folder; do
  for _cache in "$_folder"/.[!.]*; do
    case $_cache in ${PACKAGE_STORES.map((name) => `*/${name}`).join(' | ')}) ;; */node_modules/*) _own "$_cache" ;; esac
  done
done <shared/list
${inputs === 'writable' ? KEEP_PROJECT : CHOOSE_BY_OWNER}
for _folder in ${OUTSIDE_PROJECT.join(' ')}; do _own $_folder; done`;
}
