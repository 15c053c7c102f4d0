import { createWriteStream } from 'node:fs';
import { lstat, mkdir, readdir, readlink, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import * as yauzl from 'yauzl';
import { ZipFile } from 'yazl';
import { Fault, Rejection } from '../../../../src/base/errors.ts';

const TYPE = 0o170000;
const LINK = 0o120000;
const FOLDER = 0o040000;
const MAX_TARGET_BYTES = 4096;

/** Files get this time: inputs have none. It is the first one that the format knows. */
const MADE_AT = new Date(1980, 0, 1);

/** A folder as a zip archive, which is written while it is read. */
export function zipOf(folder: string): Readable {
  const zip = new ZipFile();
  const output = zip.outputStream as Readable;
  addFolder(zip, folder, '').then(
    () => zip.end(),
    (error: unknown) => output.destroy(error as Error),
  );
  zip.on('error', (error: Error) => output.destroy(error));
  return output;
}

async function addFolder(zip: ZipFile, folder: string, path: string): Promise<void> {
  for (const name of (await readdir(folder)).toSorted()) {
    const [source, inside] = [join(folder, name), `${path}${name}`];
    const stats = await lstat(source);
    if (stats.isSymbolicLink()) {
      zip.addBuffer(Buffer.from(await readlink(source)), inside, { mtime: MADE_AT, mode: LINK | 0o777 });
    } else if (stats.isDirectory()) {
      zip.addEmptyDirectory(inside, { mtime: MADE_AT, mode: FOLDER | 0o755 });
      await addFolder(zip, source, `${inside}/`);
    } else {
      // The files here are read-only because jobs share them. The runner has its own.
      zip.addFile(source, inside, { mtime: MADE_AT, mode: stats.mode | 0o200 });
    }
  }
}

export interface ZipLimits {
  /** Files, folders and links. */
  readonly entries: number;
  /** The sum of all files. */
  readonly bytes: number;
  /** Makes the error for more bytes. */
  readonly refuse: () => Error;
}

const openZip = promisify<string, yauzl.Options, yauzl.ZipFile>(yauzl.open);

/**
 * Unpacks an archive into an empty folder. Symbolic links are created last, so that nothing is written through them.
 * @throws Rejection `invalidRequest` for a malformed archive, `tooLarge` for too many entries; a system error
 */
export async function unzip(archive: string, folder: string, limits: ZipLimits): Promise<void> {
  const zip = await openZip(archive, { lazyEntries: true, autoClose: false }).catch(refuse);
  const links: { readonly at: string; readonly target: string }[] = [];
  let bytes = 0;
  try {
    if (zip.entryCount > limits.entries) throw new Rejection('tooLarge', `it has more than ${limits.entries} files`);
    for (let entry = await nextEntry(zip); entry !== null; entry = await nextEntry(zip)) {
      const mode = entry.externalFileAttributes >>> 16;
      const at = join(folder, entry.fileName);
      bytes += entry.uncompressedSize;
      if (bytes > limits.bytes) throw limits.refuse();
      if (entry.fileName.endsWith('/')) {
        await mkdir(at, { recursive: true });
        continue;
      }
      await mkdir(dirname(at), { recursive: true });
      const content = await contentOf(zip, entry);
      if ((mode & TYPE) === LINK) {
        if (entry.uncompressedSize > MAX_TARGET_BYTES) throw new Rejection('invalidRequest', 'a link is too long');
        links.push({ at, target: (await buffer(content)).toString('utf8') });
      } else {
        await pipeline(content, createWriteStream(at, { flags: 'wx', mode: (mode & 0o111) === 0 ? 0o644 : 0o755 }));
      }
    }
    for (const { at, target } of links) await symlink(target, at);
  } catch (error) {
    return refuse(error);
  } finally {
    zip.close();
  }
}

/** Only errors of the disk have a code. */
function refuse(error: unknown): never {
  const isMalformed =
    !(error instanceof Rejection) && !(error instanceof Fault) && error instanceof Error && !('code' in error);
  const isTwice = error instanceof Error && 'code' in error && ['EEXIST', 'ENOTDIR'].includes(String(error.code));
  if (!isMalformed && !isTwice) throw error;
  throw new Rejection(
    'invalidRequest',
    `the archive is malformed: ${isTwice ? 'a path is there twice' : error.message}`,
  );
}

/** Null: there is no further one. */
async function nextEntry(zip: yauzl.ZipFile): Promise<yauzl.Entry | null> {
  return await new Promise((resolve, reject) => {
    const finish = (result: yauzl.Entry | null, error: Error | null): void => {
      zip.off('entry', onEntry).off('end', onEnd).off('error', onError);
      if (error === null) resolve(result);
      else reject(error);
    };
    const onEntry = (entry: yauzl.Entry): void => finish(entry, null);
    const onEnd = (): void => finish(null, null);
    const onError = (error: Error): void => finish(null, error);
    zip.on('entry', onEntry).on('end', onEnd).on('error', onError);
    zip.readEntry();
  });
}

async function contentOf(zip: yauzl.ZipFile, entry: yauzl.Entry): Promise<Readable> {
  return await new Promise((resolve, reject) => {
    zip.openReadStream(entry, (error, stream) => (error === null ? resolve(stream) : reject(error)));
  });
}
