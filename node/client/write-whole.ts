import { randomUUID } from 'node:crypto';
import { lstat, mkdir, open, realpath, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { UsageError } from './usage-error.ts';

/**
 * Writes the file completely or not at all. It replaces an existing file, or the target of a link. The bytes are
 * written directly to anything that is not a regular file, such as `/dev/stdout`.
 * @returns the number of bytes that were written
 */
export async function writeFileAtomically(
  path: string,
  bytes: AsyncIterable<Uint8Array>,
  { mode = 0o666 }: { readonly mode?: number } = {},
): Promise<number> {
  // A path that cannot be examined is treated as new. If it is unusable, creating the file reports that.
  const before = await stat(path).catch(() => null);
  // A folder is refused before any content is received.
  if (before?.isDirectory()) throw new UsageError(`${path} is a folder`, 'specify a file');
  let size = 0;
  async function* counted(): AsyncGenerator<Uint8Array, void> {
    for await (const chunk of bytes) {
      yield chunk;
      size += chunk.length;
    }
  }
  if (before !== null && !before.isFile()) {
    await writeFile(path, counted()).catch(errorAbout(path));
    return size;
  }
  const target = before === null ? path : await realpath(path);
  const part = partOf(target);
  const file = await open(part, 'wx', mode).catch(errorAbout(path));
  try {
    await file.writeFile(counted());
    await file.close();
    await rename(part, target);
    return size;
  } catch (error) {
    // The original error matters more than a failure to close the file.
    await file.close().catch(() => undefined);
    await rm(part, { force: true });
    return errorAbout(path)(error);
  }
}

/**
 * Creates a folder with the content that `fill` writes, completely or not at all.
 * @throws UsageError if the path exists
 */
export async function makeFolderAtomically(path: string, fill: (folder: string) => Promise<void>): Promise<void> {
  // A path that cannot be examined is treated as absent. If it is unusable, creating the folder reports that.
  if ((await lstat(path).catch(() => null)) !== null)
    throw new UsageError(`${path} already exists`, 'specify a folder that does not exist yet');
  const part = partOf(path);
  await mkdir(part).catch(errorAbout(path));
  try {
    await fill(part);
    await rename(part, resolve(path));
  } catch (error) {
    await rm(part, { recursive: true, force: true });
    throw error;
  }
}

/** Returns a unique hidden path beside the given one, and therefore on the same file system. */
function partOf(path: string): string {
  return join(dirname(resolve(path)), `.quorate-${randomUUID()}.part`);
}

/** Returns a handler that throws a system error with the path that the user gave, instead of the temporary one. */
function errorAbout(path: string): (error: unknown) => never {
  return (error) => {
    if (error instanceof Error && 'syscall' in error) throw Object.assign(error, { path });
    throw error;
  };
}
