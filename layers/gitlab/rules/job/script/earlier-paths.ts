// Until version 0.4, a job had its project in `build` and its file variables in `build.files`, and the work folder was
// `CI_BUILDS_DIR`. Scripts and caches contain these paths, so links keep them valid.
//
// With gitlab-runner, and since version 0.5, `../build` and `$CI_BUILDS_DIR/build` are free for a build outside the
// sources, and a link would make such a job overwrite or erase its project. So these two links are created only for a
// command that could not succeed without one: it reads a file of the checkout below a path at which nothing exists.
import { quote } from '../../../../../src/base/text.ts';
import { ISOLATED_PATHS } from '../../../../../src/jobs/isolation.ts';
import { type CiJob, FOLDERS } from '../ci-job.ts';
import { shellFunction } from './shell.ts';

const NAME = FOLDERS.checkout;

/** These programs fail if their first operand does not exist, and never create it. */
const READER = String.raw`(?:ls|cat|sh|bash|source|\.)[ \t]+`;
const PARENT = String.raw`\.\.|\$CI_BUILDS_DIR|\$\{CI_BUILDS_DIR\}|\$CI_PROJECT_DIR/\.\.`;
/** Matches a path without variables, wildcards and `..`. */
const FILE = String.raw`(?:/(?!\.\.)[\w.+@-]+)+`;
/** Matches further arguments and redirections, but nothing that would let the job continue after a failure of the command. */
const ARGUMENTS = String.raw`(?:[ \t](?:[^;&|\n]|(?<=>)&)*)?`;
/** Matches a single command that runs or reads a file below `../build` or `$CI_BUILDS_DIR/build`. */
const READS_FILE = new RegExp(
  `^(?:${READER})?(?<quote>"?)(?<parent>${PARENT})/${NAME}(?<file>${FILE})\\k<quote>${ARGUMENTS}$`,
);

/**
 * Returns the shell function `_link_earlier_paths`, for the links in the work folder. It leaves alone what exists, such
 * as an uploaded checkout that has not been moved yet, so it can run both before and after the sources arrive. The work
 * folder of a plain process gets no link to the project, because it had no fixed path and is the job's home.
 */
export function linkEarlierPaths(job: CiJob): string {
  const files = job.variables.filter(({ file }) => file).map(({ key }) => `"$_temp"/${quote(key)}`);
  const commands = [
    `[ "$_root" != ${ISOLATED_PATHS.work} ] || _exists ${NAME} || ln -s "$_seen" ${NAME}`,
    `_exists "$_files/gitlab_runner_env" || ln -s "$GITLAB_ENV" ${files.join(' ')} "$_files"`,
  ];
  return `${shellFunction('_link_earlier_paths', commands)} 2>/dev/null`;
}

/** Returns the shell commands that must precede a command of `script`, so that it finds its file at an earlier path. */
export function linkForCommand(command: string): readonly string[] {
  const { parent, file } = READS_FILE.exec(command.trim())?.groups ?? {};
  if (parent === undefined || file === undefined) return [];
  const link = `"${parent}/${NAME}"`;
  const conditions = [
    // After `set +e`, the failure of the command would not end the job.
    'case $- in *e*) ;; *) false ;; esac',
    // After a `cd`, `..` may be another folder.
    ...(parent === '..' ? ['[ . -ef "$_project" ]'] : []),
    `! _exists ${link}`,
    `[ -f "$_project"${quote(file)} ]`,
  ];
  return [`{ ${conditions.join(' && ')} && ln -s "$_seen" ${link}; } 2>/dev/null || :`];
}
