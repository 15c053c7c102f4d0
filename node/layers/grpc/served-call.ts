import type { PublicCall } from './call.ts';
import type { CallStream, Metadata } from './call-stream.ts';

/** A call while its handler runs. Most handlers never use the signal, so it is created on demand. */
export class ServedCall implements PublicCall {
  readonly metadata: Metadata;
  #state: 'served' | 'left' | 'answered' = 'served';
  #leaving: AbortController | null = null;

  constructor(call: Pick<CallStream, 'metadata' | 'onEnd'>) {
    this.metadata = call.metadata;
    call.onEnd(() => this.#abort());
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

  /** Stops the handler, because no further answer will reach the client. */
  #abort(): void {
    if (this.#state !== 'served') return;
    this.#state = 'left';
    this.#leaving?.abort();
  }
}
