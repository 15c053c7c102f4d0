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
 * @throws Rejection `invalidRequest` if a pattern asks for files and selects none; as `TreeFolders.get`; `tooLarge`
 */
export async function selectTree(
  { folders, write }: SelectedFolders,
  { root, base, patterns }: TreeSelection,
): Promise<Digest> {
  const written = new Map<string, Directory>();
  const count = entryCounter();
  async function select(folder: BlobName, selection: FileSelection, depth: number): Promise<Directory> {
    const { files, symlinks, directories } = count(await folders.get(folder), depth);
    const kept: DirectoryNode[] = [];
    for (const { name, digest } of directories) {
      const inner = selection.enter(name, 'folder');
      if (inner.isSettled) {
        if (inner.isSelected) kept.push({ name, digest });
      } else {
        const contents = await select(digest, inner, depth + 1);
        if (!inner.isSelected && entriesOf(contents).length === 0) continue;
        const child = { name, digest: write(contents) };
        written.set(child.digest.hash, contents);
        kept.push(child);
      }
    }
    const isSelected = ({ name }: { readonly name: string }): boolean => selection.enter(name, 'file').isSelected;
    return { files: files.filter(isSelected), symlinks: symlinks.filter(isSelected), directories: kept };
  }

  const names = namesOfPath(base);
  const start = await folders.find(root, names);
  if (start === null) throw invalidTreeError(`the inputs have no folder ${base}`);
  const selected = await select(start, FileSelection.of(patterns), 0);
  const read = async (folder: BlobName): Promise<Directory> => written.get(folder.hash) ?? folders.get(folder);
  const unmatched = await findUnmatched(patterns, selected, read);
  // A command that searches for its files, such as a test runner, would pass without those of a mistyped pattern.
  if (unmatched.length > 0) {
    const field = 'inputs.only';
    throw new Rejection('invalidRequest', `${field}: no file is selected by ${unmatched.join(' ')}`, { field });
  }
  return names.reduceRight(
    (digest, name) => write({ ...EMPTY_DIRECTORY, directories: [{ name, digest }] }),
    write(selected),
  );
}

/** Returns the patterns that ask for files, but match nothing in a tree. */
async function findUnmatched(
  patterns: readonly string[],
  root: Directory,
  read: (folder: BlobName) => Promise<Directory>,
): Promise<readonly string[]> {
  const unmatched = new Set(patterns.filter((pattern) => !isExclusion(pattern)));
  const count = entryCounter();
  async function search(folder: Directory, open: ReadonlyMap<string, FileSelection>, depth: number): Promise<void> {
    const { files, symlinks } = count(folder, depth);
    for (const [pattern, selection] of open)
      if ([...files, ...symlinks].some(({ name }) => selection.enter(name, 'file').isSelected))
        unmatched.delete(pattern);
    for (const { name, digest } of folder.directories) {
      const inner = new Map<string, FileSelection>();
      for (const [pattern, selection] of open) {
        const entered = selection.enter(name, 'folder');
        if (entered.isSelected) unmatched.delete(pattern);
        if (unmatched.has(pattern) && !entered.isSettled) inner.set(pattern, entered);
      }
      if (inner.size > 0) await search(await read(digest), inner, depth + 1);
    }
  }

  await search(root, new Map(unmatched.values().map((pattern) => [pattern, FileSelection.of([pattern])])), 0);
  return [...unmatched];
}

/** Returns a function that checks each folder of one walk against the limits of a tree. */
function entryCounter(): (folder: Directory, depth: number) => Directory {
  let visited = 0;
  return (folder, depth) => {
    visited += entriesOf(folder).length;
    expectWithinTreeLimit('treeEntries', visited);
    expectWithinTreeLimit('treeDepth', depth);
    return folder;
  };
}

function entriesOf({ files, symlinks, directories }: Directory): readonly { readonly name: string }[] {
  return [...files, ...symlinks, ...directories];
}
