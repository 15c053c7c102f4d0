import type { PeerId } from '@libp2p/interface';
import type { Logger } from 'pino';
import type { Host } from '../../platform/libp2p/libp2p-host.ts';
import type { NetworkLimits } from '../../platform/libp2p/limits.ts';

/** Looks up new addresses of unreachable members in the DHT, one at a time and with limited frequency. */
export class PeerFinder {
  readonly #host: Host;
  readonly #logger: Logger;
  readonly #limits: NetworkLimits;
  #next = 0;

  constructor(dependencies: { readonly host: Host; readonly logger: Logger }, limits: NetworkLimits) {
    this.#host = dependencies.host;
    this.#logger = dependencies.logger;
    this.#limits = limits;
  }

  /** Adds the addresses to the peer store. Does nothing if the last lookup was a moment ago. */
  async find(peer: PeerId, signal: AbortSignal): Promise<void> {
    const now = performance.now();
    if (now < this.#next) return;
    this.#next = now + this.#limits.lookupIntervalMs;
    try {
      const timeout = AbortSignal.timeout(this.#limits.lookupTimeoutMs);
      const { multiaddrs } = await this.#host.peerRouting.findPeer(peer, {
        signal: AbortSignal.any([signal, timeout]),
      });
      await this.#host.peerStore.merge(peer, { multiaddrs });
      this.#logger.debug({ peer: peer.toString(), addresses: multiaddrs.length }, 'looked up a member in the DHT');
    } catch (error) {
      this.#logger.debug({ peer: peer.toString(), reason: String(error) }, 'could not find a member in the DHT');
    }
  }
}
