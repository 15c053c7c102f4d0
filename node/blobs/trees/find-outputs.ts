import { lstatSync, realpathSync } from 'node:fs';
import { join, posix } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { errorCode } from '../../../src/base/errors.ts';
import { invalid } from '../../../src/content/cas/directory.ts';
import { type PathPattern, pathPattern } from '../../../src/jobs/path-pattern.ts';
import type { OutputPlaces } from '../api/job-trees.ts';
import { describeAt, scanFolder, type ScannedEntry } from './scan-folder.ts';

const ABSENT = new Set(['ENOENT', 'ENOTDIR', 'ENAMETOOLONG', 'ELOOP']);

/** No path in the work folder is this one. */
const OUTSIDE = '..';

/** Yield to the event loop after this many paths: an action may declare tens of thousands. */
const PATHS_PER_TURN = 256;

/** How folders and single entries are looked at. */
export interface Inspector {
  /** As `scanFolder`. */
  scan(folder: string): AsyncIterable<ScannedEntry>;
  /** As `describeAt`. */
  describe(source: string, path: string): ScannedEntry;
}

const PLAIN_INSPECTOR: Inspector = { scan: scanFolder, describe: describeAt };

/**
 * The outputs to keep: each path once, folders before their contents. Symbolic links with absolute targets in the folders
 * of the job, which are removed after it, become relative.
 * @throws as `entriesIn`
 */
export async function* findOutputs(
  places: Pick<OutputPlaces, 'work' | 'outputs' | 'patterns'>,
  inspector: Inspector = PLAIN_INSPECTOR,
): AsyncGenerator<ScannedEntry, void> {
  let roots: readonly string[] | null = null;
  for await (const entry of entriesIn(places, inspector)) {
    if (entry.kind !== 'symlink' || !entry.target.startsWith('/')) yield entry;
    else yield { ...entry, target: relativeTarget(entry, (roots ??= rootsOf(places))) };
  }
}

export function foldersOf({ work, outputs }: Pick<OutputPlaces, 'work' | 'outputs'>): readonly string[] {
  return outputs === null ? [work] : [work, outputs];
}

/** Both folders have one tree. A process may know them by their path without symbolic links. */
function rootsOf({ work, outputs }: Pick<OutputPlaces, 'work' | 'outputs'>): readonly string[] {
  return foldersOf({ work, outputs }).flatMap((folder) => [folder, ifExists(() => realpathSync(folder)) ?? folder]);
}

function relativeTarget(
  { path, target }: { readonly path: string; readonly target: string },
  roots: readonly string[],
) {
  const to = posix.normalize(target);
  const root = roots.find((folder) => to === folder || to.startsWith(`${folder}/`));
  if (root === undefined) return target;
  return posix.relative(posix.dirname(path), posix.relative(root, to)) || '.';
}

/**
 * The outputs as they are on the disk. Missing paths are skipped. Symbolic links are kept
 * as links and not followed, except for links in the work folder that a path or the fixed part of a pattern names.
 * @throws Rejection `invalidTree` for a path that exists in both folders or leads out of the work folder; a system error
 *   when one cannot be read
 */
async function* entriesIn(
  { work, outputs, patterns }: Pick<OutputPlaces, 'work' | 'outputs' | 'patterns'>,
  inspector: Inspector,
): AsyncGenerator<ScannedEntry, void> {
  const known = new Map<string, ScannedEntry['kind']>();
  for await (const entry of isFolder(work) ? matching(work, patterns, inspector, known) : []) {
    known.set(entry.path, entry.kind);
    yield entry;
  }
  if (outputs === null || !isFolder(outputs)) return;
  for await (const entry of inspector.scan(outputs)) {
    const before = known.get(entry.path);
    if (before === 'directory' && entry.kind === 'directory') continue;
    if (before !== undefined) throw invalid(`${entry.path} is both in QUORATE_OUTPUTS and among the outputs`);
    yield entry;
  }
}

type Known = ReadonlyMap<string, ScannedEntry['kind']>;

/** One walk for all patterns, limited to folders that can contain a match. @param known what was yielded before */
async function* matching(
  work: string,
  patterns: readonly string[],
  inspector: Inspector,
  known: Known,
): AsyncGenerator<ScannedEntry, void> {
  const { named, globs, roots, linked } = await classifyPatterns(work, patterns, inspector);
  const isWanted = (path: string): boolean => named.has(path) || globs.some((matches) => matches(path));
  for (const root of outermost(roots)) {
    let within = named.has('') ? '' : null;
    for await (const entry of from(work, root, inspector)) {
      const isInside = within !== null && entry.path.startsWith(within);
      if (!isInside && !isWanted(entry.path)) continue;
      if (!isInside) within = entry.kind === 'directory' ? `${entry.path}/` : null;
      yield entry;
    }
  }
  for (const link of linked) yield* entriesThroughLink(work, link, inspector, known);
}

/** Outputs that were named by a path through a symbolic link. */
interface Linked {
  /** The path as it was named, and where it leads. Both are relative to the work folder. */
  readonly path: string;
  readonly target: string;
  readonly matches: PathPattern;
}

