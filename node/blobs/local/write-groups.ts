import { setImmediate as nextTurn } from 'node:timers/promises';

interface Group<Change> {
  readonly changes: Change[];
  readonly written: Promise<void>;
}

/**
 * Writes one group of changes at a time, in order. Changes that arrive in the same turn of the event loop, or while
 * another write is in progress, are written together with one sync.
 */
export class WriteGroups<Change> {
  readonly #write: (changes: readonly Change[]) => Promise<void>;
  #last: Promise<unknown> = Promise.resolve();
  #next: Group<Change> | null = null;

  constructor(write: (changes: readonly Change[]) => Promise<void>) {
    this.#write = write;
  }

  /** Resolves once the change is written. @throws the error of the write of its group */
  add(change: Change): Promise<void> {
    this.#next ??= this.#begin();
    this.#next.changes.push(change);
    return this.#next.written;
  }

  /** Resolves once every added change is written or has failed. */
  async settled(): Promise<void> {
    await this.#last;
  }

  #begin(): Group<Change> {
    const changes: Change[] = [];
    const written = Promise.all([this.#last, nextTurn()]).then(() => {
      this.#next = null;
      return this.#write(changes);
    });
    this.#last = written.catch(() => {});
    return { changes, written };
  }
}
