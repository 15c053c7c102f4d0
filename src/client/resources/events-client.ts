import type { Calls } from '../http/calls.ts';
import { type EventOptions, followEvents } from '../streams/follow-events.ts';

export interface EventsClientOptions {
  /** A connection is replaced when nothing has arrived for this long. */
  readonly silentMs: number;
}

/** Follows the changes in the cluster. */
export class EventsClient {
  readonly #calls: Calls;
  readonly #silentMs: number;

  constructor(calls: Calls, { silentMs }: EventsClientOptions) {
    this.#calls = calls;
    this.#silentMs = silentMs;
  }

  /**
   * Yields changes as they happen, each `event` once. A `gap` means that some events were lost, so the current state
   * must be read again. It ends when the signal aborts or the loop is left.
   */
  follow(options: EventOptions = {}): ReturnType<typeof followEvents> {
    const { transport, reconnectMs } = this.#calls;
    return followEvents({ transport, reconnectMs, silentMs: this.#silentMs }, options);
  }
}
