import { readdir, rm, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { LIMITS } from '../../../src/base/limits.ts';

/** A run may still need what was used more recently. */
export const UNUSED_MS = 60 * 60 * 1000;

/** A folder in the user's cache, with one entry for each project. */
export function projectCache(env: NodeJS.ProcessEnv, name: string): string {
  return join(env['XDG_CACHE_HOME'] || join(env['HOME'] || homedir(), '.cache'), 'quorate', name);
}

/** Removes the entries that have expired, and the oldest ones beyond `testCachedProjects`. */
export async function trimProjectCache(folder: string, ttlMs: number): Promise<void> {
  const entries = await Array.fromAsync(await readdir(folder), async (name) => {
    const path = join(folder, name);
    // Another run may have removed it.
    const stats = await stat(path).catch(() => null);
    return stats === null ? [] : [{ path, ageMs: Date.now() - stats.mtimeMs }];
  });
  const newestFirst = entries.flat().toSorted((a, b) => a.ageMs - b.ageMs);
  for (const [at, { path, ageMs }] of newestFirst.entries())
    if (ageMs > (at < LIMITS.testCachedProjects ? ttlMs : UNUSED_MS)) await rm(path, { recursive: true, force: true });
}
