import { posix } from 'node:path';
import { quote } from '../../../src/base/quote.ts';
import { RUN_STEP, shownCommands, wholeScript } from '../../../src/gitlab/job-shell.ts';
import { expandBraces } from '../../../src/jobs/path-pattern.ts';
import type { Cache, KeptFiles, ScriptJob } from '../plan/plan.ts';
import { placeOf } from '../variables/private-variables.ts';
import type { Part, Variables, Variable } from '../../../src/gitlab/job/variables.ts';
import { SHELL_FUNCTIONS } from './shell-functions.ts';

/** Below the work folder of a job. `caches` and `dependencies` have numbered folders, `reports` one for each kind. */
export const FOLDERS = {
  project: 'build',
  files: 'build.files',
  caches: 'caches',
  dependencies: 'dependencies',
  artifacts: 'artifacts',
  reports: 'reports',
} as const;

/** Their values are known only where the job runs, like the paths of file variables. The script sets them. */
export function variablesOfScript({ idTokens }: ScriptJob): readonly Variable[] {
  return ['CI_PROJECT_DIR', 'CI_BUILDS_DIR', ...Object.keys(idTokens)].map((key) => ({ key, value: '', file: true }));
}

export interface ScriptContents {
  readonly variables: Variables;
  /** With their policies expanded. */
  readonly caches: readonly Cache[];
  /** The number of jobs whose outputs it has. */
  readonly dependencies: number;
  /** Lines for the beginning of its log. */
  readonly notices: readonly string[];
}

/** The shell script that does for a job what GitLab's runner does. */
export function scriptOf(job: ScriptJob, { variables, caches, dependencies, notices }: ScriptContents): string {
  const keep = (folder: string, files: KeptFiles): string => keepFiles(folder, files, variables);
  const report = { exclude: [], untracked: false, when: 'always' } as const;
  return wholeScript([
    SETUP,
    ...notices.map(printLine),
    ...Object.entries(job.idTokens).map(([key, [audience = '']]) => identityToken(key, variables.expand(audience))),
    defineVariables(job, variables),
    `${step(job.preGetSourcesScript)}\n[ "$_code" = 0 ] || return "$_code"`,
    ...caches.map((_, at) => `${restore(`${FOLDERS.caches}/${at}`)}\nrm -rf ${FOLDERS.caches}/${at}`),
    ...Array.from(
      { length: dependencies },
      (_, at) => `${restore(`${FOLDERS.dependencies}/${at}/${FOLDERS.artifacts}`)} || return`,
    ),
    '[ "$CI_JOB_STATUS" != canceled ] || return 1',
    `${step(job.script)}\n${NOTE_RESULT}`,
    `${step(job.afterScript)}\n[ "$_code" = 0 ] || echo 'after_script failed, which does not change the result'`,
    '[ "$CI_JOB_STATUS" != canceled ] || return "$_exit"',
    ...caches.flatMap((cache, at) => (cache.policy === 'pull' ? [] : [keep(`${FOLDERS.caches}/${at}`, cache)])),
    ...Object.entries(job.reports).map(([kind, paths]) => keep(`${FOLDERS.reports}/${kind}`, { ...report, paths })),
    ...(job.artifacts === null ? [] : [`${keep(FOLDERS.artifacts, job.artifacts)} || return`]),
    'return "$_exit"',
  ]);
}

const SETUP = `exec 2>&1
_root=$PWD
export CI_BUILDS_DIR="$PWD" CI_PROJECT_DIR="$PWD/${FOLDERS.project}" CI_JOB_STATUS=running
export CI_JOB_STARTED_AT="$(date -u +%Y-%m-%dT%H:%M:%SZ 2>/dev/null)"
mkdir -p ${FOLDERS.project} ${FOLDERS.files} || return
trap 'CI_JOB_STATUS=canceled' TERM INT QUIT HUP USR1 USR2 WINCH
${RUN_STEP}
${SHELL_FUNCTIONS}`;

