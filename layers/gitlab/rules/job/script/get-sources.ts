import { quote } from '../../../../../src/base/text.ts';
import { GIT_FUNCTIONS, HOOK_FUNCTIONS, SOURCE_FUNCTIONS } from '../../../shell/shell-functions.ts';
import {
  SERVER_CA_VARIABLE,
  type CiJob,
  FOLDERS,
  GIT_PASSWORD_VARIABLE,
  type FetchedRepository,
  hasHooks,
} from '../ci-job.ts';
import type { ProjectFolder } from '../project-folder.ts';
import type { CiJobSettings, SubmoduleSettings } from '../settings.ts';
import type { Variables } from '../variables.ts';
import type { ScriptContents } from './script-contents.ts';
import { printLine, printWarning, shownCommands } from './shell.ts';

/** The key of a git setting, and its value as a word of the shell. */
type Setting = readonly [key: string, word: string];

/**
 * The file with the git settings for the server. It is outside of the project, because jobs publish `.git` with their
 * artifacts.
 */
const CONFIG = '"$_temp/.gitconfig"';
/** A git credential helper that reads the password from a file, so that it is in no argument and in no URL. */
const CREDENTIAL_HELPER = `!f() { [ "$1" != get ] || { read -r p <"$${GIT_PASSWORD_VARIABLE}"; printf 'password=%s\\n' "$p"; }; }; f`;

/** A file that exists if the repository has files in Git LFS that could not be fetched with it. */
export const LACKS_LFS = '"$_files/.lacks-lfs"';
const HAS_LFS = 'git lfs version >/dev/null 2>&1';
/**
 * The options that enable the filter of Git LFS for one command. Without the filter, `git lfs pull` leaves the pointers
 * in place and succeeds. A helper lacks the machine's settings, and the repository must not keep the filter, because
 * the job's image may have no git-lfs.
 */
const LFS_FILTER = ['-c', 'filter.lfs.clean=git-lfs clean -- %f', '-c', 'filter.lfs.process=git-lfs filter-process'];

/** Returns where the inputs of a job have the uploaded checkout, relative to its work folder. */
export function checkoutFolder({ path, getsCheckout }: ProjectFolder): string {
  return getsCheckout ? path : FOLDERS.checkout;
}

/**
 * Returns the command that joins the parts of a git index. A large index is uploaded as a folder of parts, so that the
 * next commit needs only a few new ones.
 */
export function joinIndex(checkout: string): string {
  const folder = quote(`${checkout}/.git`);
  return `[ ! -d ${folder}/index ] || (cd ${folder} && cat index/* >index.new && rm -rf index && mv index.new index)`;
}

/** Returns the commands of the stage that fills the project's folder. The hooks run in the same shell as the rest. */
export function getSources(job: CiJob, { settings, names, project }: ScriptContents): readonly string[] {
  const { sources } = job;
  if (!settings.needsSources) return ['_link_earlier_paths'];
  const joining = sources.kind === 'uploaded' ? [`${joinIndex(checkoutFolder(project))} || _fail 1`] : [];
  if (project.getsCheckout && settings.checksOut) return [...joining, '_link_earlier_paths'];
  const commands = [
    ...runHook(job.preGetSourcesScript, settings),
    ...(hasHooks(job) ? ['_before_checkout'] : []),
    ...(sources.kind === 'repository' ? fetchRepository(sources, settings, names) : placeUploaded(project, settings)),
    ...runHook(job.postGetSourcesScript, settings),
  ];
  // A checkout that is already in place gets one attempt only, because a retry would begin by removing it.
  const count = project.getsCheckout ? 1 : settings.sourcesAttempts;
  const attempts = runAttempts(commands, settings, count);
  const stage = hasHooks(job) ? [HOOK_FUNCTIONS, '_prepare_for_hooks', attempts, '_clean_up_after_hooks'] : [attempts];
  const functions = [SOURCE_FUNCTIONS, ...(sources.kind === 'repository' ? [GIT_FUNCTIONS] : [])];
  return [...functions, ...joining, '_link_earlier_paths', ...stage, '_link_earlier_paths'];
}

function runHook(commands: readonly string[], settings: CiJobSettings): readonly string[] {
  return commands.length === 0 ? [] : ['_before_hook', ...shownCommands(commands, settings)];
}

/** Returns the call that runs commands until they succeed, each time with an empty folder for the project. */
function runAttempts(commands: readonly string[], { traces }: CiJobSettings, count: number): string {
  const lines = [
    '_prefer_image_programs',
    ...(traces ? ['set -x'] : []),
    'export GIT_TERMINAL_PROMPT=0 GCM_INTERACTIVE=Never',
    ...commands,
  ];
  const attempts = Array.from({ length: count }, (_, index) => index + 1);
  return `_run_attempts '${attempts.join(' ')}' ${quote(lines.join('\n'))}`;
}

/**
 * Returns the commands that fetch the files in Git LFS with the programs of the job's image, if those of its helper
 * could not.
 */
export function completeSources({ sources }: CiJob, settings: CiJobSettings): readonly string[] {
  if (sources.kind !== 'repository' || !settings.needsSources || pullLfs(settings).length === 0) return [];
  const commands = [
    `if ${HAS_LFS}; then`,
    ...pullLfs(settings),
    'else',
    printWarning('the files in Git LFS are only pointers: install git-lfs on the machine or in the image'),
    'fi',
  ];
  return [`if [ -e ${LACKS_LFS} ] && _continues; then _run "$_seen" ${quote(commands.join('\n'))}; _fail "$_code"; fi`];
}

