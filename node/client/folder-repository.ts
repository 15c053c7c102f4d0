import { existsSync } from 'node:fs';
import { readFile, realpath, stat } from 'node:fs/promises';
import { dirname, join, sep } from 'node:path';
import { errorCode } from '../../src/base/errors.ts';
import { CHECKOUT_LIST_SUFFIX } from '../../src/jobs/listed-checkout.ts';
import { describeAt, scanFolder, type ScannedEntry } from '../blobs/trees/index.ts';
import { askGit, gitPaths } from './git.ts';

/** The files of a folder, as git would see them. All paths are relative to the folder. */
export interface FolderRepository {
  /** Returns the sorted paths of the files and symbolic links. */
  paths(): Promise<readonly string[]>;
  /** Returns the content of a file, or null if there is no such file inside the folder. */
  read(path: string): Promise<Uint8Array | null>;
  /** Returns the files, the symbolic links, and the folders of submodules, which git expects even if they are empty. */
  entries(): Promise<readonly ScannedEntry[]>;
}

/**
 * Gives access to the files of a folder that `git add --all` would commit, and to those of its submodules. The folder
 * need not be a repository.
 */
export function folderRepository(folder: string): FolderRepository {
  let listed: Promise<readonly ScannedEntry[]> | undefined;
  const entries = (): Promise<readonly ScannedEntry[]> => (listed ??= listFiles(folder));
  return {
    entries,
    paths: async () =>
      (await entries())
        .filter(({ kind }) => kind !== 'directory')
        .map(({ path }) => path)
        .toSorted(),
    async read(path) {
      // A path that cannot be resolved, such as a dangling link, counts as absent.
      const file = await realpath(join(folder, path)).catch(() => null);
      if (file === null || !file.startsWith(join(await realpath(folder), sep))) return null;
      return (await stat(file)).isFile() ? readFile(file) : null;
    },
  };
}

async function listFiles(folder: string): Promise<readonly ScannedEntry[]> {
  if (await isTracked(folder)) return await describeAll(folder, await listWithGit(folder));
  const found = await Array.fromAsync(scanFolder(folder, { ignore: 'git' }));
  return found.filter(({ kind }) => kind === 'file' || kind === 'symlink');
}

async function isTracked(folder: string): Promise<boolean> {
  if ((await askGit(folder, ['rev-parse', '--is-inside-work-tree'])) !== 'true') return false;
  return existsSync(join(folder, '.git')) || (await askGit(folder, ['check-ignore', '.'])) === null;
}

function listWithGit(folder: string): Promise<readonly string[]> {
  return gitPaths(folder, ['ls-files', '-z', '--cached', '--others', '--exclude-standard']);
}

/** Returns whether a folder is the checkout of a job that lists its inputs. */
export function isListedCheckout(folder: string): boolean {
  return existsSync(folder + CHECKOUT_LIST_SUFFIX);
}

/** Returns the committed files of a folder in such a checkout. */
export async function entriesInListedCheckout(checkout: string, folder: string): Promise<readonly ScannedEntry[]> {
  const prefix = `.${folder.slice(checkout.length)}/`;
  const listed = (await readFile(checkout + CHECKOUT_LIST_SUFFIX, 'utf8')).split('\0');
  const committed = listed.filter((path) => path.startsWith(prefix)).map((path) => path.slice(prefix.length));
  return await describeAll(folder, committed);
}

async function describeAll(folder: string, listed: readonly string[]): Promise<readonly ScannedEntry[]> {
  const paths = new Set(listed.map((path) => (path.endsWith('/') ? path.slice(0, -1) : path)));
  // Paths are concatenated with this prefix, because a `join` for each entry would take as long as its system call.
  const prefix = join(folder, '_').slice(0, -1);
  const all = Array.from(paths, (path) => describe(prefix + path, path)).filter((entry) => entry !== null);
  // A symlink may have replaced a folder whose files git still lists, so paths below a symlink are dropped.
  const isLink = (path: string): boolean => describe(prefix + path, path)?.kind === 'symlink';
  const folders = new Map([['.', false]]);
  const isBelowLink = (path: string): boolean =>
    folders.getOrInsertComputed(path, () => isBelowLink(dirname(path)) || isLink(path));
  const entries = all.filter(({ path }) => !isBelowLink(dirname(path)));
  for (const { kind, path } of all) {
    if (kind !== 'directory' || !existsSync(join(folder, path, '.git'))) continue;
    for (const inner of await listFiles(join(folder, path))) entries.push({ ...inner, path: `${path}/${inner.path}` });
  }
  return entries.filter(({ kind }) => kind !== 'other');
}

/** Returns the entry for a path, or null if the file has been deleted. */
function describe(source: string, path: string): ScannedEntry | null {
  try {
    return describeAt(source, path);
  } catch (error) {
    const code = errorCode(error);
    if (code === 'ENOENT' || code === 'ENOTDIR') return null;
    throw error;
  }
}
