// Until version 0.4, a job had its project in `build` and its file variables in `build.files`, and the work folder was
// `CI_BUILDS_DIR`. Scripts and caches contain these paths, so links keep them valid.
//
// With gitlab-runner, and since version 0.5, `../build` and `$CI_BUILDS_DIR/build` are free for a build outside the
// sources, and a link would make such a job overwrite or erase its project. So these two links exist only for a job
// that uses the path for nothing but files of its checkout.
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

/**
 * `_checkout_lacks PATTERN` succeeds if no script or other file of the project contains the pattern. YAML files do not
 * count, because they define the job itself and the other jobs.
 */
const CHECKOUT_LACKS = `_checkout_lacks() {
  command -v grep >/dev/null && ! (cd "$_project" && grep -rlE "$1" . | grep -qvE '^[.]/[.]git/|[.]ya?ml$')
}`;

/**
 * Returns the shell function `_link_earlier_paths`. It leaves alone what exists, such as an uploaded checkout that has
 * not been moved yet or a group of that name, so it can run both before and after the sources arrive.
 */
export function linkEarlierPaths(job: CiJob, contents: ScriptContents): string {
  const files = job.variables.filter(({ file }) => file).map(({ key }) => `"$_temp"/${quote(key)}`);
  const commands = [
    `_exists ${NAME} || ln -s "$_seen" ${NAME}`,
    ...linksInBuildsFolder(job, contents),
    `_exists "$_files/gitlab_runner_env" || ln -s "$GITLAB_ENV" ${files.join(' ')} "$_files"`,
  ];
  return `${CHECKOUT_LACKS}\n${shellFunction('_link_earlier_paths', commands)} 2>/dev/null`;
}

/** Returns the commands that create `$CI_BUILDS_DIR/build` and `../build`. The two are one for a project without group. */
function linksInBuildsFolder(job: CiJob, { settings, names, project }: ScriptContents): readonly string[] {
  if (settings.clonePath !== null) return [];
  const commands = [...job.preGetSourcesScript, ...job.postGetSourcesScript, ...job.steps.flat(), ...job.afterScript];
  const values = [...names].filter(({ key }) => !DESCRIBES_CHANGE.test(key)).map(({ value }) => value);
  const text = [...commands, ...values].join('\n');

  const linkIn = (folder: string, spellings: readonly string[]): readonly string[] => {
    const path = `(${spellings.join('|')})"?/${NAME}`;
    const files = filesBelow(path, text);
    if (files.length === 0) return [];
    const link = quote(`${folder}/${NAME}`);
    const conditions = [
      `! _exists ${link}`,
      ...files.map((file) => `[ -f "$_project"${quote(file)} ]`),
      `_checkout_lacks ${quote(path + END_OF_NAME)}`,
    ];
    return [`if ${conditions.join(' && ')}; then ln -s ${quote(`.${project.path.slice(folder.length)}`)} ${link}; fi`];
  };

  const parent = project.path.slice(0, project.path.lastIndexOf('/'));
  if (parent === BUILDS_FOLDER) return linkIn(parent, [...BUILDS_SPELLINGS, ...PARENT_SPELLINGS]);
  return [...linkIn(BUILDS_FOLDER, BUILDS_SPELLINGS), ...linkIn(parent, PARENT_SPELLINGS)];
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