const NOTE_RESULT = `_exit=$_code
if [ "$CI_JOB_STATUS" = running ]; then
  if [ "$_exit" = 0 ]; then CI_JOB_STATUS=success; else CI_JOB_STATUS=failed; fi
fi`;

function step(commands: readonly string[]): string {
  return commands.length === 0 ? '_code=0' : `_run ${quote(`_variables\n${shownCommands(commands)}`)}\n_code=$?`;
}

function printLine(line: string): string {
  return `printf '%s\\n' ${quote(line)}`;
}

function restore(folder: string): string {
  return `_merge ${folder} ${FOLDERS.project}`;
}

function identityToken(key: string, audience: string): string {
  return `_value=$(quorate identity-token --audience ${quote(audience)}) || return\nexport ${quote(key)}="$_value"`;
}

/** Only the steps get the variables, so that a `PATH` of the job does not affect the rest of the script. */
function defineVariables(job: ScriptJob, variables: Variables): string {
  const own = new Set(['CI_JOB_STATUS', ...variablesOfScript(job).map(({ key }) => key)]);
  const all = [...variables].filter(({ key }) => /^[A-Za-z_]\w*$/.test(key) && !own.has(key));
  const assign = ({ key, file }: Variable, word: string): string =>
    file ? `[ -e "$${key}" ] || printf %s ${word} >"$${key}"` : `export ${key}=${word}`;
  const packed = all.filter((one) => one.private && placeOf(one).lines !== null);
  // The others may refer to paths of files and to private values.
  return [
    '_variables() {',
    ...all.filter(({ file }) => file).map(({ key }) => `export ${key}="$_root/${FOLDERS.files}/${key}"`),
    ...packed.map((one) => `_lines "$${placeOf(one).secret}" ${placeOf(one).lines}\n${assign(one, '"$_value"')}`),
    `unset _value _rest ${[...new Set(packed.map((one) => placeOf(one).secret))].join(' ')}`,
    ...all.filter((one) => !one.private).map((one) => assign(one, wordOf(variables.partsOf(one)))),
    '}',
  ].join('\n');
}

function wordOf(parts: readonly Part[]): string {
  return parts.map((part) => (typeof part === 'string' ? quote(part) : `"$${part.key}"`)).join('') || "''";
}

const CONDITIONS = { on_success: '[ "$_exit" = 0 ]', on_failure: '[ "$_exit" != 0 ]', always: 'true' } as const;

/** Fails if a file cannot be copied. */
function keepFiles(folder: string, { paths, exclude, untracked, when }: KeptFiles, variables: Variables): string {
  const match = (command: string, path: string): readonly string[] =>
    patternsOf(variables.expand(path)).map((pattern) => `_match ${command} . ${quote(pattern)} || exit`);
  const missing = (path: string): string =>
    printLine(`WARNING: ${variables.expand(path)}: no matching files in the project`);
  return [
    `if ${CONDITIONS[when]}; then (`,
    `_to="$_root"/${quote(folder)}\nmkdir -p "$_to" && cd ${FOLDERS.project} || exit`,
    ...paths.flatMap((path) => ['_found=', ...match('_keep', path), `[ "$_found" ] || ${missing(path)}`]),
    ...(untracked ? ['_keep_untracked'] : []),
    'cd "$_to" || exit',
    '_drop_special',
    ...exclude.flatMap((path) => match('_drop', path)),
    ') fi',
  ].join('\n');
}

/** Relative to the project and without braces, with a slash after each name. None for a path outside of the project. */
function patternsOf(path: string): readonly string[] {
  const relative = path.replace(/^\$\{CI_PROJECT_DIR\}/, '.');
  return (expandBraces(relative) ?? [relative]).flatMap((one) => {
    const names = posix
      .normalize(one)
      .split('/')
      .filter((name) => name !== '' && name !== '.');
    if (one === '' || one.startsWith('/') || names[0] === '..') return [];
    if (names.at(-1) === '**') names.push('*');
    return [names.map((name) => `${name.replaceAll('[^', '[!')}/`).join('')];
  });
}
