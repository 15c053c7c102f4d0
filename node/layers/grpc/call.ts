import type { DescMethod } from '@bufbuild/protobuf';
import type { Identity } from '../../../src/access/auth.ts';
import type { CallStream, Metadata } from './call-stream.ts';

/** The context of a call for its handler, in services that need no token. */
export interface PublicCall {
  readonly metadata: Metadata;
  /** Aborted when the client has disconnected, its token has ended or the deadline has passed. */
  readonly signal: AbortSignal;
}

/** The context of an authenticated call for its handler. */
export interface Call extends PublicCall {
  readonly identity: Identity;
}

/**
 * Authenticates and authorises a call by its metadata.
 * @param address of the client; null: unknown
 * @throws Rejection `unauthenticated`, `forbidden`
 */
export type CallGuard = (method: DescMethod, metadata: Metadata, address: string | null) => Promise<Identity>;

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
