// Until version 0.4, a job had its project in `build` and its file variables in `build.files`, and the work folder was
// `CI_BUILDS_DIR`. Scripts and caches contain these paths, so links keep them valid.
//
// With gitlab-runner, and since version 0.5, `../build` and `$CI_BUILDS_DIR/build` are free for a build outside the
// sources, and a link would make such a job overwrite or erase its project. So these two links exist only for a job
// that uses the path for nothing but files of its checkout. They are created just before the first command that names
// the path, so a folder that the job has made by then takes precedence, however it was made.
import { quote } from '../../../../../src/base/text.ts';
import { BUILDS_FOLDER } from '../../../../../src/jobs/isolation.ts';
import { type CiJob, FOLDERS } from '../ci-job.ts';
import type { ScriptContents } from './script-contents.ts';
import { shellFunction } from './shell.ts';

const NAME = FOLDERS.checkout;

/** The paths by which a job may name its project besides `$_seen`, as words of the shell. */
export const OTHER_PROJECT_PATHS = `"$_project" "$_root/${NAME}" "$_builds/${NAME}" "\${_seen%/*}/${NAME}"`;

/** The ways to write `CI_BUILDS_DIR` and the folder above the project, as patterns for both JavaScript and grep. */
const BUILDS_SPELLINGS = ['CI_BUILDS_DIR[}]?', `/${BUILDS_FOLDER}`];
const PARENT_SPELLINGS = ['[.][.]', '%/[*][}]', 'dirname [^)]{0,40}[)]'];
const END_OF_NAME = '([^A-Za-z0-9_.-]|$)';
/** Matches the rest of a word of the shell if it is a path without variables, wildcards and `..`. */
const LITERAL_PATH = /^(?:\/(?!\.\.)[\w.+@-]+)+(?=["']?(?:[\s;&|<>)`]|$))/;
/** Matches the variables that describe a change, whose text is not part of the job. */
const DESCRIBES_CHANGE = /^CI_(?:COMMIT|MERGE_REQUEST)_/;

/** Matches what ends a simple command of the shell, or begins another one inside it. */
const COMMAND_SEPARATOR = /[;&|`\n]/;

/** The shell commands that create links, by the command of the job that they precede. */
export type LinksBeforeCommands = ReadonlyMap<string, readonly string[]>;

/**
 * Returns the shell function `_link_earlier_paths`, for the links that conflict with nothing. It leaves alone what
 * exists, such as an uploaded checkout that has not been moved yet, so it can run both before and after the sources
 * arrive.
 */
export function linkEarlierPaths(job: CiJob): string {
  const files = job.variables.filter(({ file }) => file).map(({ key }) => `"$_temp"/${quote(key)}`);
  const commands = [
    `_exists ${NAME} || ln -s "$_seen" ${NAME}`,
    `_exists "$_files/gitlab_runner_env" || ln -s "$GITLAB_ENV" ${files.join(' ')} "$_files"`,
  ];
  return `${shellFunction('_link_earlier_paths', commands)} 2>/dev/null`;
}

/** Returns the commands that create `$CI_BUILDS_DIR/build` and `../build`. The two are one for a project without group. */
export function linksInBuildsFolder(job: CiJob, { settings, names, project }: ScriptContents): LinksBeforeCommands {
  const links = new Map<string, string[]>();
  if (settings.clonePath !== null) return links;
  const commands = [...job.steps.flat(), ...job.afterScript];
  const variables = [...names].filter(({ key }) => !DESCRIBES_CHANGE.test(key));
  const values = variables.map(({ value }) => value);
  const text = [...job.preGetSourcesScript, ...job.postGetSourcesScript, ...commands, ...values].join('\n');

  const addLinkIn = (folder: string, spellings: readonly string[]): void => {
    const path = `(${spellings.join('|')})"?/${NAME}`;
    const files = filesBelow(path, text);
    if (files.length === 0) return;
    const keys = variables.filter(({ value }) => new RegExp(path + END_OF_NAME).test(value)).map(({ key }) => key);
    const first = firstUse(commands, path, keys);
    if (first === null) return;
    const link = `"$_root"/${quote(`${folder}/${NAME}`)}`;
    const conditions = [
      `! _exists ${link}`,
      ...files.map((file) => `[ -f "$_project"${quote(file)} ]`),
      checkoutLacks(path + END_OF_NAME),
    ];
    const create = `ln -s ${quote(`.${project.path.slice(folder.length)}`)} ${link}`;
    links.set(first, [...(links.get(first) ?? []), `{ ${conditions.join(' && ')} && ${create}; } 2>/dev/null || :`]);
  };

  const parent = project.path.slice(0, project.path.lastIndexOf('/'));
  if (parent === BUILDS_FOLDER) addLinkIn(parent, [...BUILDS_SPELLINGS, ...PARENT_SPELLINGS]);
  else {
    addLinkIn(BUILDS_FOLDER, BUILDS_SPELLINGS);
    addLinkIn(parent, PARENT_SPELLINGS);
  }
  return links;
}

/**
 * Returns a command that succeeds if no script or other file of the project contains the pattern. YAML files do not
 * count, because they define the job itself and the other jobs.
 */
function checkoutLacks(pattern: string): string {
  const matches = `cd "$_project" && grep -rlE ${quote(pattern)} . | grep -vE '^[.]/[.]git/|[.]ya?ml$'`;
  return `command -v grep >/dev/null && [ -z "$(${matches})" ]`;
}

/**
 * Returns the first command that names a folder, directly or through one of the variables `keys`. The result is null if
 * there is none, or if that command starts something else first, which might create the folder.
 */
function firstUse(commands: readonly string[], folderPattern: string, keys: readonly string[]): string | null {
  const references = keys.filter((key) => /^\w+$/.test(key)).map((key) => `[$][{]?${key}\\b`);
  const mention = new RegExp([folderPattern + END_OF_NAME, ...references].join('|'));
  const first = commands.find((command) => mention.test(command));
  if (first === undefined) return null;
  return COMMAND_SEPARATOR.test(first.slice(0, first.search(mention)).trim()) ? null : first;
}

/**
 * Returns the literal paths that follow the mentions of a folder in a text, each with its leading slash. The result is
 * empty if any mention has none.
 */
function filesBelow(folderPattern: string, text: string): readonly string[] {
  const files = new Set<string>();
  for (const mention of text.matchAll(new RegExp(`${folderPattern}(?=${END_OF_NAME})`, 'g'))) {
    const file = LITERAL_PATH.exec(text.slice(mention.index + mention[0].length))?.[0];
    if (file === undefined) return [];
    files.add(file);
  }
  return [...files];
}
