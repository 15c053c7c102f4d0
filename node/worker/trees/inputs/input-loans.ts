import { lchownSync, renameSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Semaphore } from '../../../../src/async/semaphore.ts';
import { withTimeout } from '../../../../src/async/with-timeout.ts';
import { expectWithinTreeLimit } from '../../../../src/content/cas/tree.ts';
import { clockAt, untilNextTick } from '../../../platform/fs/change-times.ts';
import { createLru } from '../../../platform/lru.ts';
import type { FileOwner, LoanTerms, TreePart } from '../../../blobs/index.ts';
import { FILES_PER_TURN } from './file-cache.ts';
import { dateInputs } from './file-times.ts';
import { dateFolders, dropStamps, type FolderRecord, stampFolders } from './folder-record.ts';
import { kindOf } from './file-kinds.ts';
import { FolderUpdate } from './folder-update.ts';
import type { InputFiles } from './input-files.ts';
import type { KeptFolders } from './kept-folders.ts';
import { createEntries, type TreeSource } from './materialise.ts';
import { combineOutlines, type Outline, Outlines } from './outlines.ts';
import { salvageFolder } from './salvage-folder.ts';

export interface InputLoansDependencies {
  readonly kept: KeptFolders;
  readonly files: Pick<InputFiles, 'settled' | 'trim'>;
}

/** A job that is about to take a kept folder of this style. */
interface Claim {
  readonly style: string;
}

interface Loan {
  readonly record: FolderRecord;
  readonly terms: LoanTerms;
}

/** The minimum size of inputs that are lent. Smaller inputs are created again for each job, which takes little time. */
export const MIN_LENT_INPUTS = { entries: 256, bytes: 16 * 1024 * 1024 } as const;
/** The maximum number of remembered loans. The folder of an attempt whose runner process has died is never returned. */
const LOANS_MAX = 4096;
/**
 * How long a job waits for a folder that is being checked, because the checks of other projects may come first. It is
 * about the time in which another folder could be created.
 */
const RETURN_WAIT = { leastMs: 1_000, msPerEntry: 0.1 } as const;

/**
 * Lends input folders to attempts, and takes them back for the next ones. For an action with a toolchain of 10,000
 * files, that saves most of the processor time.
 */
export class InputLoans {
  readonly #dependencies: InputLoansDependencies;
  readonly #outlines = new Outlines();
  readonly #lent = createLru<string, Loan>(LOANS_MAX);
  /** The checks of returned folders that are in progress, with the style of each. */
  readonly #checks = new Map<Promise<void>, string>();
  /** The jobs that wait for a folder or assemble it, in the order of their arrival. */
  readonly #claims = new Set<Claim>();
  /** Concurrent checks would all end late, and the jobs that start meanwhile would need further folders. */
  readonly #oneAtATime = new Semaphore(1);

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
    if (entries < MIN_LENT_INPUTS.entries && bytes < MIN_LENT_INPUTS.bytes) return false;

    const outline = combineOutlines(placed);
    // A copy that outlasts a failure must not reach the folder of the next try, so each try has a path of its own.
    const root = kept.newPath();
    try {
      const record = await this.#build(root, outline, { source, terms, signal });
      if (terms.isDated === true) {
        await dateInputs(root);
        dropStamps(record);
      }
      await dateFolders(root, record);
      await stampFolders(root, record);
      await untilNextTick(clockAt(root));
      renameSync(root, folder);
      this.#lent.set(terms.loan, { record, terms });
    } catch (error) {
      await files.settled();
      kept.discard(root);
      throw error;
    }
    return true;
  }

  /**
   * Ends a loan, and keeps its folder for later jobs: see `JobTreeStore.takeBackInputs`.
   * @throws a system error
   */
  async takeBack(name: string, returned: string | null): Promise<void> {
    const { kept, files } = this.#dependencies;
    const loan = this.#lent.get(name);
    this.#lent.delete(name);
    if (loan === undefined || returned === null) return;
    const check = this.#oneAtATime.run(() => this.#keepUnchanged(loan, returned));
    this.#checks.set(check, styleOf(loan.terms));
    await check.finally(() => this.#checks.delete(check));
    kept.trim(Date.now());
    await files.trim();
  }

  async #keepUnchanged({ record, terms }: Loan, from: string): Promise<void> {
    const { kept } = this.#dependencies;
    const to = kept.newPath();
    try {
      const left = await salvageFolder(record, { from, to, owner: terms.owner });
      if (left !== null) kept.add(to, { record: left, style: styleOf(terms), origin: '' });
    } catch (error) {
      kept.discard(to);
      throw error;
    }
  }

  /** Waits until a folder is free for a claim, while any is being checked. Creating one takes many times as long. */
  async #awaitReturned(claim: Claim, { entries }: Outline): Promise<void> {
    const giveUpAt = performance.now() + Math.max(RETURN_WAIT.leastMs, entries * RETURN_WAIT.msPerEntry);
    while (performance.now() < giveUpAt) {
      const earlier = [...this.#claims].filter(({ style }) => style === claim.style).indexOf(claim);
      const check = this.#checks.entries().find(([, style]) => style === claim.style)?.[0];
      if (check === undefined || this.#dependencies.kept.findByOrigin(claim.style, '').length > earlier) return;
      // `takeBack` reports the error.
      await withTimeout(check, giveUpAt - performance.now()).catch(() => undefined);
    }
  }

  /** Assembles the folders of the inputs, in turn with the other jobs that want a kept folder. */
  async #assemble(update: FolderUpdate, outline: Outline, claim: Claim): Promise<FolderRecord> {
    this.#claims.add(claim);
    try {
      await this.#awaitReturned(claim, outline);
      return await update.assemble(outline);
    } finally {
      this.#claims.delete(claim);
    }
  }

  async #build(
    root: string,
    outline: Outline,
    { source, terms, signal }: Parameters<InputLoans['lend']>[2],
  ): Promise<FolderRecord> {
    const { kept } = this.#dependencies;
    const style = styleOf(terms);
    const update = new FolderUpdate({ kept, source }, { root, style, signal });
    const record = await this.#assemble(update, outline, { style });

    const files = update.missing.flatMap((entry) => (entry.kind === 'file' ? { ...entry, kind: kindOf(entry) } : []));
    const bytes = files.reduce((sum, { digest }) => sum + digest.size, 0);
    await source.expectRoom(bytes, files);
    await createEntries(update.missing, source, signal);

    if (terms.owner !== null)
      await changeOwner([...update.created, ...update.missing.map(({ path }) => path)], terms.owner);
    return record;
  }
}

function styleOf({ borrowers, sharing, owner, isDated = false }: LoanTerms): string {
  return JSON.stringify([borrowers, sharing, owner?.uid, owner?.gid, isDated]);
}

async function changeOwner(paths: readonly string[], { uid, gid }: FileOwner): Promise<void> {
  for (const [at, path] of paths.entries()) {
    if ((at + 1) % FILES_PER_TURN === 0) await nextTurn();
    lchownSync(path, uid, gid);
  }
}
