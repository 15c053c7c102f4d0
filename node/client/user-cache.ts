import { readdir, rm, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';

export interface CacheLimits {
  /** How many of the most recently used entries are kept for `ttlMs`. */
  readonly entries: number;
  /** How long an entry within the limit `entries` is kept after its last use. */
  readonly ttlMs: number;
  /** How long an entry beyond that limit is kept after its last use, because a running command may still need it. */
  readonly inUseMs: number;
}

/** Returns the path of a folder in the user's cache. Such a folder has one entry for each project. */
export function userCache(env: NodeJS.ProcessEnv, name: string): string {
  return join(env['XDG_CACHE_HOME'] || join(env['HOME'] || homedir(), '.cache'), 'quorate', name);
}

/** Removes the entries of a folder that have expired, and the oldest ones beyond its limit. */
export async function trimUserCache(folder: string, { entries, ttlMs, inUseMs }: CacheLimits): Promise<void> {
  const found = await Array.fromAsync(await readdir(folder), async (name) => {
    const path = join(folder, name);
    // Another command may have removed the entry since it was listed.
    const stats = await stat(path).catch(() => null);
    return stats === null ? [] : [{ path, ageMs: Date.now() - stats.mtimeMs }];
  });
  const newestFirst = found.flat().toSorted((a, b) => a.ageMs - b.ageMs);
  for (const [rank, { path, ageMs }] of newestFirst.entries()) {
    const maxAgeMs = rank < entries ? ttlMs : inUseMs;
    if (ageMs > maxAgeMs) await rm(path, { recursive: true, force: true });
  }
}
