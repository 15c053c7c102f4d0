import type { Metadata } from '@grpc/grpc-js';
import type { PublicCall } from './call.ts';

/** The part of a grpc-js call that shows whether its client is still connected. */
export interface CancellableCall {
  readonly metadata: Metadata;
  readonly cancelled: boolean;
  on(event: 'cancelled', listener: () => void): unknown;
}

/** A call while its handler runs. Most handlers never use the signal, so it is created on demand. */
export class ServedCall implements PublicCall {
  readonly metadata: Metadata;
  #state: 'served' | 'left' | 'answered';
  #leaving: AbortController | null = null;

  constructor(call: CancellableCall) {
    this.metadata = call.metadata;
    this.#state = call.cancelled ? 'left' : 'served';
    // grpc-js emits this event at the end of every call, even an answered one.
    call.on('cancelled', () => this.abort());
  }

  /** Stops the handler, because no further answer will reach the client. */
  abort(): void {
    if (this.#state !== 'served') return;
    this.#state = 'left';
    this.#leaving?.abort();
  }

  get signal(): AbortSignal {
    if (this.#leaving === null) {
      this.#leaving = new AbortController();
      if (this.#state === 'left') this.#leaving.abort();
    }
    return this.#leaving.signal;
  }

  /** @throws AbortError */
  expectClient(): void {
    if (this.#state === 'left') this.signal.throwIfAborted();
  }

  /** Call this when the handler is done and nothing is left to abort. */
  answered(): void {
    if (this.#state === 'served') this.#state = 'answered';
  }
}
