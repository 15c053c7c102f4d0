import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { errorCode } from '../../src/base/errors.ts';

/**
 * Lists the paths of all files below a folder that a running program changes. A recursive `readdir` would fail if a
 * subfolder is removed during the listing.
 */
export function listFilesInUse(folder: string): readonly string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return listUnlessRemoved(path);
    return entry.isFile() ? [path] : [];
  });
}

function listUnlessRemoved(folder: string): readonly string[] {
  try {
    return listFilesInUse(folder);
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return [];
    throw error;
  }
}
