import type { Connection, PeerId } from '@libp2p/interface';
import type { Logger } from 'pino';
import { asError } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { Gate } from '../../platform/libp2p/gate.ts';
import type { ClusterHost } from '../../platform/libp2p/libp2p-host.ts';
import type { NetworkLimits } from '../../platform/libp2p/limits.ts';
import { every, type Repeating } from '../../platform/every.ts';

export interface CapacityGossipDependencies {
  readonly host: ClusterHost;
  readonly gate: Gate;
  readonly topic: string;
  readonly logger: Logger;
  /** Returns the connection in use with each member that is up. */
  readonly connections: () => Iterable<Connection>;
}

/** Sends capacity adverts over gossipsub, and reopens the streams that gossipsub has lost without noticing. */
export class CapacityGossip {
  readonly #dependencies: CapacityGossipDependencies;
  readonly #limits: NetworkLimits;
  readonly #repair: Repeating;
  readonly #handlers: ((from: NodeId, advert: Uint8Array) => void)[] = [];

  constructor(dependencies: CapacityGossipDependencies, limits: NetworkLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
    const { pubsub } = dependencies.host.services;
    pubsub.addEventListener('message', ({ detail }) => {
      if (detail.topic === dependencies.topic && detail.type === 'signed') this.#receive(detail.from, detail.data);
    });
    pubsub.subscribe(dependencies.topic);
    this.#repair = every(limits.gossipRepairMs, () => this.#reintroduce());
  }

  onAdvert(handler: (from: NodeId, advert: Uint8Array) => void): void {
    this.#handlers.push(handler);
  }

  publish(advert: Uint8Array): void {
    const { host, topic, logger } = this.#dependencies;
    if (advert.length > this.#limits.gossipMessageBytes) {
      logger.warn({ bytes: advert.length }, 'dropped a capacity advert that is too large');
      return;
    }
    host.services.pubsub.publish(topic, advert).catch((error: unknown) => {
      logger.debug({ reason: asError(error).message }, 'could not publish a capacity advert');
    });
  }

  close(): void {
    this.#repair.stop();
  }

  /** Handles an advert. Its author signed it, so any peer may forward it. */
  #receive(author: PeerId, advert: Uint8Array): void {
    const from = author.toString();
    if (!this.#dependencies.gate.isMember(from) || advert.length > this.#limits.gossipMessageBytes) return;
    for (const handler of this.#handlers) handler(from, advert);
  }

  /**
   * Introduces peers to gossipsub again if it has no stream to them. Gossipsub opens a stream only when a peer
   * connects, so after the loss of that stream no further message would reach a peer that stays connected.
   */
  #reintroduce(): void {
    for (const connection of this.#dependencies.connections()) {
      if (!this.#hasStreamTo(connection.remotePeer)) this.#dependencies.gate.introduce(connection);
    }
  }

  #hasStreamTo(peer: PeerId): boolean {
    return this.#dependencies.host
      .getConnections(peer)
      .some(({ streams }) =>
        streams.some(
          ({ direction, protocol, status }) =>
            direction === 'outbound' && status === 'open' && protocol.startsWith('/meshsub/'),
        ),
      );
  }
}
