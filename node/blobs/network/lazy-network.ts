import type { Logger } from 'pino';
import type { NodeId } from '../../../src/base/ids.ts';
import type { NetworkKeys } from '../../platform/libp2p/cluster-key.ts';
import type { BlobMember } from '../peers/holders.ts';
import type { BulkOpener } from '../peers/peers.ts';
import type { BulkHandlers } from './bulk-network.ts';
import type { BlobNetwork, BulkSettings, StartNetwork } from './start-network.ts';

export interface LazyNetworkDependencies {
  readonly start: StartNetwork;
  readonly handlers: BulkHandlers;
  readonly logger: Logger;
}

/** Starts the bulk network on first use, because a single node needs none and libp2p takes half a second to load. */
export class LazyNetwork implements BulkOpener {
  readonly #dependencies: LazyNetworkDependencies;
  readonly #settings: BulkSettings;
  #keys: NetworkKeys;
  #addresses: ReadonlyMap<NodeId, readonly string[]> = new Map();
  #starting: Promise<BlobNetwork> | null = null;
  #listening: BlobNetwork | null = null;

  constructor(dependencies: LazyNetworkDependencies, settings: BulkSettings) {
    const { clusterKey } = settings;
    this.#dependencies = dependencies;
    this.#settings = settings;
    this.#keys = typeof clusterKey === 'function' ? clusterKey() : [clusterKey];
  }

  /** Whether the network listens, or is about to. */
  get isStarted(): boolean {
    return this.#starting !== null;
  }

  get figures(): { readonly bytesSent: number; readonly bytesReceived: number } {
    return { bytesSent: this.#listening?.bytesSent ?? 0, bytesReceived: this.#listening?.bytesReceived ?? 0 };
  }

  setMembers(members: readonly BlobMember[]): void {
    this.#addresses = new Map(members.map(({ id, addresses }) => [id, addresses ?? []]));
    this.#listening?.setMembers(this.#addresses);
  }

  setKeys(keys: NetworkKeys): void {
    this.#keys = keys;
    // This closes the connections of nodes that are not members.
    this.#listening?.setMembers(this.#addresses);
  }

  async *open(to: NodeId, body: Uint8Array, signal: AbortSignal, stallMs: number): AsyncGenerator<Uint8Array, void> {
    yield* (await this.listen()).open(to, body, signal, stallMs);
  }

  async request(to: NodeId, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    return await (await this.listen()).request(to, body, timeoutMs);
  }

  /** Returns the network, and starts it if necessary. */
  async listen(): Promise<BlobNetwork> {
    const network = await (this.#starting ??= this.#start());
    if (this.#listening === null) network.setMembers(this.#addresses);
    return (this.#listening = network);
  }

  async close(): Promise<void> {
    // A network that failed to start has nothing to close.
    await (await this.#starting?.catch(() => null))?.close();
  }

  #start(): Promise<BlobNetwork> {
    const { start, handlers, logger } = this.#dependencies;
    return start({ ...this.#settings, clusterKey: () => this.#keys }, logger, handlers).catch((error: unknown) => {
      // The next caller tries again.
      this.#starting = null;
      throw error;
    });
  }
}
