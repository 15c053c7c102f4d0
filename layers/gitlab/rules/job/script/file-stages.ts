// This module writes the stages of a job that handle its files. For a job with an image, the helper runs them.
import { levelHas } from '../../../../../src/base/features.ts';
import { quote } from '../../../../../src/base/text.ts';
import { ATTRIBUTES_SUFFIX, CACHE_ATTRIBUTES } from '../../../../../src/content/file-attributes.ts';
import { CHECKOUT_LIST_SUFFIX } from '../../../../../src/jobs/listed-checkout.ts';
import type { PlannedCache } from '../caches.ts';
import { type ArtifactTime, type CiJob, FOLDERS, type KeptFiles, MODES_SUFFIX } from '../ci-job.ts';
import { checkoutFolder } from './get-sources.ts';
import type { ScriptContents } from './script-contents.ts';

/** The maximum number of a cache's folders that are moved. Each move starts a process, so the rest are hard-linked. */
const MOVES_PER_CACHE = 100;

/** For each value of `when`, a command that succeeds if the files are not to be kept. */
const SKIPS = { on_success: '! _continues', on_failure: '_continues', always: 'false' } as const;
/**
 * Matches a reference to a variable, including the forms for defaults, prefixes and suffixes. No match can run a
 * command.
 */
const REFERENCE = /(\$[A-Za-z_]\w*|\$\{[A-Za-z_]\w*(?:(?::?[-+]|##?|%%?)(?:[^{}$`"'\\]|\$[A-Za-z_])*)?\})/;

/** Returns whether a job exchanges files with other jobs through caches or artifacts. */
export function sharesFiles({ caches, dependencies, artifacts }: CiJob): boolean {
  return caches.length + dependencies.length + artifacts.size > 0;
}

/** Returns whether the log of a job names the caches and artifacts that it gets and stores. */
export function logsTransfers(job: CiJob, level: number): boolean {
  return job.mayLogTransfers === true && sharesFiles(job) && levelHas(level, 'spec.logTransfers');
}

/** Returns the commands that give the inputs the time of the job's start, as a clone does. */
export function touchInputs(job: CiJob, { project, caches }: ScriptContents): readonly string[] {
  // Caches and artifacts may have been written after the folders of this job.
  const touchCheckout = `${sharesFiles(job) ? '_make_recent' : '_date_files'} ${quote(checkoutFolder(project))} || _fail 1`;
  const times = [...(job.dependencyTimes?.values() ?? [])];
  const age = Math.max(0, ...times.map(({ kind, seconds }) => (kind === 'beforeStart' ? seconds : 0)));
  return [
    ...(age > 0 ? caches.map(({ spec }) => `_wait_for_older_cache ${spec.path} ${age}`) : []),
    ...(job.sources.kind === 'uploaded' ? [touchCheckout] : []),
    ...job.dependencies.map((folder) => dateArtifacts(folder, job.dependencyTimes?.get(folder))),
  ];
}

function dateArtifacts(folder: string, time: ArtifactTime | undefined): string {
  // Touch artifacts whose modification times cannot be restored, so that they do not look older than the checkout.
  if (time === undefined)
    return `[ -f ${quote(folder + ATTRIBUTES_SUFFIX)} ] && _has_programs || _make_recent ${quote(folder)}`;
  const seconds = time.kind === 'at' ? time.seconds : -time.seconds;
  return `_forget_times ${quote(folder)} && _date_artifacts ${quote(folder)} ${seconds} || _fail 1`;
}

/** Returns the command that lists the files of a partial checkout, before anything is added to them. */
export function listCheckout({ listsInputs }: CiJob): readonly string[] {
  const list = `"$_seen"${CHECKOUT_LIST_SUFFIX}`;
  const find = `(umask "$_umask" && cd "$_project" && find . -name .git -prune -o ! -type d -print0 >${list}) 2>/dev/null`;
  return listsInputs === true ? [`${find} || rm -f ${list}`] : [];
}

/** Returns the command that lets every user of an image change the checkout, if the job asks for that. */
export function openCheckout({ settings, containers }: ScriptContents): readonly string[] {
  const isWanted = settings.opensCheckout && containers.fields.image !== undefined;
  return isWanted ? ['! _continues || chmod -R a+rwX "$_project" || _fail 1'] : [];
}

/**
 * Returns the commands that add caches and artifacts to the sources. Artifacts replace the files of caches, and these
 * replace those of the repository.
 */
export function restoreAll(job: CiJob, { caches, level }: ScriptContents): readonly string[] {
  const restoreArtifacts = (folder: string): readonly string[] => [
    `${restoreFiles(folder)} || _fail 1`,
    ...(listsModes(job, level)
      ? [
          `! _continues || _set_attributes ${quote(`${folder}${MODES_SUFFIX}/list`)} ${quote(`${folder}.time`)} || _fail 1`,
        ]
      : []),
  ];
  return [...caches.flatMap(restoreCache), ...job.dependencies.flatMap(restoreArtifacts)];
}

/** Returns whether a job passes on the modes of its artifacts without their times too, for jobs that ask for reuse. */
export function listsModes({ sources }: CiJob, level: number): boolean {
  return sources.kind === 'uploaded' && levelHas(level, 'spec.reuse');
}

/**
 * Returns the commands that move or copy the files of caches and artifacts to the folders from which the machine stores
 * them.
 */
export function archiveAll(job: CiJob, { caches, level }: ScriptContents): readonly string[] {
  // With `keepTimes`, the machine preserves a cache's modification times, so its folders can be moved. Below cluster
  // level 5, the script copies the files and records their times in a list.
  const moved = caches.filter(({ spec }) => spec.keepTimes === true);
  const stored = caches.filter(({ spec }) => spec.keepTimes !== true && spec.mode !== 'read');
  const archived = [...job.artifacts.keys()].filter((folder) => folder.startsWith(FOLDERS.artifacts));
  const nameOf = (folder: string): string => {
    if (!logsTransfers(job, level)) return '';
    return folder.startsWith(FOLDERS.artifacts) ? 'Artifacts' : 'Report';
  };
  return [
    // A cache never makes a job fail, and an incomplete one is not stored.
    ...stored.map(({ spec, files }) => `${keepFiles(spec.path, files)} || rm -rf ${spec.path}`),
    ...moved.map(selectCache),
    ...Array.from(job.artifacts, ([folder, files]) => `${keepFiles(folder, files, nameOf(folder))} || _fail 1`),
    ...[...archived, ...stored.map(({ spec }) => spec.path)].map((folder) => `_redirect_links ${quote(folder)}`),
    ...stored.map(({ spec }) => listCache(spec.path, level)),
    ...archived.map((folder) => `_list_attributes ${quote(folder)} ${quote(folder + ATTRIBUTES_SUFFIX)} || _fail 1`),
    ...(listsModes(job, level) && archived.length > 0
      ? [`_list_modes ${FOLDERS.artifacts} ${FOLDERS.modes} || _fail 1`]
      : []),
    ...moved.map(({ spec }) => `_complete_cache ${spec.path} || rm -rf ${spec.path}`),
  ];
}

/** Returns the names of the variables to which the paths of a job's caches and artifacts refer. */
export function variablesInPaths({ caches, artifacts }: CiJob): readonly string[] {
  const patterns = [...caches, ...artifacts.values()].flatMap(({ paths, exclude }) => [...paths, ...exclude]);
  const references = patterns.flatMap((pattern) => [...pattern.matchAll(/\$\{?([A-Za-z_]\w*)/g)]);
  return [...new Set(references.map(([, name = '']) => name))];
}

function restoreCache({ spec: { path, keepTimes } }: PlannedCache): readonly string[] {
  const first =
    keepTimes === true
      ? `[ ! -d ${path} ] || : >${restoredMark(path)}`
      : `[ ! -f ${path}/${CACHE_ATTRIBUTES} ] || mv ${path}/${CACHE_ATTRIBUTES} ${path}${ATTRIBUTES_SUFFIX}`;
  return [first, restoreFiles(path), `rm -rf ${path}`];
}

/** Returns the path of a file that exists if the job has received the cache with this path. */
function restoredMark(path: string): string {
  return `${path}.restored`;
}

/**
 * Returns the command that selects the files of a cache. A cache that is not to be stored is selected too, without
 * warnings, so that the machine can pass it to the next job if it is unchanged.
 */
function selectCache({ spec, files }: PlannedCache): string {
  const skip = spec.mode === 'read' ? 'true' : SKIPS[files.when];
  return [
    '(',
    '_kept_as=',
    `if ${skip}; then _pass_on_only ${restoredMark(spec.path)}; fi`,
    ...selectFiles(spec.path, files, MOVES_PER_CACHE),
    `) || rm -rf "$_files/.kept/${spec.path}"`,
  ].join('\n');
}

function restoreFiles(folder: string): string {
  return `! _continues || { _merge ${quote(folder)} "$_project" && _set_attributes ${quote(folder + ATTRIBUTES_SUFFIX)}; }`;
}

/**
 * Returns the command that records the modes and times of a cache's files. A client may assume too low a level, so a
 * cache that came with such a list always gets one.
 */
function listCache(path: string, level: number): string {
  const skip = levelHas(level, 'cacheAttributes') ? '' : `[ ! -f ${path}${ATTRIBUTES_SUFFIX} ] || `;
  return `${skip}_list_attributes ${path} ${path}/${CACHE_ATTRIBUTES} || rm -rf ${path}`;
}

/**
 * Returns the commands for a subshell that copy files of the project to `$_to`, and end in that folder. As with
 * gitlab-runner, paths are expanded only then, so they see the variables of the image and those in `GITLAB_ENV`.
 * @param moves how many folders may be reserved for moving instead
 */
function selectFiles(folder: string, { paths, exclude, untracked }: KeptFiles, moves: number): readonly string[] {
  return [
    '_variables',
    `PATH=$_tools _to="$_files/.kept"/${quote(folder)} _batch= _count=0 _parent= _moves=${exclude.length > 0 ? 0 : moves}`,
    'mkdir -p "$_to" && cd "$_project" || exit',
    'PWD=$_seen',
    ...paths.map((path) => `_keep_pattern ${quotePattern(path)} || exit`),
    ...(untracked ? ['_keep_untracked || exit'] : []),
    'cd "$_to" || exit',
    ...exclude.map((path) => `_drop_pattern ${quotePattern(path)} || exit`),
  ];
}

/**
 * Returns a command that copies files of the project to a folder, which stays absent if there are none. The command
 * fails if a file cannot be copied.
 * @param name the word after which the log lists the matches of each pattern, or empty if it does not list them
 */
function keepFiles(folder: string, files: KeptFiles, name = ''): string {
  return [
    `${SKIPS[files.when]} || (`,
    `_kept_as=${name}`,
    ...selectFiles(folder, files, 0),
    '_drop_special',
    `_publish ${quote(folder)}`,
    ')',
  ].join('\n');
}

/**
 * Quotes a pattern for the shell, which still expands its references. `[^` becomes `[!`, which is how POSIX shells
 * negate a class of characters.
 */
function quotePattern(pattern: string): string {
  const parts = pattern.replaceAll('[^', '[!').split(REFERENCE);
  return parts.map((part, index) => (index % 2 === 1 ? `"${part}"` : quote(part))).join('');
}
