import { RUN_STEP, shownCommands, wholeScript } from '../../../../../src/gitlab/job-shell.ts';
import type { PrivateValues } from './private-values.ts';
import { quote } from '../../../../../src/base/quote.ts';
import type { GitInfo, ReceivedJob, Step } from './received-job.ts';
import type { Variables } from './variables.ts';

/** The folders of a job, relative to its work folder. */
export const FOLDERS = { project: 'build', files: 'build.files', dependencies: 'dependencies', untracked: 'untracked' };

/** The variable with the certificates that the server is checked with, if they are not those of the system. */
export const CA_FILE = 'CI_SERVER_TLS_CA_FILE';

/**
 * The shell script that does what GitLab's own runner does for a job: gets the sources, and runs each step in a shell of
 * its own. Its output is one stream, so that every reader of the log gets the same bytes.
 */
export function scriptOf(job: ReceivedJob, variables: Variables, values: PrivateValues): string {
  const body = [
    ...Array.from(variables, (one) => exportOf(one, values.wordOf(variables.valueOf(one)))),
    sourcesOf(job.git_info ?? null, variables, values),
    DEPENDENCIES,
    ...job.steps.map(runStep),
    ...(job.artifacts.some(({ untracked }) => untracked) ? [UNTRACKED] : []),
  ];
  return wholeScript([SETUP, values.script, ...body, 'return "$_exit"']);
}

const SETUP = `exec 2>&1
_exit=0
export CI_BUILDS_DIR="$PWD" CI_PROJECT_DIR="$PWD/${FOLDERS.project}" CI_JOB_STATUS=running CI_SERVER=yes
_root=$PWD
_files=$PWD/${FOLDERS.files}
mkdir -p "$CI_PROJECT_DIR" "$_files" || return 1
${RUN_STEP}`;

/** Input files are read-only, and a job may change what it got from others. */
const DEPENDENCIES = `if [ -d "$_root/${FOLDERS.dependencies}" ]; then
  cp -R "$_root/${FOLDERS.dependencies}/." "$CI_PROJECT_DIR/" && chmod -R u+w "$CI_PROJECT_DIR" || return 1
fi`;

const UNTRACKED = `_run 'git -c core.quotePath=false ls-files --others | while IFS= read -r _f; do
  mkdir -p "$QUORATE_OUTPUTS/${FOLDERS.untracked}/$(dirname "$_f")"
  cp -P "$_f" "$QUORATE_OUTPUTS/${FOLDERS.untracked}/$_f"
done'`;

function exportOf({ key, file }: { readonly key: string; readonly file: boolean }, word: string): string {
  return file ? `printf %s ${word} >"$_files/${key}"\nexport ${key}="$_files/${key}"` : `export ${key}=${word}`;
}

function sourcesOf(git: GitInfo | null, variables: Variables, values: PrivateValues): string {
  const strategy = variables.plain('$GIT_STRATEGY');
  if (git === null || git.repo_url === '' || strategy === 'none' || strategy === 'empty') return '';
  const refspecs = git.refspecs.length > 0 ? git.refspecs : [`+refs/heads/${git.ref}:refs/remotes/origin/${git.ref}`];
  const depth = git.depth > 0 ? ` --depth ${git.depth}` : '';
  const url = values.wordOf([{ kind: 'private', text: git.repo_url, masked: true }]);
  const caKey = variables.expand(`$${CA_FILE}`).length > 0 ? caKeyOf(git.repo_url) : null;
  // Submodules do not have the settings of their parent, but those of its command.
  const submodule = caKey === null ? 'git submodule' : `git -c ${quote(`${caKey}=`)}"$${CA_FILE}" submodule`;
  const submodules = variables.plain('$GIT_SUBMODULE_STRATEGY');
  const commands = [
    'export GIT_TERMINAL_PROMPT=0',
    'if ! command -v git >/dev/null; then',
    '  echo "There is no git here: use an image that has it, or set GIT_STRATEGY to none"',
    '  exit 1',
    'fi',
    `echo ${quote(`Fetching ${git.ref}`)}`,
    'git init -q .',
    ...(caKey === null ? [] : [`git config ${quote(caKey)} "$${CA_FILE}"`]),
    'git remote add origin "$_url"',
    `git fetch -q --no-recurse-submodules${depth} origin ${refspecs.map(quote).join(' ')}`,
    ...(variables.plain('$GIT_CHECKOUT') === 'false' ? [] : [`git checkout -f -q --detach ${quote(git.sha)}`]),
    ...(submodules === 'normal' ? [`${submodule} update --init`] : []),
    ...(submodules === 'recursive' ? [`${submodule} update --init --recursive`] : []),
  ];
  return `_url=${url}\n_run ${quote(commands.join('\n'))}\n_code=$?\nif [ "$_code" != 0 ]; then return "$_code"; fi`;
}

/** Git's setting for the certificates of this server alone: others are checked with those of the system. */
function caKeyOf(url: string): string | null {
  const server = URL.parse(url);
  return server?.protocol === 'https:' ? `http.${server.origin}.sslCAInfo` : null;
}

const CONDITIONS = { on_success: '[ "$_exit" = 0 ]', on_failure: '[ "$_exit" != 0 ]', always: 'true' } as const;

function runStep({ name, script, when, allow_failure: mayFail }: Step): string {
  const end = mayFail
    ? `if [ "$_code" != 0 ]; then echo ${quote(`${name} failed, which does not change the result`)}; fi`
    : 'if [ "$_exit" = 0 ]; then _exit=$_code; fi';
  return `if ${CONDITIONS[when]}; then
_run ${quote(shownCommands(script))}
_code=$?
${end}
fi
if [ "$_exit" = 0 ]; then CI_JOB_STATUS=success; else CI_JOB_STATUS=failed; fi`;
}
