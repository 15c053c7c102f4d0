import { accessSync, constants, lstatSync, readdirSync, type Dirent } from 'node:fs';

/** Folders that are deeper are not searched. */
const SEARCH_DEPTH = 3;
/** More folders than this are not searched: they belong to large programs, not to configurations. */
const SEARCHED_FOLDERS_MAX = 2_000;

/**
 * What this process may read and others may not, such as the settings of the node with its tokens.
 * @returns the topmost paths, none if the folder does not exist
 */
export function privatePaths(root: string): readonly string[] {
  const found: string[] = [];
  let searched = 0;
  function search(folder: string, depth: number): void {
    for (const entry of list(folder)) {
      const path = `${folder}/${entry.name}`;
      if (entry.isSymbolicLink()) continue;
      const mode = lstatSync(path, { throwIfNoEntry: false })?.mode ?? 0;
      const isFolder = entry.isDirectory();
      if ((mode & (isFolder ? 0o005 : 0o004)) === 0) {
        if (isReadable(path)) found.push(path);
      } else if (isFolder && depth < SEARCH_DEPTH && (searched += 1) <= SEARCHED_FOLDERS_MAX) {
        search(path, depth + 1);
      }
    }
  }
  search(root, 1);
  return found;
}

/** Nothing if this process may not both list the folder and enter it, as for /opt/containerd. */
function list(folder: string): readonly Dirent[] {
  try {
    accessSync(folder, constants.R_OK | constants.X_OK);
    return readdirSync(folder, { withFileTypes: true });
  } catch {
    return [];
  }
}

function isReadable(path: string): boolean {
  try {
    accessSync(path, constants.R_OK);
    return true;
  } catch {
    return false;
  }
}
