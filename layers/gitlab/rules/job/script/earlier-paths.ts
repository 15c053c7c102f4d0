// Until version 0.4, a job had its project in `build` and its file variables in `build.files`, and the work folder was
// `CI_BUILDS_DIR`. Scripts and caches contain these paths, so links keep them valid.
import { quote } from '../../../../../src/base/text.ts';
import { BUILDS_FOLDER } from '../../../../../src/jobs/isolation.ts';
import { type CiJob, FOLDERS } from '../ci-job.ts';
import type { ScriptContents } from './script-contents.ts';
import { shellFunction } from './shell.ts';

const NAME = FOLDERS.checkout;

/** The paths at which a job may find its project besides `$_seen`, as words of the shell. */
export const OTHER_PROJECT_PATHS = `"$_project" "$_root/${NAME}" "$_builds/${NAME}" "\${_seen%/*}/${NAME}"`;

/** The ways to write the folder above the project. */
const PARENT = String.raw`(?:\.\.|CI_BUILDS_DIR\}?|%/\*\}|dirname [^)]{0,40}\)|/${BUILDS_FOLDER})"?`;
const END_OF_NAME = String.raw`(?![\w.-])`;
/** The characters of one command. The limit keeps the search linear in the length of a script. */
const ARGUMENTS = String.raw`[^\n;&|]{0,200}?`;
/** Matches `../build` and its equivalents. */
const EARLIER_PATH = `${PARENT}/${NAME}${END_OF_NAME}`;
const CHANGE_TO_PARENT = String.raw`\bcd ${ARGUMENTS}${PARENT}/?[ \t]*(?:&&|;|\n)`;

const NAMES_PATH = new RegExp(`${EARLIER_PATH}|${CHANGE_TO_PARENT}${ARGUMENTS}\\b${NAME}${END_OF_NAME}`);
/** Matches the usual commands that make a folder of that name beside the project, as for a build outside the sources. */
const CREATES_FOLDER = new RegExp(
  [
    String.raw`\bmkdir ${ARGUMENTS}${EARLIER_PATH}`,
    String.raw`(?:\b(?:clone|worktree add|meson|venv|virtualenv|rm|ln) | -B|--build-?dir)${ARGUMENTS}${EARLIER_PATH}(?!/\w)`,
    String.raw`\b(?:cp|mv|rsync) ${ARGUMENTS}${EARLIER_PATH}"?[ \t]*(?:$|[;&|])`,
    String.raw`${CHANGE_TO_PARENT}\s*(?:mkdir|git clone) ${ARGUMENTS}\b${NAME}${END_OF_NAME}`,
  ].join('|'),
  'm',
);

/**
 * Returns the shell function `_link_earlier_paths`. It leaves alone what exists, such as an uploaded checkout that has
 * not been moved yet or a group of that name, so it can run both before and after the sources arrive.
 */
export function linkEarlierPaths(job: CiJob, contents: ScriptContents): string {
  const { project } = contents;
  const files = job.variables.filter(({ file }) => file).map(({ key }) => `"$_temp"/${quote(key)}`);
  const relativeLink = (folder: string): string => {
    const target = project.path.slice(folder.length + 1);
    return `_exists ${quote(`${folder}/${NAME}`)} || ln -s ${quote(`./${target}`)} ${quote(`${folder}/${NAME}`)}`;
  };
  const commands = [
    `_exists ${NAME} || ln -s "$_seen" ${NAME}`,
    ...foldersWithLink(job, contents).map(relativeLink),
    `_exists "$_files/gitlab_runner_env" || ln -s "$GITLAB_ENV" ${files.join(' ')} "$_files"`,
  ];
  return `${shellFunction('_link_earlier_paths', commands)} 2>/dev/null`;
}

/**
 * Returns the folders in `CI_BUILDS_DIR` that get a link to the project, relative to the work folder. With
 * gitlab-runner, and since version 0.5, the name is free for a folder of the job, and a link would make the job write
 * into its project instead. Many projects build in `../build`, so that link exists only for a job that names it.
 */
function foldersWithLink(job: CiJob, { settings, names, project }: ScriptContents): readonly string[] {
  if (settings.clonePath !== null) return [];
  const commands = [...job.preGetSourcesScript, ...job.postGetSourcesScript, ...job.steps.flat(), ...job.afterScript];
  const keys = new Set([...names].filter(({ value }) => NAMES_PATH.test(value)).map(({ key }) => key));
  const withPath = (reference: string, key: string): string => (keys.has(key) ? `../${NAME}` : reference);
  const script = commands.join('\n').replaceAll(/\$\{?(\w+)\}?/g, withPath);
  if (CREATES_FOLDER.test(script)) return [];

  const paths = [...job.caches, ...job.artifacts.values()].flatMap((files) => [...files.paths, ...files.exclude]);
  const isNamed = keys.size > 0 || [script, ...paths].some((text) => NAMES_PATH.test(text));
  const parent = project.path.slice(0, project.path.lastIndexOf('/'));
  const folders = [...new Set([BUILDS_FOLDER, parent])];
  return isNamed ? folders : folders.filter((folder) => folder !== parent);
}
