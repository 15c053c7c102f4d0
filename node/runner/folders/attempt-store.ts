import { existsSync, mkdirSync, readdirSync, rmSync, utimesSync } from 'node:fs';
import type { Logger } from 'pino';
import { assert, errorCode } from '../../../src/base/errors.ts';
import {
  type AttemptKey,
  attemptLayout,
  type AttemptLayout,
  attemptName,
  OPEN_FOLDER_MODE,
  OWN_FOLDER_MODE,
} from '../../platform/attempts/attempt-layout.ts';
import type { ProcessLauncher } from '../launch/launcher.ts';
import { completeFolder, type FolderContent, type WorkFolderSource } from './attempt-folder.ts';
import { type Ending, markForgotten, writeOutcome } from './outcome-file.ts';
import type { OutcomeSlots } from './outcome-slots.ts';
import type { Remover } from './remover.ts';
import type { AttemptRetention } from './retention.ts';
import type { SilentList } from './silent-list.ts';
import { alreadyExists, type SpareFolders } from './spare-folders.ts';

export interface AttemptStoreDependencies {
  readonly logger: Logger;
  readonly launcher: Pick<ProcessLauncher, 'leftBehind'>;
  readonly remover: Remover;
  readonly retention: AttemptRetention;
  readonly spares: SpareFolders;
  readonly silentList: SilentList;
  readonly slots: OutcomeSlots;
}

export interface AttemptStoreOptions {
  readonly folder: string;
  /** Ends of attempts of earlier runner processes that the node has not confirmed yet. */
  readonly recovered: readonly RecoveredEnding[];
}

export type RecoveredEnding = AttemptKey & { readonly ending: Ending; readonly bytes: number };

/** An attempt with its paths on this machine. */
export interface LocalAttempt {
  readonly key: AttemptKey;
  readonly layout: AttemptLayout;
}

/** Why an attempt was claimed before: it has ended and was released, or an earlier start was interrupted. */
type EarlierClaim = 'forgotten' | 'unfinished';

type Claim =
  | { readonly kind: 'claimed' | EarlierClaim }
  /** `incomplete`: the folder exists and can hold an outcome, but lacks some of its entries. */
  | { readonly kind: 'incomplete' | 'noFolder'; readonly error: unknown };

interface Unconfirmed extends LocalAttempt {
  readonly ending: Ending;
  /** The size of the attempt's log. */
  readonly bytes: number;
  /** Whether no process of the attempt is left that could use its folder. */
  readonly allExited: boolean;
  /** The slot of the outcome if the attempt has given up its folder, and otherwise null. */
  readonly slot: number | null;
}

/**
 * What the runner process keeps of attempts on disk: a folder from `claim` on, an outcome from `storeOutcome` on, and
 * after `release` only the log. The folder of an attempt without a log is reused.
 */
export class AttemptStore {
  readonly #dependencies: AttemptStoreDependencies;
  readonly #folder: string;
  readonly #unconfirmed = new Map<string, Unconfirmed>();
  /** The attempts whose outcome could not be written yet. */
  readonly #unwritten = new Set<Unconfirmed>();

  constructor(dependencies: AttemptStoreDependencies, { folder, recovered }: AttemptStoreOptions) {
    this.#dependencies = dependencies;
    this.#folder = folder;
    for (const { ending, bytes, ...key } of recovered) {
      this.#unconfirmed.set(attemptName(key), { ...this.locate(key), ending, bytes, allExited: false, slot: null });
    }
    for (const { key, ending, slot } of dependencies.slots.recovered) {
      this.#unconfirmed.set(attemptName(key), { ...this.locate(key), ending, bytes: 0, allExited: true, slot });
    }
  }

