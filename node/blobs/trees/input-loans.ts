import { chownSync, existsSync, renameSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expectWithinTreeLimit } from '../../../src/content/cas/tree.ts';
import { createLru } from '../../platform/lru.ts';
import type { FileOwner, LoanTerms, TreePart } from '../api/job-trees.ts';
import { FILES_PER_TURN } from './file-cache.ts';
import { kindOf, needsOwner } from './file-kinds.ts';
import { FolderUpdate } from './folder-update.ts';
import type { InputFiles } from './input-files.ts';
import type { KeptFolderContents, KeptFolders } from './kept-folders.ts';
import { createEntries, type TreeSource } from './materialise.ts';
import { combineOutlines, type Outline, Outlines } from './outlines.ts';

export interface InputLoansDependencies {
  readonly kept: KeptFolders;
  readonly files: Pick<InputFiles, 'settled' | 'trim'>;
}

/**
 * The minimum size of inputs that are lent. Smaller inputs are created again for each job, which takes less time than
 * mounting them.
 */
export const MIN_LENT_INPUTS = { entries: 256, copiedBytes: 16 * 1024 * 1024 } as const;
/** The maximum number of remembered loans. The folder of an attempt whose runner process has died is never returned. */
const LOANS_MAX = 4096;

/**
 * Lends input folders to attempts that cannot change them, and takes them back for the next ones. For an action with a
 * toolchain of 10,000 files, that saves nine tenths of the processor time.
 */
export class InputLoans {
  readonly #dependencies: InputLoansDependencies;
  readonly #outlines = new Outlines();
  readonly #lent = createLru<string, KeptFolderContents>(LOANS_MAX);

  constructor(dependencies: InputLoansDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Assembles a folder with the inputs, and lends it.
   * @returns false if the inputs are too small, in which case nothing was created
   * @throws as `JobTreeStore.materialise`
   */
  async lend(
    parts: readonly TreePart[],
    folder: string,
    { source, terms, signal }: { readonly source: TreeSource; readonly terms: LoanTerms; readonly signal: AbortSignal },
  ): Promise<boolean> {
    const { kept, files } = this.#dependencies;
    const placed = await this.#outlines.read(parts, source, signal);
    const entries = placed.reduce((sum, { outline }) => sum + outline.entries, 0);
    const bytes = placed.reduce((sum, { outline }) => sum + outline.bytes, 0);
    expectWithinTreeLimit('treeEntries', entries);
    const copiedBytes = terms.sharing === 'shared' ? 0 : bytes;
    if (entries < MIN_LENT_INPUTS.entries && copiedBytes < MIN_LENT_INPUTS.copiedBytes) return false;

    const outline = combineOutlines(placed);
    // A copy that outlasts a failure must not reach the folder of the next try, so each try has a path of its own.
    const root = kept.newPath();
    try {
      await this.#build(root, outline, { source, terms, signal });
      renameSync(root, folder);
    } catch (error) {
      await files.settled();
      kept.discard(root);
      throw error;
    }
    this.#lent.set(terms.loan, { outline, style: styleOf(terms), origin: '' });
    return true;
  }

  /**
   * Ends a loan, and keeps its folder for later jobs: see `JobTreeStore.takeBackInputs`.
   * @throws a system error
   */
  async takeBack(loan: string, places: readonly string[]): Promise<void> {
    const { kept, files } = this.#dependencies;
    const contents = this.#lent.get(loan) ?? null;
    this.forget(loan);
    const folder = places.find((path) => existsSync(path));
    if (folder === undefined) return;
    kept.add(folder, contents);
    kept.trim(Date.now());
    await files.trim();
  }

  /** Abandons a loan whose folder will no longer have the contents with which it was lent. */
  forget(loan: string): void {
    this.#lent.delete(loan);
  }

  async #build(
    root: string,
    outline: Outline,
    { source, terms, signal }: Parameters<InputLoans['lend']>[2],
  ): Promise<void> {
    const { kept } = this.#dependencies;
    const update = new FolderUpdate({ kept, source }, { root, style: styleOf(terms), signal });
    await update.assemble(outline);

    const files = update.missing.flatMap((entry) => (entry.kind === 'file' ? { ...entry, kind: kindOf(entry) } : []));
    const bytes = files.reduce((sum, { digest }) => sum + digest.size, 0);
    await source.expectRoom(bytes, files);
    await createEntries(update.missing, source, signal);

    if (terms.owner === null) return;
    const owned = files.filter(({ kind }) => needsOwner(kind, terms.sharing)).map(({ path }) => path);
    await changeOwner([...update.created, ...owned], terms.owner);
  }
}

function styleOf({ sharing, owner }: LoanTerms): string {
  return owner === null ? sharing : `${sharing}:${owner.uid}:${owner.gid}`;
}

async function changeOwner(paths: readonly string[], { uid, gid }: FileOwner): Promise<void> {
  for (const [at, path] of paths.entries()) {
    if ((at + 1) % FILES_PER_TURN === 0) await nextTurn();
    chownSync(path, uid, gid);
  }
}
