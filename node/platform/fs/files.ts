import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { mkdir, open, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { errorCode } from '../../../src/base/errors.ts';

const TEMPORARY = /\.[0-9a-f]{12}\.tmp$/;

/** Replaces a file atomically: after a crash it has either the old or the new content. */
export async function writeDurably(path: string, content: Uint8Array | string, mode: number): Promise<void> {
  const temporary = `${path}.${randomBytes(6).toString('hex')}.tmp`;
  try {
    const file = await open(temporary, 'wx', mode);
    try {
      await file.writeFile(content);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
  await syncFolder(dirname(path));
}

/** Syncs a folder. A rename or a new file survives a power failure only after this. */
export async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r');
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}

/** Returns null for the error of a path that does not exist, and rethrows any other error. */
export function nullIfAbsent(error: unknown): null {
  if (errorCode(error) === 'ENOENT') return null;
  throw error;
}

export async function readIfPresent(path: string): Promise<Buffer | null> {
  return await readFile(path).catch(nullIfAbsent);
}

/** Returns the text of a file, or an empty string if it cannot be read for any reason. */
export function readTextOrEmpty(path: string, encoding: BufferEncoding = 'utf8'): string {
  try {
    return readFileSync(path, encoding);
  } catch {
    // Callers treat an unreadable file like an absent one.
    return '';
  }
}

/**
 * Returns the trimmed text of a file below /proc or /sys, or an empty string on other systems than Linux.
 * @param root `/`, or another folder in tests
 */
export function readSystemFile(root: string, path: string): string {
  return readTextOrEmpty(join(root, path)).trim();
}

/** Removes the files that an interrupted `writeDurably` left in a folder. */
export async function removeTemporaryFiles(folder: string): Promise<void> {
  for (const name of await readdir(folder)) if (TEMPORARY.test(name)) await rm(join(folder, name), { force: true });
}

/**
 * Creates a folder and its missing parents, like Node's recursive `mkdir`. That function never returns where the system
 * answers ENOENT although the parent exists, for example below /proc.
 * @throws a system error, for example `ENOENT`, `ENOTDIR`, `EACCES` or `EROFS`
 */
export async function createFolder(path: string, mode: number): Promise<void> {
  const missing: string[] = [];
  for (let at = resolve(path); !(await exists(at)); at = dirname(at)) missing.push(at);
  for (const folder of missing.reverse()) {
    await mkdir(folder, { mode }).catch((error: unknown) => {
      if (errorCode(error) !== 'EEXIST') throw error;
    });
  }
}

async function exists(path: string): Promise<boolean> {
  try {
    if ((await stat(path)).isDirectory()) return true;
    throw Object.assign(new Error(`ENOTDIR: ${path} is not a folder`), { code: 'ENOTDIR' });
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return false;
    throw error;
  }
}
