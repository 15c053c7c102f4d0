import { hash } from 'node:crypto';
import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { formatDuration } from '../../../../src/base/units.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import { TEST_HISTORY_SPACE } from '../../../../src/content/content-name.ts';
import { putBlob, readBlob } from '../../../../node/client/stored-content.ts';
import { userCache } from '../../../../node/client/user-cache.ts';
import { HISTORY_FORMAT_VERSION } from './segment.ts';

/** The segments of all branches of one suite. A name is written only once, and expires after `testHistoryTtlMs`. */
export interface SegmentStore {
  list(): Promise<readonly StoredSegment[]>;
  /** Writes a segment, either completely or not at all. */
  write(name: string, bytes: Uint8Array<ArrayBuffer>): Promise<void>;
  /** Removes a segment, unless it is already gone. */
  remove(name: string): Promise<void>;
}

export interface StoredSegment {
  readonly name: string;
  readonly bytes: number;
  readonly writtenAt: number;
  /** Returns the content of the segment, or null if it is missing. */
  read(): Promise<Uint8Array | null>;
}

const UNFINISHED = '.part';

/**
 * Returns a short hash to store in place of the name of a suite or branch, which may be long and contain any character.
 */
export function shortHash(text: string): string {
  return hash('sha256', text).slice(0, 24);
}

/** Returns a store that keeps each segment as a named blob of a project. */
export function clusterStore(client: QuorateClient, suite: string, project: string | undefined): SegmentStore {
  const place = { space: TEST_HISTORY_SPACE, project };
  const prefix = `${HISTORY_FORMAT_VERSION}/${shortHash(suite)}/`;
  const ttl = formatDuration(LIMITS.testHistoryTtlMs);
  return {
    list: () =>
      Array.fromAsync(client.names.list({ ...place, prefix, limit: 1000 }), ({ name, bytes, changedAt, digest }) => ({
        name: name.slice(prefix.length),
        bytes,
        writtenAt: Date.parse(changedAt),
        read: () => readBlob(client, parseName(digest)).catch(nullIfMissing),
      })),
    async write(name, bytes) {
      const digest = await putBlob(client, bytes);
      await client.names.set({ ...place, name: prefix + name, digest, content: 'blob', ttl });
    },
    async remove(name) {
      await client.names.delete({ ...place, name: prefix + name }).catch(nullIfMissing);
    },
  };
}

/** Returns a store that keeps each segment as a file in the cache folder of the user. */
export function localStore(env: NodeJS.ProcessEnv, suite: string): SegmentStore {
  const folder = join(userCache(env, TEST_HISTORY_SPACE), HISTORY_FORMAT_VERSION, shortHash(suite));
  const remove = (name: string): Promise<void> => rm(join(folder, name), { force: true });
  return {
    list: async () => (await listFiles(folder)).filter((file) => !file.name.endsWith(UNFINISHED) && !hasExpired(file)),
    async write(name, bytes) {
      const path = join(folder, name);
      await mkdir(folder, { recursive: true, mode: 0o700 });
      // The segment must be on the disk before the segments that it replaces are removed.
      await writeFile(path + UNFINISHED, bytes, { flush: true });
      await rename(path + UNFINISHED, path);
      for (const file of await listFiles(folder)) if (hasExpired(file)) await remove(file.name);
    },
    remove,
  };
}

/**
 * Lists the files of a store. A file that is deleted concurrently stays in the list, so that the reader notices that it
 * is missing and looks for its replacement.
 */
async function listFiles(folder: string): Promise<readonly StoredSegment[]> {
  const names = (await readdir(folder).catch(nullIfMissing)) ?? [];
  return Promise.all(
    names.map(async (name) => {
      const path = join(folder, name);
      const { size, mtimeMs } = (await stat(path).catch(nullIfMissing)) ?? { size: 0, mtimeMs: Date.now() };
      return { name, bytes: size, writtenAt: mtimeMs, read: () => readFile(path).catch(nullIfMissing) };
    }),
  );
}

function hasExpired({ writtenAt }: StoredSegment): boolean {
  return writtenAt < Date.now() - LIMITS.testHistoryTtlMs;
}

function nullIfMissing(error: unknown): null {
  if (error instanceof ApiError ? error.code === 'notFound' : errorCode(error) === 'ENOENT') return null;
  throw error;
}