  /** The attempts that have an outcome and are not released yet. */
  get unconfirmed(): readonly Unconfirmed[] {
    return [...this.#unconfirmed.values()];
  }

  locate({ job, attempt }: AttemptKey): LocalAttempt {
    const key = { job, attempt };
    return { key, layout: attemptLayout(this.#folder, key) };
  }

  /**
   * Creates the folder of an attempt. That is atomic, so an attempt starts only once, however often the start is
   * requested.
   */
  claim(attempt: LocalAttempt, work: WorkFolderSource): Claim {
    const { layout } = attempt;
    let content: FolderContent | EarlierClaim | undefined;
    try {
      content = this.#createOnce(attempt, () => this.#dependencies.spares.take(layout, work) ?? createBare(layout));
      if (content === 'forgotten' || content === 'unfinished') return { kind: content };
      completeFolder(layout, content, work);
      return { kind: 'claimed' };
    } catch (error) {
      return { kind: content === undefined ? 'noFolder' : 'incomplete', error };
    }
  }

  /**
   * Claims a folder that will hold nothing but an outcome.
   * @throws a system error
   */
  claimEmpty(attempt: LocalAttempt): FolderContent | EarlierClaim {
    return this.#createOnce(attempt, () => createBare(attempt.layout));
  }

  /** Writes the outcome into the attempt's folder. If the write fails, `maintain` repeats it. */
  storeOutcome(attempt: LocalAttempt, ending: Ending): void {
    const allExited = this.#dependencies.launcher.leftBehind() === 'nothing';
    const ended = { ...attempt, ending, bytes: ending.end.logBytes ?? 0, allExited, slot: null };
    this.#unconfirmed.set(attemptName(attempt.key), ended);
    this.#writeOutcome(ended);
  }

  /**
   * Stores the outcome of an attempt without a log outside its folder, and reuses the folder at once.
   * @returns false if nothing was stored, because the attempt has left files or processes
   */
  storeInSlot({ key, layout }: LocalAttempt, ending: Ending): boolean {
    const { launcher, spares, silentList, slots, logger } = this.#dependencies;
    if (launcher.leftBehind() !== 'nothing') return false;
    try {
      const content = spares.restore(layout);
      if (content === null) return false;
      silentList.add({ name: attemptName(key), endedAt: ending.endedAt });
      const slot = slots.write(key, ending);
      if (slot === null) return false;
      spares.add(layout, content);
      this.#unconfirmed.set(attemptName(key), { key, layout, ending, bytes: 0, allExited: true, slot });
      return true;
    } catch (err) {
      logger.warn({ err, path: layout.root }, 'the folder of an attempt could not be reused');
      return false;
    }
  }

  /**
   * Drops the outcome and the files of an attempt whose end is committed.
   * @param keepMs limits the age of its log
   */
  release(key: AttemptKey, keepMs = Infinity): void {
    const { slots, retention, logger } = this.#dependencies;
    const name = attemptName(key);
    const ended = this.#unconfirmed.get(name);
    assert(ended !== undefined, 'only attempts with an outcome are released');
    this.#unconfirmed.delete(name);
    this.#unwritten.delete(ended);
    if (ended.slot === null) this.#removeOverlay(ended.layout);
    const hasFolder = ended.slot === null && !this.#reuseFolder(ended);
    // The log's age counts from now, because a node that was away for long has not archived the log yet. A log that
    // expires early is dated back, also on disk, where the next runner process reads its age.
    const earlyMs = hasFolder ? Math.max(retention.ageMs - keepMs, 0) : 0;
    const endedAt = Date.now() - earlyMs;
    try {
      if (ended.slot !== null) slots.free(ended.slot);
      if (hasFolder) this.#keepOnlyLog(ended.layout);
      if (earlyMs > 0) utimesSync(ended.layout.forgotten, new Date(), new Date(endedAt));
    } catch (err) {
      logger.warn({ err, ...ended.key }, 'the folder of an attempt could not be cleaned up');
    }
    retention.keep({ name, endedAt, bytes: ended.bytes, hasFolder });
  }

  /** Repeats failed writes of outcomes, and removes old logs. It is called several times per second. */
  maintain(): void {
    for (const ended of this.#unwritten) this.#writeOutcome(ended);
    this.#dependencies.retention.removeOld(Date.now());
  }

  /** Empties folders. The folders themselves stay, because the node may still read them. */
  emptyFolders(paths: readonly string[]): void {
    const { remover, logger } = this.#dependencies;
    for (const path of paths) {
      if (isEmptyFolder(path) || !remover.remove(path)) continue;
      try {
        mkdirSync(path, OPEN_FOLDER_MODE);
      } catch (err) {
        logger.warn({ err, path }, 'the empty folder of an attempt could not be created');
      }
    }
  }

  /** Removes the lower layer of an attempt that version 0.5 has started. */
  #removeOverlay({ overlay }: AttemptLayout): void {
    if (existsSync(overlay)) this.#dependencies.remover.remove(overlay);
  }

  #createOnce({ key, layout }: LocalAttempt, create: () => FolderContent): FolderContent | EarlierClaim {
    if (this.#dependencies.retention.keeps(attemptName(key))) return 'forgotten';
    try {
      return create();
    } catch (error) {
      if (!alreadyExists(error)) throw error;
      return existsSync(layout.forgotten) ? 'forgotten' : 'unfinished';
    }
  }

  #writeOutcome(ended: Unconfirmed): void {
    const { layout, ending } = ended;
    try {
      writeOutcome(layout, ending);
      this.#unwritten.delete(ended);
    } catch (err) {
      this.#dependencies.logger.error({ err, path: layout.outcome }, 'an outcome cannot be stored; it will be retried');
      this.#unwritten.add(ended);
    }
  }

  /**
   * Keeps the folder of an attempt without a log for reuse, and returns whether that was possible. A line in the
   * `SilentList` then records the attempt.
   */
  #reuseFolder({ key, layout, ending, bytes, allExited }: Unconfirmed): boolean {
    const { spares, silentList, logger } = this.#dependencies;
    if (!allExited || bytes > 0) return false;
    try {
      const content = spares.restore(layout);
      if (content === null) return false;
      // The list is written first, because a reader that finds no folder looks there.
      silentList.add({ name: attemptName(key), endedAt: ending.endedAt });
      spares.add(layout, content);
      return true;
    } catch (err) {
      logger.warn({ err, path: layout.root }, 'the folder of an attempt could not be reused');
      return false;
    }
  }

  /**
   * Removes all of an attempt's files but its log. Empty folders stay and are removed later with the rest: removing is
   * the most expensive call, and some file systems are slow to reuse recently freed space.
   */
  #keepOnlyLog(layout: AttemptLayout): void {
    const { remover } = this.#dependencies;
    markForgotten(layout);
    for (const path of [layout.work, layout.outputs, layout.tmp]) if (!isEmptyFolder(path)) remover.remove(path);
    for (const path of [layout.stdin, layout.meta]) rmSync(path, { force: true });
  }
}

function createBare({ root }: AttemptLayout): FolderContent {
  mkdirSync(root, OWN_FOLDER_MODE);
  return 'bare';
}

function isEmptyFolder(path: string): boolean {
  try {
    return readdirSync(path).length === 0;
  } catch (error) {
    return errorCode(error) === 'ENOENT';
  }
}
