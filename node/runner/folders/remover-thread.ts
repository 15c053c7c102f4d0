import type { Dirent } from 'node:fs';
import { readdirSync, rmdirSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { parentPort } from 'node:worker_threads';
import { assert } from '../../../src/base/errors.ts';
import { retryOnEmfile } from '../system/descriptors.ts';
import { removeReadOnly } from './remove-read-only.ts';
import type { Removed } from './remover.ts';

/**
 * Removes a folder, and returns the errors. An uncaught error would end the thread, and the queued removals would be
 * lost.
 */
function tryRemove(folder: string): readonly Error[] {
  try {
    return removeGathered(folder);
  } catch (error) {
    return [error as Error];
  }
}

/** Removes the entries of a folder independently, so that one failure does not block the others. */
function removeGathered(folder: string): readonly Error[] {
  const errors: Error[] = [];
  for (const entry of retryOnEmfile(() => readdirSync(folder, { withFileTypes: true }))) {
    try {
      retryOnEmfile(() => removeEntry(folder, entry));
    } catch {
      try {
        removeReadOnly(join(folder, entry.name));
      } catch (error) {
        errors.push(error as Error);
      }
    }
  }
  if (errors.length === 0) rmdirSync(folder);
  return errors;
}

/** Removes a file or a folder, in three quarters of the time of `rmSync`. Symbolic links are removed, not followed. */
function removeEntry(folder: string, entry: Dirent): void {
  const path = `${folder}/${entry.name}`;
  if (!entry.isDirectory()) return unlinkSync(path);
  for (const inner of readdirSync(path, { withFileTypes: true })) removeEntry(path, inner);
  rmdirSync(path);
}

const port = parentPort;
assert(port !== null, 'this module is the entry file of a thread');
port.on('message', (folder: string) => {
  port.postMessage({ folder, errors: tryRemove(folder) } satisfies Removed);
});
