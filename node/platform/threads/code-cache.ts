import { accessSync, constants, existsSync, lstatSync, mkdirSync, realpathSync } from 'node:fs';
import { enableCompileCache } from 'node:module';
import { dirname, isAbsolute, join } from 'node:path';

/** Write permission for the group and others, and the sticky bit, which stops them from replacing others' files. */
const MODE = { writable: 0o022, sticky: 0o1000 };

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Lets Node keep the compiled code of the modules that are loaded from now on. Without this, `quorate run -- true`
 * takes about a sixth longer.
 */
export function enableCodeCache(programFolder: string, env: Environment): void {
  const folder = codeCacheFolder(programFolder, env, canWrite);
  if (folder !== null) enableCompileCache(folder);
}

/**
 * Returns the folder for cached code, or null if there is no safe one. Anyone who can write there can run code as this
 * user. The folder is therefore beside the program, or among the user's own files if the program belongs to someone
 * else.
 */
export function codeCacheFolder(
  programFolder: string,
  env: Environment,
  isWritable: (folder: string) => boolean,
): string | null {
  const beside = join(programFolder, '../node_modules/.cache/quorate');
  if (isWritable(beside)) return beside;
  // Inside a job nothing is cached, because its home folder is temporary and may be part of its outputs.
  if (env['QUORATE_JOB_ID'] !== undefined) return null;
  const cache = env['XDG_CACHE_HOME'] ?? join(env['HOME'] ?? '', '.cache');
  const own = join(cache, 'quorate-code');
  if (!isAbsolute(cache)) return null;
  try {
    if (!isOwn(nearestExisting(cache))) return null;
    mkdirSync(own, { recursive: true, mode: 0o700 });
    if (!isOwn(own)) return null;
    const real = realpathSync.native(own);
    return isProtected(dirname(real)) ? real : null;
  } catch {
    // The cache is optional, so the program starts without it if the folder cannot be created or examined.
    return null;
  }
}

function isOwn(path: string): boolean {
  const { uid, mode } = lstatSync(path);
  return uid === process.getuid?.() && (mode & MODE.writable) === 0;
}

/** Returns whether only this user and root can replace what this user has in the folder, or in any folder above it. */
function isProtected(folder: string): boolean {
  const { uid, mode } = lstatSync(folder);
  if (uid !== 0 && uid !== process.getuid?.()) return false;
  if ((mode & MODE.writable) !== 0 && (mode & MODE.sticky) === 0) return false;
  return folder === dirname(folder) || isProtected(dirname(folder));
}

function nearestExisting(path: string): string {
  return existsSync(path) ? path : nearestExisting(dirname(path));
}

function canWrite(folder: string): boolean {
  try {
    accessSync(nearestExisting(folder), constants.W_OK);
    return true;
  } catch {
    // `accessSync` reports a folder that is not writable by throwing.
    return false;
  }
}
