import type { Observer } from './framework.ts';

/**
 * The error for a command that cannot be divided safely, and so runs whole. A framework throws it when it is detected,
 * or from `readList`. The message completes the sentence "It runs as one test, because …".
 */
export class NotDivided extends Error {
  override readonly name = 'NotDivided';
  readonly observer: Observer | undefined;

  constructor(reason: string, observer?: Observer) {
    super(reason);
    this.observer = observer;
  }
}

/** The error for a command whose listing has failed, which may be the fault of its worker. */
export class ListingFailed extends NotDivided {}
