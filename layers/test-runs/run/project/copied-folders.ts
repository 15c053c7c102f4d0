import { realpathSync } from 'node:fs';
import { dirname, isAbsolute, join, relative, resolve } from 'node:path';

/** A folder of the user's machine, and the path of its copy in the work folder of a worker. */
export interface CopiedFolder {
  readonly source: string;
  readonly path: string;
}

const OF_SYSTEM = /^\/(?:usr|s?bin|lib\w*|etc|dev|opt|nix)\//;

/** Returns whether a path is the folder itself or below it. */
export function isWithin(path: string, folder: string): boolean {
  return folder === '' || folder === '/' || path === folder || path.startsWith(`${folder}/`);
}

/** Returns the folder and those above it, the nearest first. For a relative path, the last one is ''. */
export function foldersFrom(folder: string): readonly string[] {
  const parent = dirname(folder).replace(/^\.$/, '');
  return parent === folder ? [folder] : [folder, ...foldersFrom(parent)];
}

/** Returns the real path, or null if it cannot be resolved. */
export function realPathOf(path: string): string | null {
  try {
    return realpathSync(path);
  } catch {
    // The path does not exist, or cannot be followed.
    return null;
  }
}

/** Returns the path in the work folder for an absolute path of this machine, or null if workers have no copy of it. */
export function pathInWorkFolder(places: readonly CopiedFolder[], path: string): string | null {
  const find = (one: string): string | null => {
    const [place] = places.filter(({ source }) => isWithin(one, source)).toSorted(longestFirst);
    return place === undefined ? null : join(place.path, relative(place.source, one));
  };
  return find(path) ?? find(join(realPathOf(dirname(path)) ?? dirname(path), relative(dirname(path), path)));
}

/**
 * Returns whether workers lack a path that exists on this machine, as it is neither copied nor a part of the system.
 */
export function isMissingOnWorkers(places: readonly CopiedFolder[], path: string): boolean {
  return (
    isAbsolute(path) && !OF_SYSTEM.test(path) && pathInWorkFolder(places, path) === null && realPathOf(path) !== null
  );
}

/** Orders folders so that each comes before the folders that contain it. */
export function longestFirst(a: CopiedFolder, b: CopiedFolder): number {
  return b.source.length - a.source.length;
}

/** Returns the target that the copy of a link needs: relative if it leads to a copied file, and otherwise absolute. */
export function targetInCopy(places: readonly CopiedFolder[], link: CopiedFolder, target: string): string {
  const original = resolve(dirname(link.source), target);
  const copy = pathInWorkFolder(places, original);
  if (copy === null) return isAbsolute(target) ? target : original;
  const isRight = !isAbsolute(target) && join(dirname(link.path), target, '.') === copy;
  return isRight ? target : relative(dirname(link.path), copy) || '.';
}
