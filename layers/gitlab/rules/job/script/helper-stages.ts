import { quote } from '../../../../../src/base/text.ts';
import { HELPER_PROGRAMS } from '../../../../../src/jobs/isolation.ts';
import type { JobSpec } from '../../../../../src/jobs/spec.ts';
import { HELPER_FUNCTIONS } from '../../../shell/shell-functions.ts';
import { type CiJob, hasHooks } from '../ci-job.ts';
import { secretLocationOf } from '../stored-values.ts';
import { wordOf } from './define-variables.ts';
import { variablesInPaths } from './file-stages.ts';
import { LACKS_LFS } from './get-sources.ts';
import type { ScriptContents } from './script-contents.ts';
import { printLine, printWarning, SHELL, shellFunction } from './shell.ts';

// Overview: a GitLab job in an image.
//
// The image of a job may lack git and the other programs that fetch sources and archive files. So the stages of the job
// are divided between its own container and the two containers of its helper, whose image is made from the machine's
// programs (`node/worker/images/helper-image.ts`). All three run the same script, with different arguments.
//
// 1. `layers/gitlab/rules/translate-job.ts` makes a spec with `helper`, and with the script from `job-script.ts` as its
//    standard input. `layers/gitlab/pipelines/run/job-starter.ts` submits the spec of a pipeline's job. The pipeline's
//    token may not be allowed to read what the cluster offers, so it submits again with fewer demands after some
//    refusals.
// 2. The runner process builds one command that starts the containers in order (`startCommand` in
//    `node/runner/isolation/container/container.ts`). Each of the three reads the script from its beginning.
// 3. The container `before` gets the sources, and restores caches and artifacts. It also writes the variables of the
//    job's container and of each service to files, which `run-before.sh` appends to their `config.json`. For a job with
//    hooks, this stage runs in the job's image if that has a shell, with the helper's programs added.
// 4. The services start. Then the job's container does the preparation that is left (`_left`), and runs the user's
//    steps and `after_script`. All of it is left if the helper lacks a git that the job needs. A failed fetch is left
//    for one retry, unless the job has hooks, because the image may have a certificate that the machine lacks.
// 5. `run-after.sh` starts the container `after` with the job's exit code. It archives caches, artifacts and reports,
//    unless `_archiver` leaves that to the job's container. The machine then stores them as caches and outputs.
//
// Invariants:
// - The containers share the work folder, but no shell. The script's state passes through the file `.state` (`_save`
//   and `_load` in `layers/gitlab/shell/helper.sh`), and through the files `STARTED` and `IMAGE_VARIABLES`.
// - The script works without a helper. If the job's container finds no saved state, it runs all stages itself.
// - At most one container archives the files, and `_archiver` says which.
// - If `before` fails, no other container starts, so it archives the files itself if that is the helper's task. `after`
//   runs only if the job's container has started.
// - The first container of the three that fails decides the exit code, so `after` cannot hide a failure of the job.
// - The values of variables may be secret, so they reach `config.json` without being in the arguments of a process.
//
// If the job's shell is killed, or the image's entrypoint never starts it, `after` works with the state that `before`
// has saved. If the node's process dies, the containers continue, because they belong to the runner process. If that
// dies, the attempt is lost. No stage is resumed: another attempt begins again with step 2.

/** A command that succeeds if the helper itself has git, whether or not the job's image does. */
const HELPER_HAS_GIT = '"${_borrowed:+$_borrowed/}git" --version >/dev/null 2>&1';

/** A file with a line for each variable of the image that a path of a cache or an artifact needs. */
const IMAGE_VARIABLES = '"$_files/.image-variables"';

/** A file that exists once the entrypoint has started the script in the job's container. */
const STARTED = '"$_files/.started"';
/**
 * The warning for a script that never started. As with gitlab-runner, the entrypoint's exit code then decides the
 * result, because some jobs use an image only for its entrypoint.
 */
const NOT_STARTED = `the script did not run, because the image's entrypoint did not start it; set entrypoint: [""]`;

/** The error if the retry that the helper has left to the script never ran. The helper's failure then stands. */
const NOT_FETCHED = `ERROR: the sources were not fetched, because the image's entrypoint did not start the script`;

/** Bash refuses to change these variables unless it has inherited them. */
const READ_ONLY_IN_BASH = new Set(['UID', 'EUID']);

export function helperOf({ variables }: CiJob): NonNullable<JobSpec['helper']> {
  const inherited = variables.map(({ key }) => key).filter((key) => READ_ONLY_IN_BASH.has(key));
  const shell = [...inherited.map((key) => `: "\${${key}=}"; export ${key}`), SHELL].join('; ');
  const command = (stage: string): string[] => ['sh', '-c', shell, 'sh', stage];
  return { before: command('before'), after: command('after') };
}

