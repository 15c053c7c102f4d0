import { quote } from '../../../../../src/base/text.ts';
import { BUILDS_FOLDER, ISOLATED_PATHS } from '../../../../../src/jobs/isolation.ts';
import { MASKED_VARIABLES } from '../../../../../src/jobs/masked-variables.ts';
import {
  ATTRIBUTE_FUNCTIONS,
  CACHE_FUNCTIONS,
  FILE_FUNCTIONS,
  RUN_STEP,
  TIME_FUNCTIONS,
  TIMER_FUNCTIONS,
} from '../../../shell/shell-functions.ts';
import { type CiJob, FOLDERS } from '../ci-job.ts';
import { FIND_REGISTRY, RECORD_REGISTRY } from '../cluster-registry.ts';
import type { Variables } from '../variables.ts';
import { defineVariables } from './define-variables.ts';
import { linkEarlierPaths } from './earlier-paths.ts';
import { archiveAll, openCheckout, restoreAll, sharesFiles, touchInputs } from './file-stages.ts';
import { completeSources, getSources } from './get-sources.ts';
import { stagesWithHelper } from './helper-stages.ts';
import { runAfterScript, runSteps } from './run-steps.ts';
import type { ScriptContents } from './script-contents.ts';
import { printWarning, shellFunction, wholeScript } from './shell.ts';

/**
 * The stages of a job without a helper. `_archiver` says who archives the files: the shell of the `job`, its `helper`,
 * or `none`.
 */
const ALL_STAGES = `_start || return
_get_sources
_restore
_steps
[ "$_archiver" = none ] || _archive`;

/**
 * The commands that track the result of the job. The cluster cancels a job with TERM, but a user may send any of the
 * trapped signals.
 */
const TRACK_RESULT = `_tools=$PATH _exit=0 _archiver=job _borrowed=
export CI_JOB_STATUS=running
_fail() { [ "$_exit" != 0 ] || _exit=$1; }
_continues() { [ "$_exit" = 0 ]; }
trap 'CI_JOB_STATUS=canceled; _fail 1' TERM INT QUIT HUP USR1 USR2 WINCH`;

const FIND_PLATFORM = `{ read -r _arch </proc/sys/kernel/arch && _uname="Linux $_arch" || _uname=$(uname -sm); } 2>/dev/null
case $_uname in Linux*) _system=linux/ ;; Darwin*) _system=darwin/ ;; *) _system= ;; esac
case $_uname in *x86_64) _arch=amd64 ;; *aarch64) _arch=arm64 ;; *) _arch=\${_uname#* } ;; esac
export CI_RUNNER_EXECUTABLE_ARCH="$_system$_arch"`;

/**
 * Returns the shell script with the stages of gitlab-runner, each in a function. Its output is one stream, so that
 * every reader of the log gets the same bytes. `_exit` is the result so far. No stage that runs commands of the user is
 * called in a condition, where the shell would ignore their failures.
 */
export function jobScript(job: CiJob, contents: ScriptContents): string {
  const { variables, settings, caches, containers } = contents;
  return wholeScript([
    'exec 2>&1',
    TRACK_RESULT,
    findFolders(contents),
    FIND_PLATFORM,
    FIND_REGISTRY,
    RUN_STEP,
    FILE_FUNCTIONS,
    TIME_FUNCTIONS,
    ...(sharesFiles(job) ? [ATTRIBUTE_FUNCTIONS] : []),
    ...(caches.some(({ spec }) => spec.keepTimes === true) ? [CACHE_FUNCTIONS] : []),
    TIMER_FUNCTIONS,
    defineVariables(variables, Object.keys(job.identities)),
    ...listMasked(job, variables),
    linkEarlierPaths(job),
    shellFunction('_start', start(job, contents)),
    shellFunction('_get_sources', [
      ...touchInputs(job, contents),
      ...getSources(job, contents),
      ...openCheckout(contents),
    ]),
    shellFunction('_restore', restoreAll(job, contents)),
    shellFunction('_steps', [
      ...completeSources(job, settings),
      '_continues || return',
      ...runSteps(job, settings),
      ...runAfterScript(job, settings),
    ]),
    shellFunction('_archive', archiveAll(job, contents)),
    containers.hasHelper ? stagesWithHelper(job, contents) : ALL_STAGES,
    'return "$_exit"',
  ]);
}

/**
 * Returns the commands that set the paths of the job's folders. `_root` is the work folder, which an entrypoint may
 * have left. The job sees its project at `_seen`. The script moves and links files through `_project`, because Linux
 * does neither between two mounts. `_temp` is the job's temporary folder, and `_files` that of the script. Both contain
 * secrets, so other users may open them only where the job is isolated.
 */
function findFolders({ project: { path }, containers }: ScriptContents): string {
  const { work } = ISOLATED_PATHS;
  const below = quote(path.slice(BUILDS_FOLDER.length));
  return `${containers.fields.image === undefined ? '' : `[ ! -d ${work} ] || cd ${work} || return\n`}_root=$PWD
if [ /${BUILDS_FOLDER} -ef ${BUILDS_FOLDER} ]; then _builds=/${BUILDS_FOLDER} _umask=0; else _builds=$_root/${BUILDS_FOLDER} _umask=77; fi
_project=$_root/${BUILDS_FOLDER}${below} _seen=$_builds${below} _files=$_root/${FOLDERS.files}
_temp=$_seen.tmp
export CI_BUILDS_DIR="$_builds" CI_PROJECT_DIR="$_seen"
export RUNNER_TEMP_PROJECT_DIR="$_temp" GITLAB_ENV="$_temp/gitlab_runner_env"`;
}

/** Returns the commands that run once, before all other stages. */
function start(job: CiJob, { names, warnings }: ScriptContents): readonly string[] {
  return [
    `{ _now=$(date -u '+%s %Y-%m-%dT%H:%M:%SZ'); } 2>/dev/null`,
    '_began=${_now%% *}',
    'export CI_JOB_STARTED_AT="${_now#* }"',
    '[ -d "$_project" ] || mkdir -p "$_project" || return',
    '(umask $_umask && mkdir -p "$_files" "$_temp" && : >"$GITLAB_ENV") || return',
    ...(job.artifacts.size > 0 ? [RECORD_REGISTRY] : []),
    ...warnings.map(printWarning),
    ...Object.entries(job.identities).map(([key, audience]) => identityToken(key, names.expand(audience))),
  ];
}

/**
 * Returns the command that lists the masked variables for `quorate test`, which masks them in the results that it
 * records. It needs the list because their secrets are not in its environment.
 */
function listMasked({ unmasked }: CiJob, variables: Variables): readonly string[] {
  const shown = new Set(unmasked.map(({ key }) => key));
  const masked = [...variables].filter((variable) => variable.private && !shown.has(variable.key));
  const words = masked.map(({ key, file }) => (file ? `${key}:file` : key));
  return words.length === 0 ? [] : [`export ${MASKED_VARIABLES}=${quote(words.join(' '))}`];
}

function identityToken(key: string, audience: string): string {
  return `_value=$(quorate identity-token --audience ${quote(audience)}) || return\nexport ${quote(key)}="$_value"`;
}
