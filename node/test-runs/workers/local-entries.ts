import { existsSync, lstatSync, readdirSync, readlinkSync, realpathSync, type Stats, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { errorCode } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Place } from '../project/places.ts';
import { PROJECT } from '../project/project-files.ts';
import { isCacheOfDependencies } from './job-layout.ts';
import { SHARED_NAMES } from './listing.ts';
import type { SiteRequest } from './site-request.ts';

/** `path` is relative to the work folder. */
export type LocalEntry = { readonly path: string } & (
  | { readonly kind: 'directory' }
  | { readonly kind: 'symlink'; readonly target: string }
  | { readonly kind: 'own' | 'shared'; readonly source: string; readonly stats: Stats }
);

/** Ignored by git, and not copied because of its size or permissions. `path` is relative to the root. */
export interface LeftOut {
  readonly kind: 'leftOut';
  readonly path: string;
}

/** In a large folder that the build needs, files of this size are shared like dependencies. */
const SHARED_FILE_BYTES = 1024 * 1024;

/** Their contents name the original folder, and their tools create them again, as Cargo does with `target`. */
const RECREATED = ['__pycache__', '.tox', '.nox'];

/** `dependency`: all files but caches are shared. `large`: large files are. */
type Sharing = 'none' | 'large' | 'dependency';

/**
 * What a worker of this machine gets: all that the user's shell sees in the root, except for large ignored folders.
 * Folders come before their contents. @param results the folder of the reports
 */
export function* localEntries(request: SiteRequest, results: string): Generator<LocalEntry | LeftOut, void> {
  const { files, folder, framework, workers } = request;
  const { root } = files;
  const named = [
    ...files.dependencies,
    ...(workers.include ?? []).map((path) => relative(root, resolve(folder, path))),
  ];
  const wanted = new Set(['.', files.cwd, ...named, ...files.sources.map(({ path }) => path)]);
  for (const path of wanted) wanted.add(dirname(path));
  const isBuiltHere = framework.build !== undefined && framework.buildsOutsideProject === undefined;
  // `--setup` may install packages, which writes into their files.
  const shared: Sharing = workers.setup === undefined ? 'dependency' : 'none';

  /** The links that were followed to the current entry. A link back into one of them would be copied without end. */
  const followed: Place[] = [];

  function* visit(source: string, path: string, outer: Sharing, isWhole: boolean): Generator<LocalEntry | LeftOut> {
    let sharing = outer;
    const inRoot = relative(PROJECT, path) || '.';
    const name = basename(path);
    if (source === results || (name === '.git' && sharing !== 'dependency')) return;
    const isNamed = !isWhole && named.includes(inRoot);
    const isDependency = SHARED_NAMES.includes(name);
    const copied = [{ source: root, path: PROJECT }, ...followed];
    const follows = (isNamed || (isDependency && sharing !== 'dependency')) && leadsOut(source, copied);
    const stats = (follows ? statSync : lstatSync)(source, { throwIfNoEntry: false });
    if (stats === undefined) return;
    if (stats.isSymbolicLink())
      return yield { kind: 'symlink', path, target: targetInCopy(source, path, [...copied, ...files.outside]) };
    if (!isWhole && !wanted.has(inRoot) && !isDependency) {
      if (RECREATED.includes(name) || (name === 'target' && /cargo|nextest/.test(framework.name))) return;
      if (isLarge(source)) {
        if (!isBuiltHere || existsSync(join(source, 'CACHEDIR.TAG'))) return yield { kind: 'leftOut', path: inRoot };
        sharing = shared === 'none' ? 'none' : 'large';
      }
    }
    if (sharing === 'dependency' && isCacheOfDependencies(path)) sharing = isLarge(source) ? 'large' : 'none';
    if (stats.isFile()) {
      const isShared = sharing === 'dependency' || (sharing === 'large' && stats.size >= SHARED_FILE_BYTES);
      return yield { kind: isShared ? 'shared' : 'own', path, source, stats };
    }
    if (!stats.isDirectory()) return;
    const names = namesIn(source);
    if (names === null) return yield { kind: 'leftOut', path: inRoot };
    yield { kind: 'directory', path };
    const real = follows ? realpathSync(source) : source;
    const [inner, whole] = [isDependency ? shared : sharing, isWhole || isNamed || isDependency || !wanted.has(inRoot)];
    if (follows) followed.push({ source: real, path });
    for (const one of names) yield* visit(`${real}/${one}`, `${path}/${one}`, inner, whole);
    if (follows) followed.pop();
  }

  yield* visit(root, PROJECT, 'none', false);
  for (const { source, path } of files.outside)
    yield* visit(source, path, SHARED_NAMES.includes(basename(source)) ? shared : 'none', true);
}

function namesIn(folder: string): readonly string[] | null {
  try {
    return readdirSync(folder);
  } catch (error) {
    if (/^(?:EACCES|ENOENT)$/.test(errorCode(error) ?? '')) return null;
    throw error;
  }
}

/** Dependencies do not count. It stops reading at the limits. */
function isLarge(top: string): boolean {
  let bytes = 0;
  const paths = [top];
  for (const path of paths) {
    const stats = lstatSync(path, { throwIfNoEntry: false });
    bytes += stats?.isFile() ? stats.size : 0;
    if (stats?.isDirectory() && !SHARED_NAMES.includes(basename(path)))
      for (const name of namesIn(path) ?? []) paths.push(`${path}/${name}`);
    if (bytes > LIMITS.testIgnoredBytes || paths.length > LIMITS.testIgnoredFiles) return true;
  }
  return false;
}

function leadsOut(path: string, places: readonly Place[]): boolean {
  return existsSync(path) && places.every(({ source }) => pathIn(source, realpathSync(path)) === null);
}

/** A link to something that is copied leads to the copy. Any other link keeps its destination. */
function targetInCopy(source: string, path: string, places: readonly Place[]): string {
  const target = readlinkSync(source);
  const destination = resolve(dirname(source), target);
  // The folder of the link may have been reached through another link.
  const depth = path.split('/').findIndex((name) => SHARED_NAMES.includes(name));
  const dependencies = `${path.split('/', depth + 1).join('/')}/`;
  if (depth >= 0 && !target.startsWith('/') && join(dirname(path), target).startsWith(dependencies)) return target;
  for (const place of places) {
    const inner = pathIn(place.source, destination);
    if (inner === null) continue;
    const direct = relative(dirname(path), join(place.path, inner)) || '.';
    // The text of a link stays as it is where that works.
    return target.startsWith('/') || join(dirname(path), target) !== join(place.path, inner) ? direct : target;
  }
  return destination;
}

function pathIn(folder: string, path: string): string | null {
  const inner = relative(folder, path);
  return inner.split('/')[0] === '..' ? null : inner;
}
