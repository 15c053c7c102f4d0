import type { BulkHandlers } from '../../../node/blobs/network/bulk-network.ts';
import type { BulkOpener } from '../../../node/blobs/peers/peers.ts';
import { decodeVersioned } from '../../../node/platform/messages/member-protocol.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { Owner } from '../support/event-loop.ts';
import { delayOf, type World } from './world.ts';

/** One start of a member, as the network sees it. */
export interface Endpoint {
  readonly id: NodeId;
  readonly process: Owner;
  readonly handlers: BulkHandlers;
  /** Whether the other node is a member in its view. It has connections to no others. */
  readonly admits: (peer: NodeId) => boolean;
}

/** Requests and streams between members. A message on a link that is cut is lost, and its sender notices nothing. */
export class SimBulkNetwork {
  readonly #world: World;
  readonly #endpoints = new Map<NodeId, Endpoint>();
  readonly #cuts = new Set<string>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Only in this direction. */
  cut(from: NodeId, to: NodeId): void {
    this.#cuts.add(from + to);
  }

  heal(): void {
    this.#cuts.clear();
  }

  areLinked(one: NodeId, other: NodeId): boolean {
    return this.#carries(one, other) && this.#carries(other, one);
  }

  attach(self: Endpoint): BulkOpener {
    this.#endpoints.set(self.id, self);
    return {
      request: async (to, body, timeoutMs) => {
        const peer = this.#dial(self, to, body);
        return await this.#exchange(self, peer, timeoutMs, () => peer.handlers.request(self.id, body));
      },
      open: (to, body, signal, stallMs) => this.#open(self, to, body, signal, stallMs),
    };
  }

  async *#open(self: Endpoint, ...[to, body, signal, stallMs]: Parameters<BulkOpener['open']>) {
    const peer = this.#dial(self, to, body);
    const chunks = peer.handlers.open(self.id, body, signal)[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await this.#exchange(self, peer, stallMs, () => chunks.next());
        signal.throwIfAborted();
        if (next.done === true) return;
        yield next.value;
      }
    } finally {
      this.#world.loop.in(0, peer.process, () => void chunks.return?.());
    }
  }

  #dial(self: Endpoint, to: NodeId, body: Uint8Array): Endpoint {
    const { trace } = this.#world;
    if (trace.isRead) trace.write(`${self.id} -> ${to} ${describe(body)}`);
    const peer = this.#endpoints.get(to);
    if (peer === undefined || !self.admits(to)) throw new Fault('peerUnreachable', 'the member has no address');
    return peer;
  }

  #exchange<Answer>(self: Endpoint, peer: Endpoint, timeoutMs: number, handle: () => Promise<Answer>): Promise<Answer> {
    const { loop } = this.#world;
    const { promise, resolve, reject } = Promise.withResolvers<Answer>();
    if (self.process.life === 'dead') return promise;
    const expire = (): void => reject(new Fault('timedOut', 'the member did not answer'));
    const timer = setTimeout(() => loop.in(0, self.process, expire), timeoutMs);
    const answer = (settle: () => void): void =>
      this.#send(peer, self, self.process, () => {
        clearTimeout(timer);
        settle();
      });
    const refuse = (error: unknown): void => {
      if (error instanceof Fault || error instanceof Rejection) answer(() => reject(error));
      else loop.fail(error);
    };
    this.#send(self, peer, null, () => {
      if (peer.process.life === 'dead' || !peer.admits(self.id)) refuse(new Fault('peerUnreachable', 'no connection'));
      else handle().then((value) => answer(() => resolve(value)), refuse);
    });
    return promise;
  }

  #send(from: Endpoint, to: Endpoint, owner: Owner | null, arrive: () => void): void {
    const { loop, trace, profile } = this.#world;
    trace.mix(Math.round(loop.now * 1000));
    if (this.#carries(from.id, to.id)) loop.in(delayOf(this.#world, profile.networkMs), owner, arrive);
  }

  #carries(from: NodeId, to: NodeId): boolean {
    return this.#cuts.size === 0 || !this.#cuts.has(from + to);
  }
}

function describe(body: Uint8Array): string {
  const text = JSON.stringify(decodeVersioned(body), (key, value: unknown) => (key === 'bytes' ? undefined : value));
  return text.replaceAll(/sha256.(\w{6})\w+/g, '$1');
}
