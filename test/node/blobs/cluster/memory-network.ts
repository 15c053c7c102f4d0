import type { BlobNetwork } from '../../../../node/blobs/network/start-network.ts';
import type { BulkHandlers } from '../../../../node/blobs/network/bulk-network.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';

/** Called with the sender and the receiver of a request before it is handled; may throw what the receiver would. */
export type Intercept = (from: NodeId, to: NodeId, body: Uint8Array) => void | Promise<void>;

/** The bulk network of several blob stores in one process. */
export class MemoryNetwork {
  intercept: Intercept = () => {};
  readonly #handlers = new Map<NodeId, BulkHandlers>();

  /** Fails all requests to and from the member. */
  disconnect(id: NodeId): void {
    this.#handlers.delete(id);
  }

  join(self: NodeId, handlers: BulkHandlers): BlobNetwork {
    this.#handlers.set(self, handlers);
    return {
      addresses: () => [],
      setMembers: () => {},
      drop: () => {},
      bytesSent: 0,
      bytesReceived: 0,
      close: async () => this.disconnect(self),
      open: (to, body, signal) => this.#open(self, to, body, signal),
      request: async (to, body) => {
        await this.intercept(self, to, body);
        const answer = await this.#handlersOf(self, to).request(self, body);
        this.#handlersOf(self, to);
        return answer;
      },
    };
  }

  async *#open(from: NodeId, to: NodeId, body: Uint8Array, signal: AbortSignal): AsyncGenerator<Uint8Array, void> {
    await this.intercept(from, to, body);
    const chunks = this.#handlersOf(from, to).open(from, body, signal)[Symbol.asyncIterator]();
    // A receiver that leaves stops the sender, also while it does not read.
    signal.addEventListener('abort', () => void chunks.return?.());
    for await (const chunk of { [Symbol.asyncIterator]: () => chunks }) {
      signal.throwIfAborted();
      this.#handlersOf(from, to);
      yield new Uint8Array(chunk);
    }
  }

  #handlersOf(from: NodeId, to: NodeId): BulkHandlers {
    const handlers = this.#handlers.get(to);
    if (handlers === undefined || !this.#handlers.has(from)) {
      throw new Fault('peerUnreachable', 'the member is disconnected');
    }
    return handlers;
  }
}
