import { abortable, ConditionVariable } from '../../../src/async/wait.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';
import type { BucketAccess, BucketLog, BucketSettings } from '../api/bucket.ts';

type Connect = (access: BucketAccess) => Promise<StorageTarget>;

/** Holds the settings of the bucket, and the clients for it and for the bucket from which the cluster is moving. */
export class BucketConnection {
  readonly #connect: Connect;
  readonly #updated = new ConditionVariable();
  readonly #targets = new Map<'current' | 'previous', Promise<StorageTarget>>();
  #settings: BucketSettings;

  constructor(connect: Connect, settings: BucketSettings) {
    this.#connect = connect;
    this.#settings = settings;
  }

  get settings(): BucketSettings {
    return this.#settings;
  }

  /** Replaces the settings, and returns whether they may lead to other objects, or to these in another way. */
  update(settings: BucketSettings): boolean {
    const isChanged = accessOf(settings) !== accessOf(this.#settings);
    if (isChanged) this.#targets.clear();
    this.#settings = settings;
    this.#updated.notify();
    return isChanged;
  }

  current(): Promise<StorageTarget> {
    return this.#target('current', this.#settings);
  }

  /** Returns null unless the cluster is moving. */
  previous(): Promise<StorageTarget> | null {
    const { previous } = this.#settings;
    return previous === undefined ? null : this.#target('previous', previous);
  }

  /**
   * Wraps the log for two reasons. A call may wait for a leader, which must not keep the member from stopping. And a
   * member must know of a move before it learns of the move's round, or it could write an object of that round to the
   * previous bucket.
   */
  guard(log: BucketLog, signal: AbortSignal): BucketLog {
    const call = async <Result>(start: () => Promise<Result>): Promise<Result> => {
      signal.throwIfAborted();
      return await abortable(start(), signal);
    };
    return {
      read: async (from) => {
        const view = await call(() => log.read(from));
        while ((this.#settings.movedIn ?? 0) < (view.movedIn ?? 0)) await call(() => this.#updated.next());
        return view;
      },
      append: (segment, round) => call(() => log.append(segment, round)),
      checkpoint: (checkpoint, round) => call(() => log.checkpoint(checkpoint, round)),
      replaceJournal: (segment, checkpoint, round) => call(() => log.replaceJournal(segment, checkpoint, round)),
      endMove: (movedIn) => call(() => log.endMove(movedIn)),
      beginRelease: (round) => call(() => log.beginRelease(round)),
      acceptGaps: () => call(() => log.acceptGaps()),
      setDeletionPause: (isPaused) => call(() => log.setDeletionPause(isPaused)),
      endRelease: (round) => call(() => log.endRelease(round)),
      owners: (kind, after) => call(() => log.owners(kind, after)),
      beginRound: () => call(() => log.beginRound()),
      leads: () => call(() => log.leads()),
    };
  }

  #target(which: 'current' | 'previous', { address, env }: BucketAccess): Promise<StorageTarget> {
    return this.#targets.getOrInsertComputed(which, () => {
      const connecting = this.#connect({ address, env });
      connecting.catch(() => {
        // The caller gets the error, and the next caller tries again.
        if (this.#targets.get(which) === connecting) this.#targets.delete(which);
      });
      return connecting;
    });
  }
}

function accessOf({ address, env, clusterId, previous, movedIn }: BucketSettings): string {
  return JSON.stringify([address, env, clusterId, previous, movedIn]);
}
