import { createReadStream, createWriteStream } from 'node:fs';
import { lstat, mkdir, readdir, readlink, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import * as yauzl from 'yauzl';
import * as yazl from 'yazl';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';

const S_IFMT = 0o170000;
const S_IFLNK = 0o120000;
const S_IFREG = 0o100000;
const S_IFDIR = 0o040000;
const LINK_TARGET_MAX_BYTES = 4096;

/** Contents are read on demand. `size` is the uncompressed size in bytes, and `path` has no trailing slash. */
export type ZipEntry = { readonly path: string; readonly size: number } & (
  | { readonly kind: 'directory' }
  | { readonly kind: 'symlink'; readonly target: () => Promise<string> }
  | { readonly kind: 'file'; readonly permissions: number; readonly open: () => Promise<Readable> }
);

/** The modification time of all entries. */
type ZipTime = Pick<Partial<yazl.Options>, 'mtime' | 'forceDosTimestamp'>;

/** Writes an archive while it is read, with one open file at a time. The stream fails with the errors of the entries. */
export function writeZip(entries: Iterable<ZipEntry> | AsyncIterable<ZipEntry>, time: ZipTime): Readable {
  const zip = new yazl.ZipFile();
  const output = zip.outputStream as Readable;
  const fail = (error: unknown): void => void output.destroy(error as Error);
  async function addAll(): Promise<void> {
    for await (const entry of entries) {
      const { path, size } = entry;
      if (entry.kind === 'directory') {
        zip.addEmptyDirectory(path, { ...time, mode: S_IFDIR | 0o755 });
      } else if (entry.kind === 'symlink') {
        zip.addBuffer(Buffer.from(await entry.target()), path, { ...time, mode: S_IFLNK | 0o777 });
      } else {
        zip.addReadStreamLazy(path, { ...time, size, mode: S_IFREG | entry.permissions }, (pass) => {
          entry.open().then((content) => pass(null, content.on('error', fail)), fail);
        });
      }
    }
    zip.end();
  }
  zip.on('error', fail);
  addAll().catch(fail);
  return output;
}

export interface ZipReader extends Disposable {
  /** Can be iterated once. Absolute paths, paths with `..` and contents of another size than declared are errors. */
  readonly entries: AsyncIterable<ZipEntry>;
}

/** @throws Rejection `tooLarge` for too many entries; an Error without a code for a malformed archive; a system error */
export async function openZip(file: string): Promise<ZipReader> {
  const zip = await yauzl.openPromise(file, { lazyEntries: true, autoClose: false });
  if (zip.entryCount > LIMITS.treeEntries) {
    zip.close();
    throw new Rejection('tooLarge', `the archive has more than ${LIMITS.treeEntries} files (treeEntries)`);
  }
  return { entries: readEntries(zip), [Symbol.dispose]: () => zip.close() };
}

async function* readEntries(zip: yauzl.ZipFile): AsyncGenerator<ZipEntry, void> {
  for await (const entry of zip.eachEntry()) {
    const { fileName: path, uncompressedSize: size } = entry;
    const mode = entry.externalFileAttributes >>> 16;
    const open = (): Promise<Readable> => zip.openReadStreamPromise(entry);
    const target = async (): Promise<string> => {
      if (size <= LINK_TARGET_MAX_BYTES) return (await buffer(await open())).toString('utf8');
      throw new Rejection('invalidRequest', `the target of the symbolic link ${path} is too long`);
    };
    if (path.endsWith('/')) yield { kind: 'directory', path: path.replace(/\/+$/, ''), size };
    else if ((mode & S_IFMT) === S_IFLNK) yield { kind: 'symlink', path, size, target };
    else yield { kind: 'file', path, size, permissions: mode & ~S_IFMT, open };
  }
}

/** Archives a folder of inputs. These have no modification times, so they get the earliest that the format has. */
export function zipFolder(folder: string): Readable {
  return writeZip(walk(folder, ''), { mtime: new Date(1980, 0, 1) });
}

async function* walk(folder: string, prefix: string): AsyncGenerator<ZipEntry, void> {
  for (const name of (await readdir(folder)).toSorted()) {
    const source = join(folder, name);
    const stats = await lstat(source);
    const entry = { path: prefix + name, size: stats.size };
    if (stats.isSymbolicLink()) {
      yield { ...entry, kind: 'symlink', target: () => readlink(source) };
    } else if (stats.isDirectory()) {
      yield { ...entry, kind: 'directory' };
      yield* walk(source, `${entry.path}/`);
    } else {
      // Inputs are read-only because jobs share them, but the receiver gets its own copies.
      const permissions = (stats.mode & ~S_IFMT) | 0o200;
      yield { ...entry, kind: 'file', permissions, open: async () => createReadStream(source) };
    }
  }
}

export interface UnzipLimit {
  /** The total size of all files. */
  readonly maxBytes: number;
  /** Creates the error for a larger archive. */
  readonly tooLarge: () => Error;
}

/**
 * Extracts an archive into an empty folder. Symbolic links are created last, so that nothing is written through them.
 * @throws Rejection `invalidRequest` for a malformed archive, `tooLarge` for too many entries; a system error
 */
export async function unzip(archive: string, folder: string, { maxBytes, tooLarge }: UnzipLimit): Promise<void> {
  const links: { readonly path: string; readonly target: string }[] = [];
  let bytes = 0;
  try {
    using zip = await openZip(archive);
    for await (const entry of zip.entries) {
      bytes += entry.size;
      if (bytes > maxBytes) throw tooLarge();
      const path = join(folder, entry.path);
      await mkdir(entry.kind === 'directory' ? path : dirname(path), { recursive: true });
      if (entry.kind === 'symlink') {
        links.push({ path, target: await entry.target() });
      } else if (entry.kind === 'file') {
        const mode = (entry.permissions & 0o111) === 0 ? 0o644 : 0o755;
        await pipeline(await entry.open(), createWriteStream(path, { flags: 'wx', mode }));
      }
    }
    for (const { path, target } of links) await symlink(target, path);
  } catch (error) {
    throw asMalformed(error) ?? error;
  }
}

/** Null if the archive is not at fault. The errors of yauzl have no code, unlike those of the disk. */
function asMalformed(error: unknown): Rejection | null {
  if (!(error instanceof Error) || error instanceof Rejection || error instanceof Fault) return null;
  if (!('code' in error)) return new Rejection('invalidRequest', `the archive is malformed: ${error.message}`);
  const isDuplicate = error.code === 'EEXIST' || error.code === 'ENOTDIR';
  return isDuplicate ? new Rejection('invalidRequest', 'the archive is malformed: it contains a path twice') : null;
}
