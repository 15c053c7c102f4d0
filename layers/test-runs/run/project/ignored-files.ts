import { accessSync, constants, type Dirent, existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join, relative, resolve } from 'node:path';
import { LIMITS } from '../../../../src/base/limits.ts';
import { describeAt, type ScannedEntry } from '../../../../node/blobs/trees/index.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import { isWithin, realPathOf } from './copied-folders.ts';
import { isVirtualEnvironment } from './python-environments.ts';

// This file finds and classifies what git ignores in a project. Paths are relative to the project's root.

/**
 * A path that workers do not get. `rebuilt` means that they build or install it, or that the command does not use it.
 */
export interface Omitted {
  readonly path: string;
  readonly reason: 'secret' | 'large' | 'rebuilt';
}

/** Matches `.git`, and the names of the caches that tools keep in a project. */
export const TOOL_CACHES =
  /^(?:\.(?:git|quorate(?:-test)?|(?:pytest|mypy|ruff)_cache|tox|nox|gradle|turbo)|__pycache__)$/;
const OTHER_STATE =
  /^(?:\.(?:hg|svn|jj|idea|vscode|DS_Store|quorate.*|nyc_output|coverage(?:\..*)?)|htmlcov|lcov-report|test-results|playwright-report|.*\.(?:swp|tsbuildinfo))$/;
/** Matches the names of reports, and of the state that tools keep and can create again. */
const TOOL_STATE = new RegExp(`${TOOL_CACHES.source}|${OTHER_STATE.source}`);
/** Matches the caches of Vite. A copy cannot use them, because their keys contain the folder of the project. */
const VITE_CACHE = /\/\.(?:vite|vite-temp|vitest-cache)$/;

const TEST_FILE =
  /(?:^|\/)(?:test[^/]*\.py|[^/]*(?:_test\.(?:py|go)|\.(?:test|spec)\.[cm]?[jt]sx?|Test\.(?:java|kt)))$/;
const TEST_FOLDER = /(?:^|\/)(?:_*tests?_*|specs?|test[-_]?data|_*fixtures_*)(?:\/|$)/i;

const SECRET_PATH =
  /(?:^|\/)(?:\.(?:env(?:rc|[._-][^/]*)?|dev\.vars|npmrc|pypirc|netrc|pgpass|htpasswd|git-credentials|\w*history|ssh|aws|azure|kube|docker|gnupg|terraform|direnv|secrets?)|id_(?:[rd]sa|ecdsa|ed25519)|kubeconfig)(?:\/|$)|\.(?:env|key|p8|p12|pfx|jks|keystore|kdbx|tfvars|tfstate(?:\.backup)?)$/;
const SECRET_WORD =
  /(?:^|[/._-])(?:secrets?|credentials?|variables\.ya?ml|token|passwords?|api[-_]?keys?)(?:$|[/._-])/i;
const CODE = /\.(?:py[ic]?|[cm]?[jt]sx?|map|go|rs|java|class|kt|[ch](?:c|pp)?|s?o|d|html|css|svg|png)(?:\.gz|\.br)?$/;
const SETTINGS =
  /^\.|config|settings|local|secret|credential|\.(?:json|ya?ml|toml|ini|cfg|conf|properties|xml|pem|sh)$/i;
