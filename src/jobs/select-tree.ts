import { Rejection } from '../base/errors.ts';
import type { BlobName, Digest } from '../content/cas/digest.ts';
import { type Directory, type DirectoryNode, EMPTY_DIRECTORY, invalidTreeError } from '../content/cas/directory.ts';
import { expectWithinTreeLimit, type TreeFolders } from '../content/cas/tree.ts';
import { namesOfPath } from './caches.ts';
import { FileSelection, isExclusion } from './file-selection.ts';

export interface SelectedFolders {
  readonly folders: TreeFolders;
  /** Takes a folder of the new tree, and returns its digest. */
  readonly write: (folder: Directory) => Digest;
}

export interface TreeSelection {
  readonly root: BlobName;
  /** The folder to which the patterns apply. The new tree has it at the same path, and nothing beside it. */
  readonly base: string;
  readonly patterns: readonly string[];
}

/**
 * Builds the tree of the entries that `inputs.only` selects, and returns its root. A folder whose contents are all
 * selected is neither read nor written again. A second selection with the same patterns changes nothing.
 * @throws Rejection `invalidRequest` if the patterns ask for files and select none; as `TreeFolders.get`; `tooLarge`
 */
export async function selectTree(
  { folders, write }: SelectedFolders,
  { root, base, patterns }: TreeSelection,
): Promise<Digest> {
  let visited = 0;
  async function select(folder: BlobName, selection: FileSelection, depth: number): Promise<Directory> {
    const { files, symlinks, directories } = await folders.get(folder);
    visited += files.length + symlinks.length + directories.length;
    expectWithinTreeLimit('treeEntries', visited);
    expectWithinTreeLimit('treeDepth', depth);
    const kept: DirectoryNode[] = [];
    for (const { name, digest } of directories) {
      const inner = selection.enter(name);
      if (inner.isSettled) {
        if (inner.isSelected) kept.push({ name, digest });
      } else {
        const contents = await select(digest, inner, depth + 1);
        if (inner.isSelected || !isEmpty(contents)) kept.push({ name, digest: write(contents) });
      }
    }
    const isSelected = ({ name }: { readonly name: string }): boolean => selection.enter(name).isSelected;
    return { files: files.filter(isSelected), symlinks: symlinks.filter(isSelected), directories: kept };
  }

  const names = namesOfPath(base);
  const start = await folders.find(root, names);
  if (start === null) throw invalidTreeError(`the inputs have no folder ${base}`);
  const selected = await select(start, FileSelection.of(patterns), 0);
  const wanted = patterns.filter((pattern) => !isExclusion(pattern));
  if (isEmpty(selected) && wanted.length > 0) {
    const field = 'inputs.only';
    throw new Rejection('invalidRequest', `${field}: no file is selected by ${wanted.join(' ')}`, { field });
  }
  return names.reduceRight(
    (digest, name) => write({ ...EMPTY_DIRECTORY, directories: [{ name, digest }] }),
    write(selected),
  );
}

function isEmpty({ files, symlinks, directories }: Directory): boolean {
  return files.length + symlinks.length + directories.length === 0;
}
