import { isUtf8 } from 'node:buffer';
import { createReadStream, createWriteStream } from 'node:fs';
import { chmod, lstat, mkdir, readdir, readlink, rm, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { crc32 } from 'node:zlib';
import * as yauzl from 'yauzl';
import * as yazl from 'yazl';
import { errorCode, Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { shorten } from '../../../src/base/text.ts';
import { checkTarget } from '../../../src/content/cas/directory.ts';
import { checkPath } from '../../../src/content/cas/tree.ts';
import { namesOfPath } from '../../../src/jobs/caches.ts';

const S_IFMT = 0o170000;
const S_IFLNK = 0o120000;
const S_IFREG = 0o100000;
const S_IFDIR = 0o040000;

/**
 * An entry of a zip archive, whose contents are read on demand. `size` is the uncompressed size in bytes, and `path`
 * has no trailing slash.
 */
export type ZipEntry = { readonly path: string; readonly size: number; readonly mtime?: Date } & (
  | { readonly kind: 'directory'; readonly permissions?: number }
  | { readonly kind: 'symlink'; readonly target: () => Promise<string> }
  | { readonly kind: 'file'; readonly permissions: number; readonly open: () => Promise<Readable> }
);

/** The modification time of the entries that have none. */
type ZipTime = Pick<Partial<yazl.Options>, 'mtime' | 'forceDosTimestamp'>;

/**
 * Returns a stream that produces the archive as it is read, with one file open at a time. If an entry cannot be read or
 * written, the stream fails with that error.
 */
export function writeZip(entries: Iterable<ZipEntry> | AsyncIterable<ZipEntry>, defaultTime: ZipTime): Readable {
  const zip = new yazl.ZipFile();
  const output = zip.outputStream as Readable;
  const fail = (error: unknown): void => void output.destroy(error as Error);
  async function addAll(): Promise<void> {
    for await (const entry of entries) {
      expectWritable(entry);
      const { path, size, mtime } = entry;
      // For a time before 1970, yazl throws in a callback, which would crash the process. So clamp the time.
      const time = mtime === undefined ? defaultTime : { mtime: new Date(Math.max(0, mtime.getTime())) };
      if (entry.kind === 'directory') {
        zip.addEmptyDirectory(path, { ...time, mode: S_IFDIR | (entry.permissions ?? 0o755) });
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

/**
 * Checks that an archive can store the path. yazl would silently turn a backslash into a slash.
 * @throws Rejection `invalidRequest`
 */
function expectWritable({ path }: ZipEntry): void {
  if (!/\\|^[A-Za-z]:/.test(path)) return;
  const reason = 'its name has a backslash, or begins like a drive of Windows';
  throw new Rejection('invalidRequest', `${path} cannot be put into a zip archive: ${reason}`);
}

export interface ZipReader extends Disposable {
  /**
   * The entries, which can be iterated once. Their paths and link targets are valid in a tree, and their contents have
   * the size and checksum that the archive declares. Otherwise reading them fails with the errors of `openZip`.
   */
  readonly entries: AsyncIterable<ZipEntry>;
}

/**
 * Opens an archive for reading.
 * @throws Rejection `invalidRequest` for a malformed archive, `tooLarge` beyond the limits of trees; or a system error
 */
export async function openZip(file: string): Promise<ZipReader> {
  // Names are decoded in `readEntry`, because yauzl would alter a name that is not UTF-8 or has a backslash.
  const options = { lazyEntries: true, autoClose: false, decodeStrings: false };
  const zip = await yauzl.openPromise(file, options).catch(throwMalformed);
  if (zip.entryCount > LIMITS.treeEntries) {
    zip.close();
    throw new Rejection('tooLarge', `the archive has more than ${LIMITS.treeEntries} files (treeEntries)`);
  }
  return { entries: readEntries(zip), [Symbol.dispose]: () => zip.close() };
}

async function* readEntries(zip: yauzl.ZipFile): AsyncGenerator<ZipEntry, void> {
  try {
    for await (const entry of zip.eachEntry()) {
      const read = readEntry(zip, entry);
      if (read !== null) yield read;
    }
  } catch (error) {
    throwMalformed(error);
  }
}

/** Validates and converts an entry. Returns null for the entry of the root folder, `./`. */
function readEntry(zip: yauzl.ZipFile, entry: yauzl.Entry): ZipEntry | null {
  const name = decodeExactly(entry.fileNameRaw, 'the name');
  if (name.startsWith('/')) throw malformed(`${JSON.stringify(name)} is an absolute path`);
  const path = namesOfPath(name).join('/');
  if (path === '' && name.endsWith('/')) return null;
  checkPath(path);
  const size = entry.uncompressedSize;
  const mode = entry.externalFileAttributes >>> 16;
  const content = (): Readable => Readable.from(readContent(zip, entry, path), { objectMode: false });
  const attributes = { permissions: mode & ~S_IFMT, mtime: entry.getLastModDate({ timezone: 'UTC' }) };
  if (name.endsWith('/')) return { kind: 'directory', path, size, ...attributes };
  switch (mode & S_IFMT) {
    case S_IFDIR:
      return { kind: 'directory', path, size, ...attributes };
    case S_IFLNK:
      return { kind: 'symlink', path, size, target: () => readTarget(path, size, content).catch(throwMalformed) };
    // Archives from Windows have no modes, so an entry without a type is a regular file.
    case 0:
    case S_IFREG:
      return { kind: 'file', path, size, ...attributes, open: async () => content() };
    default:
      throw malformed(`${path} is neither a file nor a folder nor a symbolic link`);
  }
}

async function* readContent(zip: yauzl.ZipFile, entry: yauzl.Entry, path: string): AsyncGenerator<Buffer, void> {
  let checksum = 0;
  try {
    for await (const bytes of (await zip.openReadStreamPromise(entry)) as AsyncIterable<Buffer>) {
      checksum = crc32(bytes, checksum);
      yield bytes;
    }
  } catch (error) {
    throwMalformed(error);
  }
  if (checksum !== entry.crc32) throw malformed(`the content of ${path} does not match its checksum`);
}

async function readTarget(path: string, size: number, content: () => Readable): Promise<string> {
  if (size > LIMITS.treeTargetBytes) throw malformed(`the target of the symbolic link ${path} is too long`);
  const target = decodeExactly(await buffer(content()), 'the target');
  checkTarget(path, target);
  return target;
}

function decodeExactly(bytes: Buffer, what: string): string {
  const text = bytes.toString('utf8');
  if (isUtf8(bytes)) return text;
  throw malformed(`${what} ${JSON.stringify(shorten(text))} is not UTF-8`);
}

/**
 * Rethrows an error of reading as a malformed archive. System errors, and rejections other than `invalidTree`, pass
 * unchanged.
 */
function throwMalformed(error: unknown): never {
  if (!(error instanceof Error) || 'syscall' in error) throw error;
  throw error instanceof Rejection && error.code !== 'invalidTree' ? error : malformed(error.message);
}

function malformed(reason: string): Rejection {
  return new Rejection('invalidRequest', `the archive is malformed: ${reason}`);
}

/**
 * Prepares an archive of a folder of inputs. Inputs have no modification times, so the entries get the earliest time
 * that the format can store.
 * @param access `writable` lets the owner write to the files
 * @returns a function that writes the archive
 * @throws Rejection `invalidRequest` for a name that an archive cannot store; or a system error
 */
export async function zipFolder(folder: string, access: 'readOnly' | 'writable' = 'writable'): Promise<() => Readable> {
  const entries = await Array.fromAsync(walk(folder, '', access === 'writable' ? 0o200 : 0));
  entries.forEach(expectWritable);
  return () => writeZip(entries, { mtime: new Date(1980, 0, 1) });
}

async function* walk(folder: string, prefix: string, addedBits: number): AsyncGenerator<ZipEntry, void> {
  for (const name of (await readdir(folder)).toSorted()) {
    const source = join(folder, name);
    const stats = await lstat(source);
    const entry = { path: prefix + name, size: stats.size };
    if (stats.isSymbolicLink()) {
      yield { ...entry, kind: 'symlink', target: () => readlink(source) };
    } else if (stats.isDirectory()) {
      yield { ...entry, kind: 'directory' };
      yield* walk(source, `${entry.path}/`, addedBits);
    } else {
      const permissions = (stats.mode & ~S_IFMT) | addedBits;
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
 * Extracts an archive into an empty folder. Symbolic links are created last, so that nothing is written through them. A
 * link replaces the entries below its path, which a runner adds when a pattern leads through the link.
 * @param targetFor maps the target of a link in the archive to the target to create. It is called after all files exist
 * and before any link does.
 * @throws the same errors as `openZip`
 */
export async function unzip(
  archive: string,
  folder: string,
  { maxBytes, tooLarge }: UnzipLimit,
  targetFor = async (target: string) => target,
): Promise<void> {
  const links: { readonly path: string; target: string }[] = [];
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
        await pipeline(await entry.open(), createWriteStream(path, { flags: 'wx' }));
        // This process must be able to read the file, regardless of its mode on the runner.
        await chmod(path, entry.permissions === 0 ? 0o644 : (entry.permissions & 0o777) | 0o400);
      }
    }
    for (const link of links) link.target = await targetFor(link.target);
    // Longer paths are created first, so that no link is created through another link.
    for (const { path, target } of links.toSorted((a, b) => b.path.length - a.path.length)) {
      // Usually nothing exists at the path, so `lstat` fails. `symlink` reports any other problem with the path.
      if ((await lstat(path).catch(() => null))?.isDirectory() === true) await rm(path, { recursive: true });
      await symlink(target, path);
    }
  } catch (error) {
    throw causedByPath(error) ?? error;
  }
}

/** Returns the rejection for a file system error that a path in the archive caused, or null for any other error. */
function causedByPath(error: unknown): Rejection | null {
  const code = errorCode(error);
  if (code === 'EEXIST' || code === 'ENOTDIR') return malformed('it contains a path twice');
  // A path that is valid in the archive can become too long when the path of the folder is prepended.
  return code === 'ENAMETOOLONG'
    ? new Rejection('tooLarge', 'a path in the archive is too long to be extracted')
    : null;
}
