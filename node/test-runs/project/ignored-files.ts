import { type Dirent, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { LIMITS } from '../../../src/base/limits.ts';
import { describeAt, type ScannedEntry, scanFolder, type ScanOptions } from '../../blobs/trees/scan-folder.ts';
import { UsageError } from '../../client/usage-error.ts';
import { foldersFrom, isWithin, realPathOf } from './places.ts';

/** What git ignores in a project. Paths are relative to its root. */

/** Tools create these again. */
const CACHES =
  /^(?:\.git|\.hg|\.svn|\.idea|\.vscode|\.DS_Store|\.quorate.*|__pycache__|\.\w+_cache|\.cache|\.tox|\.nox|\.gradle|\.turbo|\.nyc_output|\.coverage(?:\..*)?|coverage|htmlcov|test-results|playwright-report|.*\.(?:pyc|swp|tsbuildinfo))$/;
/** What installing a Python project in editable mode leaves in its folder. */
const BUILT_IN_PLACE = /^_version\.py$|\.(?:egg-info|so|pyd|node)$/;
const VITE_CACHE = /\/\.(?:vite|vite-temp|vitest-cache)$/;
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

/**
 * The caches of tools in a `node_modules` that are not worth sending: those of Vite, whose keys contain the folder of the
 * project, and those with very many files. Others may hold programs that were downloaded.
 */
export function cachesIn(root: string, modules: string): readonly string[] {
  const foldersIn = (path: string): readonly string[] =>
    listFolder(join(root, path)).flatMap((entry) => (entry.isDirectory() ? join(path, entry.name) : []));
  return [
    ...foldersIn(modules).filter((path) => VITE_CACHE.test(path)),
    ...foldersIn(join(modules, '.cache')).filter((path) => hasManyFiles(join(root, path))),
  ];
}

function hasManyFiles(top: string): boolean {
  let count = 0;
  const folders = [top];
  for (const folder of folders) {
    const entries = listFolder(folder);
    if ((count += entries.length) > LIMITS.testIgnoredFiles) return true;
    for (const entry of entries) if (entry.isDirectory()) folders.push(join(folder, entry.name));
  }
  return false;
}

/** A file, or a folder with its contents. The path itself may be a link, as to packages that several projects share. */
export async function entriesAt(
  source: string,
  path: string,
  options: Pick<ScanOptions, 'signal' | 'skips'>,
): Promise<readonly ScannedEntry[]> {
  const real = realPathOf(source) ?? source;
  const entry = describeAt(real, path);
  if (entry.kind !== 'directory') return [entry];
  // Python trusts bytecode by the time of its source, which a cluster does not keep.
  const isSkipped = (inner: string): boolean => basename(inner) === '__pycache__' || options.skips?.(inner) === true;
  const inner = (await Array.fromAsync(scanFolder(real, { ...options, skips: isSkipped }))).filter(
    ({ kind }) => kind !== 'other',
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
