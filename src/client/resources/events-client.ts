import type { Calls } from '../http/calls.ts';
import { type EventOptions, followEvents } from '../streams/follow-events.ts';

export interface EventsClientOptions {
  /** A connection is replaced when nothing arrived for this long. */
  readonly silentMs: number;
}

/** Events: what changes in the cluster. */
export class EventsClient {
  readonly #calls: Calls;
  readonly #silentMs: number;

  constructor(calls: Calls, { silentMs }: EventsClientOptions) {
    this.#calls = calls;
    this.#silentMs = silentMs;
  }

  /**
   * Changes as they happen, each `event` once. A `gap` means that some are lost, so that the current state has to be
   * read again. Ends with the signal, or when the loop is left.
   */
  follow(options: EventOptions = {}): ReturnType<typeof followEvents> {
    const { transport, reconnectMs } = this.#calls;
    return followEvents({ transport, reconnectMs, silentMs: this.#silentMs }, options);
  }
}
