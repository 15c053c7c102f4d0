import type { Connection, PeerId } from '@libp2p/interface';
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr';
import type { Logger } from 'pino';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { Backoff } from '../../../src/base/backoff.ts';
import { asError } from '../../../src/base/errors.ts';
import { withPeer } from '../../platform/libp2p/addresses.ts';
import type { ClusterHost } from '../../platform/libp2p/libp2p-host.ts';
import type { NetworkLimits } from '../../platform/libp2p/limits.ts';
import { CLOSED_EARLY, dial, KEY_MISMATCH } from './dial.ts';

export interface RedialDependencies {
  readonly host: ClusterHost;
  readonly peer: PeerId;
  readonly finder: PeerFinder;
  readonly logger: Logger;
  readonly random: () => number;
  readonly onConnection: (connection: Connection) => void;
}

/**
 * Dials one member repeatedly with jitter, from `start` until `stop`: first at known addresses, then at those found in
 * the DHT.
 */
export class Redial {
  readonly #dependencies: RedialDependencies;
  readonly #limits: NetworkLimits;
  readonly #backoff: Backoff;
  #addresses: readonly string[] = [];
  #run: AbortController | null = null;
  #failedHandshakes = 0;

  constructor(dependencies: RedialDependencies, limits: NetworkLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
    this.#backoff = new Backoff(dependencies.random, { minMs: limits.redialMinMs, maxMs: limits.redialMaxMs });
  }

  /** Whether handshakes have failed repeatedly since the peer last responded or was down. */
  get isKeyRefused(): boolean {
    return this.#failedHandshakes >= this.#limits.failedHandshakes;
  }

  setAddresses(addresses: readonly string[]): void {
    this.#addresses = addresses;
  }

  /** Forgets the failures after the peer has responded. */
  reset(): void {
    this.#failedHandshakes = 0;
    this.#backoff.reset();
  }

  start(delayMs: number): void {
    if (this.#run !== null) return;
    this.#run = new AbortController();
    void this.#dialUntilStopped(this.#run.signal, delayMs);
  }

  stop(): void {
    this.#run?.abort();
    this.#run = null;
  }

  async #dialUntilStopped(signal: AbortSignal, delayMs: number): Promise<void> {
    await sleepOrAbort(delayMs, { signal });
    while (!signal.aborted) {
      try {
        const connection = await this.#dial(signal);
        if (signal.aborted) return;
        this.#run = null;
        this.#dependencies.onConnection(connection);
        return;
      } catch (error) {
        if (signal.aborted) return;
        await this.#afterFailure(asError(error), signal);
      }
    }
  }

  async #dial(signal: AbortSignal): Promise<Connection> {
    const addresses = await this.#candidates();
    if (addresses.length === 0) throw new Error('no address of the peer is known');
    const timeout = AbortSignal.timeout(this.#limits.dialTimeoutMs);
    return await dial(this.#dependencies.host, addresses, AbortSignal.any([signal, timeout]));
  }

  async #afterFailure(error: Error, signal: AbortSignal): Promise<void> {
    const { peer, logger, finder } = this.#dependencies;
    if (error.message === KEY_MISMATCH) this.#failedHandshakes += 1;
    else if (error.message !== CLOSED_EARLY) this.#failedHandshakes = 0;
    const delayMs = this.#backoff.nextDelayMs();
    const failures = this.#backoff.failures;
    const fields = { peer: peer.toString(), failures, reason: error.message };
    if (failures === this.#limits.dialsBeforeLookup) logger.warn(fields, 'could not connect to a member; trying again');
    else logger.debug(fields, 'could not dial a member');
    if (failures >= this.#limits.dialsBeforeLookup) await finder.find(peer, signal);
    await sleepOrAbort(delayMs, { signal });
  }

  /**
   * Returns the addresses to dial: those in the member's record, then those in libp2p's peer store. libp2p tries them
   * in order, so the list is rotated after each failure. Otherwise an address that drops every packet would block the
   * rest.
   */
  async #candidates(): Promise<Multiaddr[]> {
    const { host, peer } = this.#dependencies;
    // The peer store throws for a peer of which it has no record.
    const stored = await host.peerStore.get(peer).catch(() => null);
    const texts = [...this.#addresses, ...(stored?.addresses ?? []).map((address) => address.multiaddr.toString())];
    const found = new Map<string, Multiaddr>();
    for (const text of texts) {
      const address = readAddress(text, peer);
      if (address !== null) found.set(address.toString(), address);
    }
    const all = [...found.values()];
    const first = all.length === 0 ? 0 : this.#backoff.failures % all.length;
    return [...all.slice(first), ...all.slice(0, first)].slice(0, this.#limits.maxAddressesPerDial);
  }
}

function readAddress(text: string, peer: PeerId): Multiaddr | null {
  try {
    return withPeer(multiaddr(text), peer.toString());
  } catch {
    // An unusable address is skipped, so that the others are still tried.
    return null;
  }
}

/** Looks up new addresses of unreachable members in the DHT, one at a time and with limited frequency. */
export class PeerFinder {
  readonly #host: ClusterHost;
  readonly #logger: Logger;
  readonly #limits: NetworkLimits;
  #nextLookupAt = 0;

  constructor(dependencies: { readonly host: ClusterHost; readonly logger: Logger }, limits: NetworkLimits) {
    this.#host = dependencies.host;
    this.#logger = dependencies.logger;
    this.#limits = limits;
  }

  /** Adds the addresses to the peer store. Does nothing if the last lookup was a moment ago. */
  async find(peer: PeerId, signal: AbortSignal): Promise<void> {
    const now = performance.now();
    if (now < this.#nextLookupAt) return;
    this.#nextLookupAt = now + this.#limits.lookupIntervalMs;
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
