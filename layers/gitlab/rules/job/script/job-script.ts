import { quote } from '../../../../../src/base/text.ts';
import { BUILDS_FOLDER, ISOLATED_PATHS } from '../../../../../src/jobs/isolation.ts';
import { MASKED_VARIABLES } from '../../../../../src/jobs/masked-variables.ts';
import {
  ATTRIBUTE_FUNCTIONS,
  CACHE_FUNCTIONS,
  FILE_FUNCTIONS,
  JOB_STATE,
  RUN_STEP,
  TIME_FUNCTIONS,
  TIMER_FUNCTIONS,
} from '../../../shell/shell-functions.ts';
import { type CiJob, FOLDERS } from '../ci-job.ts';
import { FIND_REGISTRY, RECORD_REGISTRY } from '../cluster-registry.ts';
import type { Variables } from '../variables.ts';
import { ADAPT_TO_COPY, IS_COPY } from './debugging.ts';
import { defineVariables } from './define-variables.ts';
import { linkEarlierPaths } from './earlier-paths.ts';
import { archiveAll, listCheckout, openCheckout, restoreAll, sharesFiles, touchInputs } from './file-stages.ts';
import { completeSources, getSources } from './get-sources.ts';
import { stagesWithHelper } from './helper-stages.ts';
import { runAfterScript, runSteps } from './run-steps.ts';
import type { ScriptContents } from './script-contents.ts';
import { printWarning, shellFunction, wholeScript } from './shell.ts';

/** The stages of a job without a helper. */
const ALL_STAGES = ['_start || return', '_get_sources', '_restore', '_steps', '[ "$_archiver" = none ] || _archive'];

/**
 * Returns the shell script with the stages of gitlab-runner, each in a function. Its output is one stream, so that
 * every reader of the log gets the same bytes. `_exit` is the result so far. No stage that runs commands of the user is
 * called in a condition, where the shell would ignore their failures.
 */
export function jobScript(job: CiJob, contents: ScriptContents): string {
  const { variables, settings, caches, containers } = contents;
  return wholeScript([
    'exec 2>&1',
    JOB_STATE,
    ...findFolders(contents),
    '_find_platform',
    FIND_REGISTRY,
    RUN_STEP,
    FILE_FUNCTIONS,
    TIME_FUNCTIONS,
    ...(sharesFiles(job) ? [ATTRIBUTE_FUNCTIONS] : []),
    ...(caches.some(({ spec }) => spec.keepTimes === true) ? [CACHE_FUNCTIONS] : []),
    TIMER_FUNCTIONS,
    ...ADAPT_TO_COPY,
    defineVariables(variables, Object.keys(job.identities)),
    ...listMasked(job, variables),
    linkEarlierPaths(job),
    shellFunction('_start', start(job, contents)),
    shellFunction('_get_sources', [
      ...touchInputs(job, contents),
      ...getSources(job, contents),
      ...listCheckout(job),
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
    ...(containers.hasHelper ? [stagesWithHelper(job, contents)] : ALL_STAGES),
    'return "$_exit"',
  ]);
}

/** Returns the commands that set the paths of the job's folders. An entrypoint may have left the work folder. */
function findFolders({ project: { path }, containers }: ScriptContents): readonly string[] {
  const { work } = ISOLATED_PATHS;
  return [
    ...(containers.fields.image === undefined ? [] : [`[ ! -d ${work} ] || cd ${work} || return`]),
    `_find_folders ${BUILDS_FOLDER} ${quote(path.slice(BUILDS_FOLDER.length))} ${FOLDERS.files}`,
  ];
}

/** Returns the commands that run once, before all other stages. */
function start(job: CiJob, { names, warnings }: ScriptContents): readonly string[] {
  return [
    '_begin || return',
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

/** The exit code of a job that gets no identity token. It is none that `allow_failure` commonly lists for a script. */
const NO_IDENTITY = 125;

/** A copy for debugging gets no token, and continues with an empty variable. */
function identityToken(key: string, audience: string): string {
  return `_value=$(quorate identity-token --audience ${quote(audience)}) || ${IS_COPY} || return ${NO_IDENTITY}\nexport ${quote(key)}="$_value"`;
}
