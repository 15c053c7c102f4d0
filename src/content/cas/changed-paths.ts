import type { BlobName } from './digest.ts';
import { compareNames, type Directory, EMPTY_DIRECTORY } from './directory.ts';
import { expectWithinTreeLimit, type TreeFolders } from './tree.ts';

/**
 * Yields the paths at which two trees differ. A folder that only one of them has is one path. Null stands for an empty
 * tree.
 * @throws as `TreeFolders.get`; Rejection `tooLarge`
 */
export async function* changedPaths(
  folders: Pick<TreeFolders, 'get'>,
  before: BlobName | null,
  after: BlobName | null,
  above: readonly string[] = [],
): AsyncGenerator<string, void> {
  if (before?.hash === after?.hash) return;
  expectWithinTreeLimit('treeDepth', above.length);
  const earlier = entriesOf(before === null ? EMPTY_DIRECTORY : await folders.get(before));
  const later = entriesOf(after === null ? EMPTY_DIRECTORY : await folders.get(after));
  for (const name of [...new Set([...earlier.keys(), ...later.keys()])].toSorted(compareNames)) {
    const one = earlier.get(name);
    const other = later.get(name);
    if (typeof one === 'object' && typeof other === 'object')
      yield* changedPaths(folders, one, other, [...above, name]);
    else if (one !== other) yield [...above, name].join('/');
  }
}

/** Returns the digest of each subfolder, and for any other entry a text that differs if the entry does. */
function entriesOf({ files, symlinks, directories }: Directory): ReadonlyMap<string, BlobName | string> {
  const entries = new Map<string, BlobName | string>();
  for (const { name, digest, executable, mode } of files)
    entries.set(name, `file ${digest.hash} ${executable} ${mode}`);
  for (const { name, target } of symlinks) entries.set(name, `link ${target}`);
  for (const { name, digest } of directories) entries.set(name, digest);
  return entries;
}
