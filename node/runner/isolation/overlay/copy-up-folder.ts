import { randomUUID } from 'node:crypto';
import { constants } from 'node:fs';
import { type FileHandle, mkdir, open, readdir, rename, rmdir } from 'node:fs/promises';
import { errorCode } from '../../../../src/base/errors.ts';

const OPEN_FOLDER = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;
const OWNER_MAY_ALL = 0o700;

/**
 * Replaces a folder of an overlay by an equal one that is only in the upper layer. Linux copies each file there when it
 * is moved.
 *
 * The job is running and can replace any name by a symbolic link. So each call uses a single name in an open folder,
 * and none follows a link with that name.
 * @throws a system error, after putting back the entries that were moved
 */
export async function copyUpFolder(parentPath: string, name: string): Promise<void> {
  await using parent = await open(parentPath, OPEN_FOLDER);
  const folder = entryIn(parent, name);
  const temporary = entryIn(parent, `.quorate-${randomUUID()}`);
  await moveByEntries(folder, temporary);
  await rename(temporary, folder);
}

async function moveByEntries(from: Buffer, to: Buffer): Promise<void> {
  await using source = await open(from, OPEN_FOLDER);
  const { mode, atimeMs, mtimeMs } = await source.stat();
  await mkdir(to, OWNER_MAY_ALL);
  await using target = await open(to, OPEN_FOLDER);
  try {
    await source.chmod(mode | OWNER_MAY_ALL);
    await moveEntries(source, target);
    await rmdir(from);
  } catch (error) {
    await moveEntries(target, source);
    await rmdir(to);
    // The mode is restored last, because that fails for a folder that the job has given to another user.
    await source.chmod(mode);
    throw error;
  }
  await target.chmod(mode);
  await target.utimes(atimeMs / 1000, mtimeMs / 1000);
}

async function moveEntries(source: FileHandle, target: FileHandle): Promise<void> {
  for (const name of await readdir(entryIn(source, '.'), 'buffer')) {
    const from = entryIn(source, name);
    const to = entryIn(target, name);
    try {
      await rename(from, to);
    } catch (error) {
      // A lower-layer folder (EXDEV) or a read-only folder (EACCES) cannot be renamed, so it is moved entry by entry.
      if (errorCode(error) !== 'EXDEV' && errorCode(error) !== 'EACCES') throw error;
      await moveByEntries(from, to);
    }
  }
}

/**
 * Returns the path of an entry in an open folder. It is a buffer, because a name that the job has made need not be
 * UTF-8.
 */
function entryIn({ fd }: FileHandle, name: string | Buffer): Buffer {
  return Buffer.concat([Buffer.from(`/proc/self/fd/${fd}/`), Buffer.from(name)]);
}
