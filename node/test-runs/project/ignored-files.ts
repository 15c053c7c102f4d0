import { type Dirent, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { describeAt, type ScannedEntry, scanFolder } from '../../blobs/trees/scan-folder.ts';
import { UsageError } from '../../client/usage-error.ts';
import { foldersFrom, isWithin, realPathOf } from './places.ts';

/** What git ignores in a project. Paths are relative to its root. */

/** Tools create these again. */
const CACHES =
  /^(?:\.git|\.hg|\.svn|\.idea|\.vscode|\.DS_Store|\.quorate.*|__pycache__|\.\w+_cache|\.cache|\.tox|\.nox|\.gradle|\.turbo|\.nyc_output|\.coverage(?:\..*)?|coverage|htmlcov|test-results|playwright-report|.*\.(?:pyc|swp|tsbuildinfo))$/;
/** What installing a Python project in editable mode leaves in its folder. */
const BUILT_IN_PLACE = /^_version\.py$|\.(?:egg-info|so|pyd|node)$/;
const ENTRY_FIELDS = ['main', 'module', 'exports', 'imports', 'bin', 'types'];

/** The topmost files and folders that `sources` lack, without caches. */
export function findIgnored(root: string, sources: readonly ScannedEntry[]): readonly string[] {
  const folders = new Set(['', ...new Set(sources.map(({ path }) => dirname(path))).values().flatMap(foldersFrom)]);
  folders.delete('.');
  const known = new Set(sources.map(({ path }) => path)).union(folders);
  return [...folders]
    .flatMap((folder) => listFolder(join(root, folder)).map(({ name }) => join(folder, name)))
    .filter((path) => !known.has(path) && !CACHES.test(basename(path)));
}

/** Whether an ignored path has compiled code that the project imports. It is unlikely to hold secrets. */
export function isImported(root: string, path: string): boolean {
  if (BUILT_IN_PLACE.test(basename(path))) return true;
  try {
    const manifest = JSON.parse(readFileSync(join(root, dirname(path), 'package.json'), 'utf8')) as Record<
      string,
      unknown
    >;
    const entries = JSON.stringify(ENTRY_FIELDS.map((field) => manifest[field]));
    return new RegExp(`[:,[]"(?:\\./)?${RegExp.escape(basename(path))}["/]`).test(entries);
  } catch {
    return false;
  }
}

/** A file, or a folder with its contents. The path itself may be a link, as to packages that several projects share. */
export async function entriesAt(source: string, path: string, signal: AbortSignal): Promise<readonly ScannedEntry[]> {
  const real = realPathOf(source) ?? source;
  const entry = describeAt(real, path);
  if (entry.kind !== 'directory') return [entry];
  // Python trusts bytecode by the time of its source, which a cluster does not keep.
  const inner = (await Array.fromAsync(scanFolder(real, { signal }))).filter(
    (one) => one.kind !== 'other' && !/(?:^|\/)__pycache__(?:\/|$)/.test(one.path),
  );
  return [...(path === '' ? [] : [entry]), ...inner.map((one) => ({ ...one, path: join(path, one.path) }))];
}

/** @returns the path relative to the root @throws UsageError */
export function includedPath(root: string, folder: string, given: string): string {
  const path = resolve(folder, given);
  if (!isWithin(path, root))
    throw new UsageError(`--include ${given} is not in ${root}`, 'use --root to copy a folder that contains both');
  if (realPathOf(path) === null) throw new UsageError(`--include ${given} does not exist`);
  if (basename(path) === '.git' && describeAt(path, '').kind === 'file')
    throw new UsageError(
      `--include ${given} only refers to a repository in another folder`,
      'run the tests in a clone',
    );
  return relative(root, path);
}

/** Nothing for a folder that cannot be read. */
export function listFolder(folder: string): readonly Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch {
    return [];
  }
}
