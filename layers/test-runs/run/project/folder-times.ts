import { lstatSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { foldersFrom } from './copied-folders.ts';
import type { ProjectFiles } from './project-files.ts';

export interface FolderTime {
  /** The path relative to the root of the project. */
  readonly path: string;
  readonly mtimeMs: number;
}

/**
 * Returns the modification times of the folders of the sources, without the root. A copy of the project needs them,
 * because make takes a new folder `test` for a target that is up to date, and then passes without running anything.
 */
export function readFolderTimes({ root, sources }: Pick<ProjectFiles, 'root' | 'sources'>): readonly FolderTime[] {
  const nearest = new Set(sources.map(({ kind, path }) => (kind === 'directory' ? path : dirname(path))));
  const folders = new Set(nearest.values().flatMap(foldersFrom)).difference(new Set(['', '.']));
  return [...folders].flatMap((path) => {
    const stats = lstatSync(join(root, path), { throwIfNoEntry: false });
    return stats?.isDirectory() === true ? { path, mtimeMs: stats.mtimeMs } : [];
  });
}
