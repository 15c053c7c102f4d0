// A hook runs in the job's image, so that it finds the programs there, and the script finds what it has set up. The
// programs of the helper stand in for those that the image lacks.
import { BUILDS_FOLDER, HELPER_FOLDERS } from '../../../../../src/jobs/isolation.ts';
import { type CiJob, hasHooks } from '../ci-job.ts';
import type { ScriptContents } from './script-contents.ts';

const { programs: PROGRAMS } = HELPER_FOLDERS;

/** A command that succeeds if the job's container has the programs of the helper. Workers of version 0.5 lack them. */
export const HAS_HELPER_PROGRAMS = `[ -d ${PROGRAMS} ]`;

/** The functions of the script, from which the helper's bash can run it again. */
const FUNCTIONS = '"$_files/.functions"';
export const SAVE_FUNCTIONS = `[ -z "\${BASH_VERSION-}" ] || (umask $_umask && declare -f >${FUNCTIONS})`;

/**
 * `_with_helper_programs` runs the function `_hooks` with the programs of the helper at the end of the PATH, and with a
 * home folder that it can write. If the image has no bash, the helper's bash runs the script for that stage.
 * `_borrowed` is the folder of these programs, and empty in all other stages.
 */
export const WITH_HELPER_PROGRAMS = `_with_helper_programs() {
  if [ -z "\${BASH_VERSION-}" ] && [ -s ${FUNCTIONS} ]; then
    ${PROGRAMS}/bash -c '. "$1" && _main hooks' bash ${FUNCTIONS}
  else
    (
      _borrowed=${PROGRAMS} PATH=$PATH:${PROGRAMS}
      _tools=$PATH
      trap '_fail 1' TERM
      [ -w "$HOME" ] || export HOME="$_temp"
      _hooks
      exit "$_exit"
    )
  fi
  _fail $?
}`;

/** The command that keeps the helper's programs within reach after the job's variables have replaced the PATH. */
export const KEEP_HELPER_PROGRAMS = '[ -z "$_borrowed" ] || PATH=$PATH:$_borrowed';

/**
 * Returns the commands that repeat a failed command with the helper's git, which may trust a server that the git of the
 * image does not. All later commands of the stage then use it too.
 */
export function orWithHelperGit(command: string): string {
  return `${command} || {
  _code=$?
  [ "$_borrowed" ] && [ -x "$_borrowed/git" ] && [ "$(command -v git)" != "$_borrowed/git" ] || exit "$_code"
  echo 'Retrying with the git of the machine'
  git() { "$_borrowed/git" "$@"; }
  ${command}
}`;
}

const NAMES_PROJECT = new RegExp(String.raw`CI_PROJECT_DIR|CI_BUILDS_DIR|(?<![\w.-])/${BUILDS_FOLDER}\b`);

/**
 * Returns whether a job has hooks that run in its image. Its entrypoint and its services start before them. So if one
 * of these names the project's folder, the hooks run in the helper, which completes that folder first.
 */
export function hasHooksInImage(job: CiJob, { settings, variables }: ScriptContents): boolean {
  if (!settings.needsSources || !hasHooks(job)) return false;
  const ofServices = job.services.flatMap((service) => [
    ...(service.entrypoint ?? []),
    ...(service.command ?? []),
    ...service.variables.map(({ value }) => value),
  ]);
  const texts = [...(job.image?.entrypoint ?? []), ...ofServices];
  const references = texts.flatMap((text) => [...text.matchAll(/\$\{?(\w+)/g)]);
  const values = references.map(([, key = '']) => variables.get(key)?.value ?? '');
  return ![...texts, ...values].some((text) => NAMES_PROJECT.test(text));
}
