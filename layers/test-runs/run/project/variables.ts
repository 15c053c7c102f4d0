import { delimiter, isAbsolute, resolve } from 'node:path';
import { quote } from '../../../../src/base/text.ts';
import { isWithin } from './copied-folders.ts';
import type { RunSecrets } from './run-secrets.ts';

type Variables = Readonly<Record<string, string>>;
/** Returns the path in the work folder for an absolute path of this machine, or null if workers have no copy of it. */
export type FindCopy = (path: string) => string | null;

/**
 * Matches the variables that change which tests run, or how. Without CI, for example, frameworks accept `.only` and
 * write missing snapshots.
 */
const SETTINGS = new RegExp(
  `^(?:${[
    'CI|TZ|LANG|LANGUAGE|LC_(?:ALL|COLLATE|CTYPE|MESSAGES|MONETARY|NUMERIC|TIME)',
    'PYTEST_(?:ADDOPTS|PLUGINS|DISABLE_PLUGIN_AUTOLOAD|TIMEOUT)|DJANGO_SETTINGS_MODULE|HYPOTHESIS_PROFILE|TOXENV|NOXSESSION',
    'PYTHON(?:PATH|WARNINGS|HASHSEED|OPTIMIZE|DEVMODE|UTF8|IOENCODING|SAFEPATH|ASYNCIODEBUG|WARNDEFAULTENCODING)',
    'NODE_(?:OPTIONS|ENV|PATH)|BABEL_ENV',
    'GO(?:FLAGS|EXPERIMENT|DEBUG|RACE|WORK|MAXPROCS)|CGO_ENABLED|UPDATE_(?:SNAPS|SNAPSHOTS|EXPECT|GOLDENFILES)',
    'RUST(?:FLAGS|DOCFLAGS|_BACKTRACE|_MIN_STACK|_TEST_THREADS|UP_TOOLCHAIN)|NEXTEST_PROFILE|INSTA_(?:FORCE_)?UPDATE|TRYBUILD|TRYCMD|SNAPSHOTS',
    'GTEST_(?:FILTER|ALSO_RUN_DISABLED_TESTS|SHUFFLE|RANDOM_SEED|REPEAT)|(?:A|UB|T|L|M)SAN_OPTIONS',
  ].join('|')})$`,
);
const CERTIFICATES = /^(?:SSL_CERT_(?:FILE|DIR)|(?:REQUESTS|CURL)_CA_BUNDLE|NODE_EXTRA_CA_CERTS|PIP_CERT)$/;
/** Matches a name or value that looks like a credential. */
export const CREDENTIAL = /token|secret|passw|credential|(?:api|access|private)[-_]?key|auth\w*[= ]|:\/\/[^/\s]*@/i;
/** Matches the variables that describe the session or the machine, not the project. */
const OF_SESSION =
  /^(?:_|(?:OLD)?PWD|HOME|USER|LOGNAME|SHELL|SHLVL|HOSTNAME|TERM|COLORTERM|(?:NO|FORCE)_COLOR|COLUMNS|LINES|EDITOR|PAGER|TE?MP(?:DIR)?|XDG_\w+|QUORATE_\w+)$/;
/** Matches the variables that every GitLab job has, and that are valid only in that job. */
const OF_CI_JOB = /^(?:CI_BUILDS_DIR|CI_REGISTRY_PASSWORD|GITLAB_ENV|RUNNER_TEMP_PROJECT_DIR)$/;
/**
 * Matches the variables that name folders of tools. CI puts these folders into the project, but they hold no sources
 * and are too large to copy.
 */
