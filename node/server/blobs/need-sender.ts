import { setImmediate as nextTurn } from 'node:timers/promises';
import type { BlobThreadCalls } from '../../blobs/blob-thread.ts';
import type { ContentNeed, NeededChange, SentChange } from '../../blobs/index.ts';

/** How long a report that only drops needs may wait to be batched, so that it does not wake the blob thread. */
const DROPPED_NEEDS_MS = 100;

/** The size of one part of a whole set. Copying this many needs to another thread takes about ten milliseconds. */
export const NEEDS_PER_MESSAGE = 4000;

type NeedReceiver = Pick<BlobThreadCalls, 'stageNeeds' | 'needAll'>;

/**
 * Sends the changes of needs to the blob thread, in order. A whole set is sent in parts, because copying it at once can
 * stop consensus for seconds. The set takes effect with its last message, which also has the changes that were made
 * meanwhile, so no eviction sees a partial set.
 */
export class NeedSender {
  readonly #thread: NeedReceiver;
  readonly #unsent: NeededChange[] = [];
  #timer: NodeJS.Timeout | undefined;
  #sendingParts: Promise<void> | null = null;

  constructor(thread: NeedReceiver) {
    this.#thread = thread;
  }

  add(change: NeededChange): void {
    this.#unsent.push(change);
    if (change.kind !== 'some' || change.added.length > 0) void this.flush();
    else this.#timer ??= setTimeout(() => void this.flush(), DROPPED_NEEDS_MS).unref();
  }

  /** Runs `send` once all changes so far have been sent, which is usually at once. */
  after<Result>(send: () => Promise<Result>): Promise<Result> {
    return this.flush()?.then(send) ?? send();
  }

  /** Starts to send the pending changes. Returns a promise for the end, or null if everything is already sent. */
  flush(): Promise<void> | null {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#sendingParts !== null || this.#unsent.length === 0) return this.#sendingParts;
    const changes = this.#unsent.filter((change) => change.kind !== 'all');
    if (changes.length === this.#unsent.length) this.#send(changes);
    else this.#sendingParts = this.#sendInParts();
    return this.#sendingParts;
  }

  async #sendInParts(): Promise<void> {
    const changes: SentChange[] = [];
    // The loop also visits the changes that are added while it waits.
    for (const change of this.#unsent) {
      if (change.kind === 'all') await this.#stage(change.needed);
      changes.push(change.kind === 'all' ? { kind: 'staged' } : change);
    }
    this.#sendingParts = null;
    this.#send(changes);
  }

  #send(changes: readonly SentChange[]): void {
    this.#unsent.length = 0;
    this.#thread.needAll(changes);
  }

  async #stage(needs: readonly ContentNeed[]): Promise<void> {
    let from = 0;
    do {
      this.#thread.stageNeeds(from, needs.slice(from, from + NEEDS_PER_MESSAGE));
      await nextTurn();
      from += NEEDS_PER_MESSAGE;
    } while (from < needs.length);
  }
}