const SECRET_TEXT =
  /PRIVATE KEY-----|\bmasked"?: ?true|\b(?:gh[pos]_|glpat-|AKIA|xox[bp]-|sk_live_)[\w-]{16}|:\/\/[^/\s:]{0,64}:[^/\s@$]{1,256}@|(?:secret|token|passw(?:or)?d|(?:api|access|secret|private)[-_]?key)(?:["']? ?[:=] ?["'](?![$^~<>]|\d+\.)[^\s"']{6}|(?: ?[:=] ?|>)[\w+/=!@#%-]{6,256}(?:$|<))/im;
/** The size of the largest file that is searched for secrets. Larger files are data, not settings. */
const SETTINGS_BYTES = 64 * 1024;

/** Returns the topmost files and folders that are not among the `sources`, except those with a `skipped` name. */
export function findIgnored(root: string, sources: readonly ScannedEntry[], skipped = TOOL_STATE): readonly string[] {
  // This map has the names of the sources and of the folders above them, by the path of their folder.
  const known = new Map([['', new Set<string>()]]);
  const add = (path: string): void => {
    const slash = path.lastIndexOf('/');
    const folder = path.slice(0, Math.max(slash, 0));
    if (!known.has(folder)) add(folder);
    known.getOrInsertComputed(folder, () => new Set()).add(path.slice(slash + 1));
  };
  for (const { kind, path } of sources) {
    add(path);
    // A folder may have replaced a committed file, and then none of its contents is a source.
    if (kind === 'directory' && !known.has(path)) known.set(path, new Set());
  }
  return [...known].flatMap(([folder, names]) =>
    entriesOrNone(join(root, folder))
      .filter(({ name }) => !names.has(name) && !skipped.test(name))
      .map(({ name }) => join(folder, name)),
  );
}

/**
 * Yields a path and all that can be read below it, without the state of tools.
 * @param source the real location of the path
 */
export function* walkReadable(root: string, path: string, source = `${root}/${path}`): Generator<ScannedEntry, void> {
  try {
    const entry = describeAt(source, path);
    if (entry.kind === 'file') accessSync(source, constants.R_OK);
    if (entry.kind !== 'other') yield entry;
    if (entry.kind !== 'directory') return;
  } catch {
    // The entry is skipped, because the user's command could not read it without Quorate either.
    return;
  }
  for (const { name } of entriesOrNone(source))
    if (!TOOL_STATE.test(name)) yield* walkReadable(root, join(path, name), `${source}/${name}`);
}

/** Returns the entries of those paths that fit into the limits, each and together. The smallest are chosen first. */
export function ignoredEntriesWithinLimits(
  root: string,
  paths: readonly string[],
): ReadonlyMap<string, readonly ScannedEntry[]> {
  const measured = paths.map((path) => {
    const entries = [...walkReadable(root, path).take(LIMITS.testIgnoredFiles + 1)];
    return { path, entries, bytes: entries.reduce((sum, one) => sum + (one.kind === 'file' ? one.size : 0), 0) };
  });
  let room: number = LIMITS.testAllIgnoredBytes;
  const fitting = measured
    .filter(({ entries, bytes }) => entries.length <= LIMITS.testIgnoredFiles && bytes <= LIMITS.testIgnoredBytes)
    .toSorted((a, b) => a.bytes - b.bytes)
    .filter(({ bytes }) => (room -= bytes) >= 0);
  return new Map(fitting.map(({ path, entries }) => [path, entries]));
}

/**
 * Returns whether a file probably contains a secret. Tests and their data are mostly exempt, because they often have
 * invented passwords.
 * @param containsSecret tests a text for the values of real secrets
 */
export function isLikelySecret(entry: ScannedEntry, containsSecret: (text: string) => boolean): boolean {
  const { path } = entry;
  if (entry.kind !== 'file' || TEST_FILE.test(path)) return false;
  if (SECRET_PATH.test(path)) return true;
  const isTestData = TEST_FOLDER.test(path) && !/config|settings|secret|credential/i.test(basename(path));
  if (!isTestData && SECRET_WORD.test(path) && !CODE.test(path)) return true;
  if (entry.size > SETTINGS_BYTES || !SETTINGS.test(basename(path))) return false;
  const text = readFileSync(entry.source, 'utf8');
  return containsSecret(text) || (!isTestData && !text.includes('\0') && SECRET_TEXT.test(text));
}

/**
 * Returns the language of the tool whose build folder this is, or null if it is none. Such a folder is of no use to its
 * tool at another path.
 */
export function builderOf(folder: string): 'rust' | 'java' | 'native' | null {
  const has = (...names: string[]): boolean => names.some((name) => existsSync(join(folder, name)));
  if (has('CMakeCache.txt', 'meson-private')) return 'native';
  if (basename(folder) === 'target') {
    if (has('../Cargo.toml')) return 'rust';
    return has('../pom.xml') ? 'java' : null;
  }
  return basename(folder) === 'build' && has('../build.gradle', '../build.gradle.kts', 'classes/java') ? 'java' : null;
}

/**
 * Returns the caches in a `node_modules` that are not worth copying: those of Vite, and those with very many files.
 * Other caches may hold programs that were downloaded.
 */
export function cachesIn(root: string, modules: string): readonly string[] {
  const pathsIn = (path: string): string[] => entriesOrNone(join(root, path)).map(({ name }) => join(path, name));
  return [
    ...pathsIn(modules).filter((path) => VITE_CACHE.test(path)),
    ...pathsIn(join(modules, '.cache')).filter(
      (path) => !walkReadable(root, path).drop(LIMITS.testIgnoredFiles).next().done,
    ),
  ];
}

/**
 * Returns a path of `--include` relative to the root.
 * @throws UsageError if it is outside of the root or does not exist
 */
export function includedPath(root: string, folder: string, given: string): string {
  const path = resolve(folder, given);
  if (!isWithin(path, root))
    throw new UsageError(`--include ${given} is not in ${root}`, 'use --root to copy a folder that contains both');
  if (realPathOf(path) === null) throw new UsageError(`--include ${given} does not exist`);
  return relative(root, path);
}

/** Returns the entries of a folder, or none if it cannot be read. */
export function entriesOrNone(folder: string): readonly Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch {
    // Callers also ask for folders that may not exist, and an unreadable folder has nothing that could be copied.
    return [];
  }
}

/** Returns whether a folder has installed dependencies. */
export function isInstalled(root: string, path: string): boolean {
  return basename(path) === 'node_modules' || isVirtualEnvironment(join(root, path));
}