const OF_TOOLS = /CACHE|^(?:GOPATH|GOROOT|(?:CARGO|RUSTUP|JAVA|GRADLE_USER)_HOME)$/i;
/** Matches an absolute path at the start of a value, of an entry of a list, or of an option's value. */
const ABSOLUTE_PATH = /(?<=^|[\s=,:])\/[^\s,:'"]*/g;

/** Returns the variables of the user's shell that are sent to a cluster without being asked for. */
export function chooseVariables(shell: NodeJS.ProcessEnv, findCopy: FindCopy): Variables {
  const isSafe = ([name, value]: readonly [string, string]): boolean =>
    SETTINGS.test(name) &&
    !CREDENTIAL.test(value.replaceAll(ABSOLUTE_PATH, '')) &&
    !/:\/\/[^/\s]*@/.test(value) &&
    // Editors load their debuggers through NODE_OPTIONS, and Node.js does not start without the file. So the variable
    // is sent only if workers have copies of all files that it names.
    (name !== 'NODE_OPTIONS' || (value.match(ABSOLUTE_PATH) ?? []).every((path) => findCopy(path) !== null));
  return Object.fromEntries(entriesOf(shell).filter(isSafe));
}

/**
 * Returns the variables that a job passes on to its workers: all but its secrets, what looks like one, and what names
 * its own folders outside of the project.
 */
export function variablesOfJob(
  shell: NodeJS.ProcessEnv,
  secrets: Pick<RunSecrets, 'names' | 'areIn'>,
  findCopy: FindCopy,
): Variables {
  const own = ['HOME', 'TMPDIR', 'CI_BUILDS_DIR', 'RUNNER_TEMP_PROJECT_DIR'].flatMap((name) => shell[name] || []);
  const isMissing = (path: string): boolean => own.some((folder) => isWithin(path, folder)) && findCopy(path) === null;
  const isPassed = ([name, value]: readonly [string, string]): boolean => {
    const paths = value.match(ABSOLUTE_PATH) ?? [];
    if (OF_TOOLS.test(name) && paths.some((path) => findCopy(path) !== null)) return false;
    return !paths.some(isMissing) && !CREDENTIAL.test(name) && !secrets.areIn(value);
  };
  const names = new Set(missingVariableNames(shell, secrets.names));
  return Object.fromEntries(entriesOf(shell).filter((entry) => names.has(entry[0]) && isPassed(entry)));
}

/** Returns shell commands that set all these variables, with the paths of the copies in place of the originals. */
export function allExportsOf(variables: Variables, findCopy: FindCopy): readonly string[] {
  const plain = entriesOf(variables).map(([name, value]) => `export ${name}=${quote(value)}`);
  return [...plain, ...exportsForCopies(variables, findCopy)];
}

/**
 * Returns the names of the shell's variables that are not in `present`, except those that every session or CI job has.
 */
export function missingVariableNames(shell: NodeJS.ProcessEnv, present: readonly string[]): readonly string[] {
  const names = entriesOf(shell).map(([name]) => name);
  const isUsual = (name: string): boolean => name === 'PATH' || OF_SESSION.test(name) || OF_CI_JOB.test(name);
  return names.filter((name) => !isUsual(name) && !present.includes(name));
}

/** Returns shell commands that point the variables whose values name copied files to the copies. */
export function exportsForCopies(variables: NodeJS.ProcessEnv, findCopy: FindCopy): readonly string[] {
  return entriesOf(variables).flatMap(([name, value]) => {
    const word = OF_SESSION.test(name) || OF_TOOLS.test(name) ? null : inCopy(value, findCopy);
    return word === null ? [] : [`export ${name}=${word}`];
  });
}

/**
 * Returns shell commands that let tools trust the same certificates as in the user's shell, on workers that have these
 * system files.
 */
export function certificateExports(shell: NodeJS.ProcessEnv): readonly string[] {
  return entriesOf(shell)
    .filter(([name, path]) => CERTIFICATES.test(name) && /^\/(?:etc|usr)\//.test(path))
    .map(([name, path]) => `[ -n "$${name}" ] || [ ! -r ${quote(path)} ] || export ${name}=${quote(path)}`);
}

/** Returns the copies of the folders in a list such as PATH, as a word for the shell, or null if none is copied. */
export function copiedFolders(folders: readonly string[], cwd: string, findCopy: FindCopy): string | null {
  const copies = new Set(folders.flatMap((path) => (path === '' ? [] : (findCopy(resolve(cwd, path)) ?? []))));
  return copies.size === 0 ? null : [...copies].map(inWorkFolder).join(delimiter);
}

function inCopy(value: string, findCopy: FindCopy): string | null {
  // The entries of a list may contain spaces, and those of options do not.
  const isList = value.split(delimiter).every((entry) => isAbsolute(entry) || !/[\s=,]/.test(entry));
  const parts = value.split(isList ? /(:)/ : new RegExp(`(${ABSOLUTE_PATH.source})`));
  const copies = parts.map((part) => (isAbsolute(part) ? findCopy(resolve(part)) : null));
  if (copies.every((copy) => copy === null)) return null;
  return parts.map((part, at) => (copies[at] ? inWorkFolder(copies[at]) : quote(part))).join('');
}

function inWorkFolder(path: string): string {
  return `"$_work"/${quote(path)}`;
}

function entriesOf(variables: NodeJS.ProcessEnv): readonly (readonly [string, string])[] {
  return Object.entries(variables).flatMap(([name, value]) =>
    value !== undefined && /^[A-Za-z_]\w*$/.test(name) ? [[name, value] as const] : [],
  );
}