/** Keeps the entries at the path by which they were named, with a folder in place of the link. */
async function* entriesThroughLink(
  work: string,
  { path, target, matches }: Linked,
  inspector: Inspector,
  known: Known,
): AsyncGenerator<ScannedEntry, void> {
  let within: string | null = null;
  for await (const entry of from(work, target, inspector)) {
    const named = posix.join(path, posix.relative(target, entry.path));
    const isInside = within !== null && named.startsWith(within);
    if (!isInside && !matches(named)) continue;
    if (!isInside) within = entry.kind === 'directory' ? `${named}/` : null;
    if (known.has(named)) continue;
    const link = foldersAbove(named).find((folder) => known.get(folder) === 'symlink');
    if (link === undefined) yield { ...entry, path: named };
    // The link itself is an output, so the entry is kept where the link leads.
    else if (!known.has(entry.path)) yield entry;
  }
}

/**
 * Where a path leads that goes through symbolic links, relative to the work folder. Null when nothing is there;
 * `OUTSIDE`: out of the work folder.
 */
function targetOf(work: string, path: string): string | null {
  const real = ifExists(() => realpathSync(join(work, path)));
  if (real === null) return null;
  const target = posix.relative(realpathSync(work), real);
  return target.startsWith('../') ? OUTSIDE : target;
}

function foldersAbove(path: string): readonly string[] {
  const parts = path.split('/');
  return parts.slice(1).map((_, i) => parts.slice(0, i + 1).join('/'));
}

/** Separates paths that exist literally from glob patterns, and finds the folders to search. The work folder is ''. */
async function classifyPatterns(work: string, patterns: readonly string[], inspector: Inspector) {
  const named = new Set<string>();
  const globs: PathPattern[] = [];
  const roots = new Set<string>();
  const linked: Linked[] = [];
  for (const [at, written] of patterns.entries()) {
    if ((at + 1) % PATHS_PER_TURN === 0) await nextTurn();
    const pattern = posix.normalize(written).replace(/\/$/, '');
    const path = pattern === '.' ? '' : pattern;
    if (path === '' || entryAt(work, path, inspector) !== null) {
      named.add(path);
      roots.add(path);
      continue;
    }
    const base = fixedPartOf(pattern);
    const isPlain = base === '' || (base !== pattern && entryAt(work, base, inspector)?.kind === 'directory');
    const target = isPlain ? base : targetOf(work, base);
    if (target === null) continue;
    if (target === OUTSIDE) {
      // A pattern finds nothing there, as it does in folders that do not exist.
      if (base !== pattern) continue;
      throw invalid(`${pattern} leads out of the work folder through a symbolic link`);
    }
    const matches = base === pattern ? (found: string) => found === pattern : pathPattern(pattern);
    if (matches === null) throw invalid(`${pattern} expands to too many patterns`);
    if (isPlain) {
      globs.push(matches);
      roots.add(base);
    } else linked.push({ path: base, target, matches });
  }
  return { named, globs, roots, linked };
}

/** The paths that are not inside another one of the set. */
function outermost(paths: ReadonlySet<string>): readonly string[] {
  const isIn = (path: string): boolean => {
    if (path !== '' && paths.has('')) return true;
    for (let end = path.lastIndexOf('/'); end > 0; end = path.lastIndexOf('/', end - 1)) {
      if (paths.has(path.slice(0, end))) return true;
    }
    return false;
  };
  return [...paths].filter((path) => !isIn(path));
}

/** The entry at a path, followed by its contents. */
async function* from(work: string, path: string, inspector: Inspector): AsyncGenerator<ScannedEntry, void> {
  if (path === '') return yield* inspector.scan(work);
  const entry = entryAt(work, path, inspector);
  if (entry === null) return;
  yield entry;
  if (entry.kind !== 'directory') return;
  for await (const found of inspector.scan(join(work, path))) yield { ...found, path: posix.join(path, found.path) };
}

/** The job may have replaced or removed the folder. */
function isFolder(path: string): boolean {
  return ifExists(() => lstatSync(path).isDirectory()) ?? false;
}

/** Null when there is no such entry or its path leads through a symbolic link. */
function entryAt(work: string, path: string, inspector: Inspector): ScannedEntry | null {
  for (let end = path.indexOf('/'); end !== -1; end = path.indexOf('/', end + 1)) {
    if (!isFolder(join(work, path.slice(0, end)))) return null;
  }
  return ifExists(() => inspector.describe(join(work, path), path));
}

/** The folders of a pattern before its first part with a wildcard. */
function fixedPartOf(pattern: string): string {
  const parts = pattern.split('/');
  const first = parts.findIndex((part) => /[*?[\]{}()!]/.test(part));
  return first === -1 ? pattern : parts.slice(0, first).join('/');
}

function ifExists<Result>(find: () => Result): Result | null {
  try {
    return find();
  } catch (error) {
    if (ABSENT.has(errorCode(error) ?? '')) return null;
    throw error;
  }
}
