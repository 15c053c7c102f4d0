import type { DescMethod } from '@bufbuild/protobuf';
import type { Identity } from '../../../src/access/auth.ts';
import type { CallStream, Metadata } from './call-stream.ts';

/** The context of a call for its handler, in services that need no token. */
export interface PublicCall {
  readonly metadata: Metadata;
  /** Aborted when the client has disconnected, its token has expired or been revoked, or the deadline has passed. */
  readonly signal: AbortSignal;
}

/** The context of an authenticated call for its handler. */
export interface AuthenticatedCall extends PublicCall {
  readonly identity: Identity;
}

/**
 * Authenticates and authorises a call by its metadata.
 * @param address the address of the client, or null if it is unknown
 * @throws Rejection `unauthenticated`, `forbidden`
 */
export type CallGuard = (method: DescMethod, metadata: Metadata, address: string | null) => Promise<Identity>;

/** A call while its handler runs. */
export class ServedCall implements PublicCall {
  readonly metadata: Metadata;
  readonly signal: AbortSignal;
  #isAnswered = false;

  constructor(call: Pick<CallStream, 'metadata' | 'onEnd'>) {
    const controller = new AbortController();
    this.metadata = call.metadata;
    this.signal = controller.signal;
    call.onEnd(() => {
      if (!this.#isAnswered) controller.abort();
    });
  }

  /** Call this when the handler is done and nothing is left to abort. */
  answered(): void {
    this.#isAnswered = true;
  }
}