function placeUploaded({ getsCheckout }: ProjectFolder, { checksOut }: CiJobSettings): readonly string[] {
  return [
    ...(getsCheckout ? [] : [`(PATH=$_tools; rm -rf "$_project" && mv "$_root/${FOLDERS.checkout}" "$_project")`]),
    ...(checksOut ? [] : [`(PATH=$_tools; cd "$_project" && rm -f .git/index && _each . _drop_unless .git)`]),
  ];
}

function fetchRepository(repository: FetchedRepository, settings: CiJobSettings, names: Variables): readonly string[] {
  const { url, ref, sha, refspecs, depth, objectFormat } = repository;
  const { submodules } = settings;
  const format = objectFormat === 'sha1' ? [] : [`--object-format=${objectFormat}`];
  return [
    '_require_git',
    printLine(`Fetching ${ref}`),
    'export GIT_LFS_SKIP_SMUDGE=1',
    'cd "$_seen"',
    git('-c', 'init.defaultBranch=none', 'init', '-q', ...format),
    `: >${CONFIG}`,
    ...serverSettings(repository, settings, names).map(
      ([key, word]) => `git config -f ${CONFIG} --add ${quote(key)} ${word}`,
    ),
    `git config include.path ${CONFIG}`,
    git('remote', 'add', 'origin', url),
    orWithHelperGit(
      git('fetch', 'origin', '--no-recurse-submodules', ...refspecs, ...depthFlags(depth), ...settings.fetchFlags),
    ),
    ...(settings.checksOut ? checkOut(sha, settings) : []),
    ...(submodules === null ? [] : updateSubmodules(submodules, depth)),
    ...pullLfsIfPossible(settings),
  ];
}

/** Returns the git settings for credentials, certificates and SSH URLs. They apply only to the repository's server. */
function serverSettings(
  { url, user }: FetchedRepository,
  { forcesHttps }: CiJobSettings,
  names: Variables,
): readonly Setting[] {
  const [origin, host] = /^https?:\/\/([^/:]*)[^/]*/.exec(url) ?? [];
  if (origin === undefined) return [];
  const credentials: Setting[] = [
    [`credential.${origin}.username`, quote(user ?? '')],
    // The empty value disables the helpers of the machine, which would store the token.
    [`credential.${origin}.helper`, "''"],
    [`credential.${origin}.helper`, quote(CREDENTIAL_HELPER)],
  ];
  const base = `url.${names.expand('$CI_SERVER_URL') || origin}/.insteadOf`;
  const sshHost = names.expand('$CI_SERVER_SHELL_SSH_HOST') || names.expand('$CI_SERVER_HOST') || host;
  const port = names.expand('$CI_SERVER_SHELL_SSH_PORT') || '22';
  const sshUrls = [
    `ssh://git@${sshHost}:${port}/`,
    ...(port === '22' ? [`git@${sshHost}:`, `ssh://git@${sshHost}/`] : []),
  ];
  return [
    ...(user === null ? [] : credentials),
    ...(names.get(SERVER_CA_VARIABLE) === undefined
      ? []
      : [[`http.${origin}.sslCAInfo`, `"$${SERVER_CA_VARIABLE}"`] as const]),
    ...(forcesHttps ? sshUrls.map((sshUrl) => [base, quote(sshUrl)] as const) : []),
  ];
}

function checkOut(sha: string, { cleanFlags }: CiJobSettings): readonly string[] {
  return [
    git('-c', 'submodule.recurse=false', 'checkout', '-f', '-q', '--detach', sha),
    ...(cleanFlags.length > 0 ? [git('clean', ...cleanFlags)] : []),
  ];
}

/**
 * Returns the commands that update the submodules. Submodules do not inherit the settings of their parent, only those
 * on its command line.
 */
function updateSubmodules(
  { isRecursive, paths, depth, updateFlags }: SubmoduleSettings,
  ofRepository: number,
): readonly string[] {
  const flags = [
    '--init',
    ...(isRecursive ? ['--recursive'] : []),
    ...depthFlags(depth ?? ofRepository),
    ...updateFlags,
  ];
  const withSettings = `git -c include.path=${CONFIG} submodule`;
  const update = `${withSettings} update ${[...flags, '--', ...paths].map(quote).join(' ')}`;
  // `--remote` may need a branch that a shallow clone lacks, so fetch all branches before the retry.
  const fetchBranches = updateFlags.includes('--remote')
    ? `${withSettings} foreach --recursive git fetch origin '+refs/heads/*:refs/remotes/origin/*'; `
    : '';
  return [
    `if ! ${update}; then echo 'Retrying'; ${fetchBranches}${orWithHelperGit(update)}; fi`,
    `git submodule -q foreach --recursive git config include.path ${CONFIG}`,
  ];
}

/** Returns a command that is repeated with the helper's git if it fails. */
function orWithHelperGit(command: string): string {
  return `${command} || { _use_helper_git $?; ${command}; }`;
}

function depthFlags(depth: number): readonly string[] {
  return depth > 0 ? ['--depth', String(depth)] : [];
}

function pullLfsIfPossible(settings: CiJobSettings): readonly string[] {
  const commands = pullLfs(settings);
  if (commands.length === 0) return [];
  const usesLfs = git('grep', '-q', '--recurse-submodules', 'filter=lfs', '--', '*.gitattributes');
  return [`if ${HAS_LFS}; then`, ...commands, `elif ${usesLfs}; then : >${LACKS_LFS}; fi`];
}

function pullLfs({ skipsLfs, checksOut, submodules }: CiJobSettings): readonly string[] {
  if (skipsLfs) return [];
  return [
    ...(checksOut ? [git(...LFS_FILTER, 'lfs', 'pull')] : []),
    ...(submodules === null ? [] : [git(...LFS_FILTER, 'submodule', 'foreach', '--recursive', 'git lfs pull')]),
  ];
}

function git(...words: readonly string[]): string {
  return ['git', ...words.map(quote)].join(' ');
}