/** Returns the part of the script that runs the stages of one container, which the script's argument names. */
export function stagesWithHelper(job: CiJob, contents: ScriptContents): string {
  return [
    HELPER_FUNCTIONS,
    shellFunction('_give_variables', giveVariables(job, contents)),
    'case ${1-} in',
    'before)',
    ...before(job, contents),
    ';; after)',
    ...after(),
    ';; *)',
    ...inImage(job, contents),
    'esac',
  ].join('\n');
}

/**
 * Returns the commands that the helper runs before the job. If the job needs git and the machine lacks it, the job
 * handles its files in its image, which may have git.
 */
function before(job: CiJob, contents: ScriptContents): readonly string[] {
  const isAble = needsGit(job, contents) ? HELPER_HAS_GIT : 'true';
  return [
    `_borrow_programs "\${${HELPER_PROGRAMS}-}"`,
    '_start || return',
    `if ${isAble}; then`,
    '_archiver=helper _left=none',
    ...prepareInHelper(job),
    'fi',
    '(_give_variables) && (umask $_umask && _save) || _fail 1',
    // After a failure here, neither the job nor the helper's `after` stage will run, so archive the files now.
    '_continues || [ "$_archiver" != helper ] || _archive',
  ];
}

/** Returns the commands that fill the project's folder as far as the helper can, and set `_left`. */
function prepareInHelper(job: CiJob): readonly string[] {
  // A retry would run the hooks twice.
  if (job.sources.kind !== 'repository' || hasHooks(job)) return ['_get_sources', '_restore'];
  return ['_prepare_or_leave_retry'];
}

function inImage(job: CiJob, { variables, containers }: ScriptContents): readonly string[] {
  const ofImage = variablesInPaths(job).filter((name) => variables.get(name) === undefined && !isOfShell(name));
  return [
    'if ! _load; then',
    '_start || return',
    ...containers.warningsWithoutHelper.map(printWarning),
    'fi',
    `echo >${STARTED}`,
    ...ofImage.map((name) => `[ -z "\${${name}+set}" ] || printf '%s\\n' "${name}=$${name}" >>${IMAGE_VARIABLES}`),
    `_prepare_in_image ${LACKS_LFS}`,
    '_steps',
    '[ "$_archiver" != job ] || _archive',
    '_save',
  ];
}

function after(): readonly string[] {
  return [
    '_exit=$QUORATE_EXIT_CODE',
    '_load || return',
    `if [ ! -e ${STARTED} ]; then`,
    printWarning(NOT_STARTED),
    `[ "$_left" != retry ] || { ${printLine(NOT_FETCHED)}; _fail "$_failure"; }`,
    'fi',
    `[ ! -f ${IMAGE_VARIABLES} ] || while read -r _line; do export "$_line"; done <${IMAGE_VARIABLES}`,
    '[ "$_archiver" != helper ] || _archive',
  ];
}

function needsGit({ sources, preGetSourcesScript, caches, artifacts }: CiJob, { settings }: ScriptContents): boolean {
  const getsSources = settings.needsSources && (sources.kind === 'repository' || preGetSourcesScript.length > 0);
  return getsSources || [...caches, ...artifacts.values()].some(({ untracked }) => untracked);
}

/**
 * Returns the commands that write the variables of each container. As with gitlab-runner, the entrypoint gets all
 * variables, and a service gets the public ones and its own. The variables that the script needs unchanged in the job's
 * container are left out; each step sets them again.
 */
function giveVariables(job: CiJob, { variables, containers }: ScriptContents): readonly string[] {
  const secrets = new Set(
    [...variables].filter((variable) => variable.private).map((variable) => secretLocationOf(variable).secret),
  );
  const ofJob = [...variables]
    .map(({ key }) => key)
    .filter((key) => !isOfShell(key) && !key.startsWith('QUORATE_') && !secrets.has(key));
  const ofServices = containers.sharedVariables.filter((key) => !isOfShell(key));
  return [
    '_folder=$QUORATE_VARIABLES',
    '_variables',
    `_print_variables ${[...new Set([...ofJob, ...Object.keys(job.identities)])].join(' ')} >"$_folder/job" || return`,
    ...(containers.ownVariables.length === 0 ? [] : [`_shared=${quote(ofServices.join(' '))}`]),
    ...containers.ownVariables.map((own, index) => {
      const prints = Array.from(own, ([key, parts]) => ` && printf '%s\\0' ${quote(`${key}=`)}${wordOf(parts)}`);
      return `{ _print_variables $_shared${prints.join('')}; } >"$_folder/service-${index + 1}" || return`;
    }),
  ];
}

/** Returns whether a variable belongs to the shell, so that each container has its own value for it. */
function isOfShell(name: string): boolean {
  return name === 'PATH' || name === 'PWD';
}
