import { realpathSync } from 'node:fs';
import { posix } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { invalidTreeError } from '../../../../src/content/cas/directory.ts';
import { type PathPattern, pathPattern } from '../../../../src/jobs/path-pattern.ts';
import { ISOLATED_PATHS } from '../../../../src/jobs/isolation.ts';
import type { OutputLocations } from '../../../blobs/index.ts';
import { ifExists, type Inspector, PLAIN_INSPECTOR } from './inspector.ts';
import { JobFolder, OUTSIDE, relativeTo } from './job-folder.ts';
import type { ScannedEntry } from '../../../blobs/trees/index.ts';

type Places = Pick<OutputLocations, 'work' | 'outputs' | 'patterns' | 'isIsolated'>;

/** The number of paths after which the search yields to the event loop. An action may declare tens of thousands. */
const PATHS_PER_TURN = 256;

/**
 * Yields the outputs to keep: each path once, and folders before their contents. A symbolic link with an absolute
 * target in the job's folders becomes relative, because those folders are removed after the job.
 * @throws as `entriesIn`
 */
export async function* findOutputs(
  places: Places,
  inspector: Inspector = PLAIN_INSPECTOR,
): AsyncGenerator<ScannedEntry, void> {
  let roots: readonly string[] | null = null;
  for await (const entry of entriesIn(places, inspector)) {
    if (entry.kind !== 'symlink' || !entry.target.startsWith('/')) yield entry;
    else yield { ...entry, target: relativeTarget(entry, (roots ??= rootsOf(places))) };
  }
}

export function jobFolders({ work, outputs }: Pick<OutputLocations, 'work' | 'outputs'>): readonly string[] {
  return outputs === null ? [work] : [work, outputs];
}

/**
 * Returns the absolute paths by which the job may know its work folder and its folder of outputs, with and without
 * symbolic links. Both folders become the root of the output tree.
 */
function rootsOf(places: Places): readonly string[] {
  const roots = jobFolders(places).flatMap((folder) => [folder, ifExists(() => realpathSync(folder)) ?? folder]);
  return places.isIsolated ? [...roots, ...Object.values(ISOLATED_PATHS)] : roots;
}

/** Translates an absolute path of the job into the path at which this process finds the same file. */
function onMachine({ work, outputs, isIsolated }: Places, path: string): string {
  if (!isIsolated) return path;
  const inWork = relativeTo(ISOLATED_PATHS.work, path);
  if (inWork !== null) return `${work}/${inWork}`;
  const inOutputs = relativeTo(ISOLATED_PATHS.outputs, path);
  return inOutputs === null || outputs === null ? path : `${outputs}/${inOutputs}`;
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
 * Yields the outputs as they are on the disk, and skips missing paths. Symbolic links are kept as links and not
 * followed, except for links in the work folder that a path or the fixed part of a pattern names.
 * @throws Rejection `invalidTree` for a path that exists in both folders or leads out of the work folder; a system
 *   error when one cannot be read
 */
async function* entriesIn(places: Places, inspector: Inspector): AsyncGenerator<ScannedEntry, void> {
  const open = (folder: string) => new JobFolder(folder, inspector, (path) => onMachine(places, path));
  const work = open(places.work);
  const known = new Map<string, ScannedEntry['kind']>();
  for await (const entry of work.exists ? matching(work, places.patterns, known) : []) {
    known.set(entry.path, entry.kind);
    yield entry;
  }
  const outputs = places.outputs === null ? null : open(places.outputs);
  for await (const entry of outputs?.exists ? outputs.entriesFrom('') : []) {
    const before = known.get(entry.path);
    if (before === 'directory' && entry.kind === 'directory') continue;
    if (before !== undefined) throw invalidTreeError(`${entry.path} is both in QUORATE_OUTPUTS and among the outputs`);
    yield entry;
  }
}

type Known = ReadonlyMap<string, ScannedEntry['kind']>;

/**
 * Yields the entries that match any pattern, in one walk over the folders that can contain a match.
 * @param known the entries that were yielded before
 */
async function* matching(
  work: JobFolder,
  patterns: readonly string[],
  known: Known,
): AsyncGenerator<ScannedEntry, void> {
  const { named, globs, roots, linked } = await classifyPatterns(work, patterns);
  const isWanted = (path: string): boolean => named.has(path) || globs.some((matches) => matches(path));
  // The depth of the walk is limited, or a pattern such as `*.o` would visit every input file.
  const deepest = patterns.reduce(
    (most, pattern) => Math.max(most, pattern.includes('**') ? Infinity : depthOf(pattern)),
    0,
  );
  for (const root of outermost(roots)) {
    let within = named.has('') ? '' : null;
    const descends = (folder: string) =>
      (within !== null && `${folder}/`.startsWith(within)) || depthOf(folder) < deepest;
    for await (const entry of work.entriesFrom(root, descends)) {
      const isInside = within !== null && entry.path.startsWith(within);
      if (!isInside && !isWanted(entry.path)) continue;
      if (!isInside) within = entry.kind === 'directory' ? `${entry.path}/` : null;
      yield entry;
    }
  }
  for (const link of linked) yield* entriesThroughLink(work, link, known);
}

function depthOf(path: string): number {
  return path.split('/').length;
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
  work: JobFolder,
  { path, target, matches }: Linked,
  known: Known,
): AsyncGenerator<ScannedEntry, void> {
  let within: string | null = null;
  for await (const entry of work.entriesFrom(target)) {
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

function foldersAbove(path: string): readonly string[] {
  const parts = path.split('/');
  return parts.slice(1).map((_, i) => parts.slice(0, i + 1).join('/'));
}

/** Separates paths that exist literally from glob patterns, and finds the folders to search. The work folder is ''. */
async function classifyPatterns(work: JobFolder, patterns: readonly string[]) {
  const named = new Set<string>();
  const globs: PathPattern[] = [];
  const roots = new Set<string>();
  const linked: Linked[] = [];
  for (const [at, written] of patterns.entries()) {
    if ((at + 1) % PATHS_PER_TURN === 0) await nextTurn();
    const pattern = posix.normalize(written).replace(/\/$/, '');
    const path = pattern === '.' ? '' : pattern;
    if (path === '' || work.entryAt(path) !== null) {
      named.add(path);
      roots.add(path);
      continue;
    }
    const base = fixedPartOf(pattern);
    const isPlain = base === '' || (base !== pattern && work.entryAt(base)?.kind === 'directory');
    const target = isPlain ? base : work.targetOf(base);
    if (target === null) continue;
    if (target === OUTSIDE) {
      // A pattern finds nothing there, as it does in folders that do not exist.
      if (base !== pattern) continue;
      throw invalidTreeError(`${pattern} leads out of the work folder through a symbolic link`);
    }
    const matches = base === pattern ? (found: string) => found === pattern : pathPattern(pattern);
    if (matches === null) throw invalidTreeError(`${pattern} expands to too many patterns`);
    if (isPlain) {
      globs.push(matches);
      roots.add(base);
    } else linked.push({ path: base, target, matches });
  }
  return { named, globs, roots, linked };
}

/** Returns the paths that are not inside another path of the set. */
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

/** Returns the folders of a pattern before its first part with a wildcard. */
function fixedPartOf(pattern: string): string {
  const parts = pattern.split('/');
  const first = parts.findIndex((part) => /[*?[\]{}()!]/.test(part));
  return first === -1 ? pattern : parts.slice(0, first).join('/');
}
