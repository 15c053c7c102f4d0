import { type Dirent, lstatSync, readdirSync, readFileSync, readlinkSync, type Stats } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import ignore, { type Ignore } from 'ignore';
import { errorCode } from '../../../src/base/errors.ts';

/** An entry of a folder, before its contents are read. `path` is relative to the folder, with `/` as the separator. */
export type ScannedEntry = { readonly path: string } & (
  | {
      readonly kind: 'file';
      /** The path on the disk. */
      readonly source: string;
      readonly size: number;
      readonly executable: boolean;
      readonly mode: number | null;
      /** The stamp describes `source`, so an entry that gets another source must not keep it. */
      readonly stamp?: FileStamp;
    }
  | { readonly kind: 'directory' }
  | { readonly kind: 'symlink'; readonly target: string }
  /** An entry that a tree cannot contain, for example `a socket`. */
  | { readonly kind: 'other'; readonly what: string }
);

export type ScannedFile = Extract<ScannedEntry, { readonly kind: 'file' }>;

/** The attributes that show whether a file has changed, besides its size. */
export interface FileStamp {
  readonly inode: number;
  readonly mtimeMs: number;
  readonly ctimeMs: number;
}

export interface ScanOptions {
  /** `git` skips `.git` and everything that the `.gitignore` files in the folder exclude. */
  readonly ignore?: 'nothing' | 'git';
  /** Selects entries that are omitted with their contents, by their path in the folder and its last part. */
  readonly skips?: (path: string, name: string) => boolean;
  readonly signal?: AbortSignal;
}

/** The `.gitignore` file of one folder; `at` is its path, with a slash at the end unless it is the root. */
interface IgnoreFile {
  readonly at: string;
  readonly rules: Ignore;
}

/**
 * The number of entries after which a scan yields to the event loop. A synchronous stat takes microseconds, and ten
 * times as long on another thread.
 */
const ENTRIES_PER_TURN = 256;
const PLAIN_MODES: readonly number[] = [0o644, 0o755];

/**
 * Yields all entries of a folder, sorted by name, each folder before its contents. Symbolic links are reported and not
 * followed.
 * @throws a system error when an entry cannot be read
 */
export async function* scanFolder(root: string, options: ScanOptions = {}): AsyncGenerator<ScannedEntry, void> {
  let looked = 0;
  for (const entry of scan(root, '', options, [])) {
    yield entry;
    if ((looked += 1) % ENTRIES_PER_TURN === 0) await nextTurn();
  }
}

function* scan(
  root: string,
  path: string,
  options: ScanOptions,
  above: readonly IgnoreFile[],
): Generator<ScannedEntry, void> {
  options.signal?.throwIfAborted();
  const folder = join(root, path);
  // `join` would take as long as the system call for each entry.
  const prefix = join(folder, '_').slice(0, -1);
  const rules = options.ignore === 'git' ? withIgnoreFile(folder, path, above) : above;
  for (const entry of listByName(folder)) {
    const inner = path === '' ? entry.name : `${path}/${entry.name}`;
    if (options.skips?.(inner, entry.name) || (options.ignore === 'git' && isIgnored(inner, entry, rules))) continue;
    const found = describeAt(prefix + entry.name, inner);
    yield found;
    if (found.kind === 'directory') yield* scan(root, inner, options, rules);
  }
}

function listByName(folder: string): readonly Dirent[] {
  return readdirSync(folder, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Describes one entry on the disk, without following a symbolic link.
 * @param source the path on the disk
 * @param at another path that leads to the same entry
 * @throws a system error, for example when there is no such entry
 */
export function describeAt(source: string, path: string, at = source): ScannedEntry {
  // Node.js replaces bytes that are not UTF-8 with this character, so the entry could not be opened by this name.
  if (path.includes('\ufffd')) return { kind: 'other', path, what: 'named in bytes that are not UTF-8' };
  const stats = lstatSync(at);
  if (stats.isDirectory()) return { kind: 'directory', path };
  if (stats.isSymbolicLink()) return { kind: 'symlink', path, target: readlinkSync(at) };
  if (!stats.isFile()) return { kind: 'other', path, what: kindOf(stats) };
  const { executable, mode } = fileModeInTree(stats.mode);
  return { kind: 'file', path, source, size: stats.size, executable, mode, stamp: stampOf(stats) };
}

/** Returns what a tree keeps of the mode of a file. */
export function fileModeInTree(mode: number): { readonly executable: boolean; readonly mode: number | null } {
  const permissions = mode & 0o777;
  return { executable: (permissions & 0o100) !== 0, mode: PLAIN_MODES.includes(permissions) ? null : permissions };
}

export function stampOf({ ino, mtimeMs, ctimeMs }: Stats): FileStamp {
  return { inode: ino, mtimeMs, ctimeMs };
}

function kindOf(stats: Stats): string {
  if (stats.isSocket()) return 'a socket';
  if (stats.isFIFO()) return 'a pipe';
  return 'a device';
}

function withIgnoreFile(folder: string, path: string, above: readonly IgnoreFile[]): readonly IgnoreFile[] {
  let text: string;
  try {
    text = readFileSync(join(folder, '.gitignore'), 'utf8');
  } catch (error) {
    const code = errorCode(error);
    if (code === 'ENOENT' || code === 'EISDIR') return above;
    throw error;
  }
  const rules = ignore({ ignorecase: ignoresCase(folder) }).add(text);
  return [...above, { at: path === '' ? '' : `${path}/`, rules }];
}

/** Whether the file system of a folder with a `.gitignore` ignores case. Only there do the patterns of git ignore it. */
function ignoresCase(folder: string): boolean {
  const inodeOf = (name: string): number | undefined => lstatSync(join(folder, name), { throwIfNoEntry: false })?.ino;
  return inodeOf('.GITIGNORE') === inodeOf('.gitignore');
}

/**
 * Returns whether git would ignore an entry. The deepest `.gitignore` file wins, and nothing below an ignored folder
 * can be included again.
 */
function isIgnored(path: string, entry: Dirent, files: readonly IgnoreFile[]): boolean {
  if (entry.name === '.git') return true;
  for (const { at, rules } of files.toReversed()) {
    const within = path.slice(at.length);
    const { ignored, unignored } = rules.test(entry.isDirectory() ? `${within}/` : within);
    if (ignored || unignored) return ignored;
  }
  return false;
}
