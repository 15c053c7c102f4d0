import type { Libp2p, PrivateKey, Stream } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import { multiaddr } from '@multiformats/multiaddr';
import { createLibp2p } from 'libp2p';
import type { Logger } from 'pino';
import type { Address } from '../../platform/net/address.ts';
import { asError, Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { parseAsMultiaddr, withPeer } from '../../platform/libp2p/addresses.ts';
import { BytesResponder, type OpenHandler, readBytes } from '../../platform/libp2p/bytes-channel.ts';
import { BulkRequests, type RequestHandler } from './bulk-requests.ts';
import type { ClusterKeySource } from '../../platform/libp2p/cluster-key.ts';
import { Gate } from '../../platform/libp2p/gate.ts';
import { startListening, transportOptions, tcpOptions } from '../../platform/libp2p/transport.ts';
import { type NetworkLimits, withLimits } from '../../platform/libp2p/limits.ts';
import { type ClusterProtocols, clusterProtocols } from '../../platform/libp2p/protocols.ts';
import { TrafficMeter } from '../../platform/libp2p/traffic.ts';

export interface BulkNetworkDependencies {
  readonly logger: Logger;
  /** The node's own key, so that its id is the same as on the control network. */
  readonly privateKey: PrivateKey;
  readonly clusterKey: ClusterKeySource;
  readonly clusterId: string;
}

/** The handlers for requests from other members. */
export interface BulkHandlers {
  readonly open: OpenHandler;
  readonly request: RequestHandler;
}

export interface BulkNetworkOptions {
  /** If the port is in use, any free one is chosen and announced to the members. */
  readonly listen: Address;
  /** The addresses that the control network advertises. Their port is replaced with that of this network. */
  readonly advertise: readonly string[];
  readonly limits?: Partial<NetworkLimits>;
}

/**
 * This host shares its connections with no consensus traffic, so larger buffers are acceptable than on the control
 * network.
 */
const BULK_LIMITS: Partial<NetworkLimits> = {
  chunkBytes: 256 * 1024,
  streamWindowBytes: 1024 * 1024,
  unreadChunkBytes: 1024 * 1024,
};

/**
 * A separate libp2p host for blob data, in the blob thread: a member opens a stream with a request and receives bytes.
 * Only members may connect; connections are made on first use and kept.
 */
export class BulkNetwork {
  readonly #host: Libp2p;
  readonly #gate: Gate;
  readonly #protocols: ClusterProtocols;
  readonly #logger: Logger;
  readonly #limits: NetworkLimits;
  readonly #advertise: readonly string[];
  readonly #meter = new TrafficMeter(undefined);
  readonly #requests: BulkRequests;
  /** When each member last answered, by the monotonic clock. */
  readonly #heardAt = new Map<NodeId, number>();
  #members: ReadonlyMap<NodeId, readonly string[]> = new Map();

  /**
   * Starts to listen and to serve requests.
   * @throws Rejection as `listenError`
   */
  static async start(
    dependencies: BulkNetworkDependencies,
    options: BulkNetworkOptions,
    handlers: BulkHandlers,
  ): Promise<BulkNetwork> {
    const limits = withLimits({ ...BULK_LIMITS, ...options.limits });
    const { logger } = dependencies;
    const gate = new Gate({ logger, registry: undefined }, limits);
    const host = await listen(dependencies, options.listen, { gate, limits }).catch(async (error: unknown) => {
      if (!(error instanceof Rejection) || error.code !== 'conflict') throw error;
      logger.warn({ port: options.listen.port }, 'the port for blobs is in use; using a free one');
      return await listen(dependencies, { ...options.listen, port: 0 }, { gate, limits });
    });
    const network = new BulkNetwork(
      { ...dependencies, host, gate },
      { ...handlers, limits, advertise: options.advertise },
    );
    await network.#serve(handlers.open);
    return network;
  }

  private constructor(
    parts: BulkNetworkDependencies & { readonly host: Libp2p; readonly gate: Gate },
    options: Pick<BulkHandlers, 'request'> & { readonly limits: NetworkLimits; readonly advertise: readonly string[] },
  ) {
    this.#host = parts.host;
    this.#gate = parts.gate;
    this.#logger = parts.logger;
    this.#protocols = clusterProtocols(parts.clusterId);
    this.#limits = options.limits;
    this.#requests = new BulkRequests(
      { open: (to) => this.#openRequests(to), handler: options.request, meter: this.#meter, logger: parts.logger },
      options.limits,
    );
    this.#advertise = options.advertise;
  }

  get bytesSent(): number {
    return this.#meter.bytesSent;
  }

  get bytesReceived(): number {
    return this.#meter.bytesReceived;
  }

  /** Returns the multiaddrs at which members reach this host. */
  addresses(): readonly string[] {
    const bound = this.#host.getMultiaddrs();
    const port = /\/tcp\/(\d+)/.exec(bound[0]?.toString() ?? '')?.[1] ?? '0';
    const advertised = this.#advertise.map((text) =>
      parseAsMultiaddr(text)
        .toString()
        .replace(/\/tcp\/\d+.*$/, `/tcp/${port}`),
    );
    return advertised.length > 0 ? advertised : bound.map((address) => address.toString().replace(/\/p2p\/.*$/, ''));
  }

  /** Sets the members with their addresses, and closes the connections of all other peers. */
  setMembers(members: ReadonlyMap<NodeId, readonly string[]>): void {
    this.#members = members;
    for (const id of this.#heardAt.keys()) if (!members.has(id)) this.#heardAt.delete(id);
    this.#gate.setMembers(new Set(members.keys()));
    for (const connection of this.#host.getConnections()) {
      const peer = connection.remotePeer.toString() as NodeId;
      if (members.has(peer)) continue;
      connection.abort(new Error('no longer a member'));
    }
  }

  /** Aborts the connections to a member that is known to be gone. */
  drop(peer: NodeId): void {
    for (const connection of this.#host.getConnections(peerIdFromString(peer))) {
      connection.abort(new Error('the member is gone'));
    }
  }

  /**
   * Sends a request on a stream of its own, and yields the bytes of the answer.
   * @param stallMs the longest time without any bytes
   * @throws Fault `peerUnreachable`, `timedOut`; the errors of the handler
   */
  async *open(to: NodeId, body: Uint8Array, signal: AbortSignal, stallMs: number): AsyncGenerator<Uint8Array, void> {
    const stalled = new AbortController();
    const both = AbortSignal.any([signal, stalled.signal]);
    const watch = (): NodeJS.Timeout =>
      setTimeout(() => stalled.abort(new Fault('timedOut', 'the member stopped sending')), stallMs);
    let timer = watch();
    let since = performance.now();
    try {
      const connection = await this.#dial(to, both);
      const chunks = readBytes(
        { connection, protocol: this.#protocols.bulk, meter: this.#meter },
        body,
        both,
        this.#limits,
      );
      for await (const chunk of chunks) {
        clearTimeout(timer);
        this.#heardAt.set(to, performance.now());
        yield chunk;
        timer = watch();
        since = performance.now();
      }
    } catch (error) {
      if (!signal.aborted) this.#dropIfSilent(to, since, error);
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  /**
   * Sends a short request, and returns its short answer.
   * @throws as `BulkRequests.request`
   */
  async request(to: NodeId, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const since = performance.now();
    try {
      const answer = await this.#requests.request(to, body, timeoutMs);
      this.#heardAt.set(to, performance.now());
      return answer;
    } catch (error) {
      this.#dropIfSilent(to, since, error);
      throw error;
    }
  }

  /**
   * Drops the connections to a member that has stopped answering. TCP takes minutes to give up a connection that a
   * firewall has forgotten, while a new one would work.
   */
  #dropIfSilent(to: NodeId, since: number, error: unknown): void {
    const isUnanswered = error instanceof Fault && (error.code === 'timedOut' || error.code === 'peerUnreachable');
    const silentMs = performance.now() - Math.max(since, this.#heardAt.get(to) ?? 0);
    if (isUnanswered && silentMs >= this.#limits.streamOpenTimeoutMs) this.drop(to);
  }

  async close(): Promise<void> {
    this.#gate.close();
    for (const connection of this.#host.getConnections()) connection.abort(new Error('this node is stopping'));
    await this.#host.stop();
  }

  async #serve(handler: OpenHandler): Promise<void> {
    const { openStreamsPerPeer } = this.#limits;
    this.#host.addEventListener('connection:open', ({ detail }) => this.#gate.admit(detail));
    const accept = this.#gate.guard(this.#protocols.bulk, (stream, connection) => {
      const from = connection.remotePeer.toString() as NodeId;
      new BytesResponder({ from, stream, handler, logger: this.#logger, meter: this.#meter }, this.#limits).start();
    });
    await this.#host.handle(this.#protocols.bulk, accept, {
      maxInboundStreams: openStreamsPerPeer,
      maxOutboundStreams: openStreamsPerPeer,
    });
    const { bulkRequests } = this.#protocols;
    const acceptRequests = this.#gate.guard(bulkRequests, (stream, connection) =>
      this.#requests.accept(stream, connection.remotePeer.toString() as NodeId),
    );
    await this.#host.handle(bulkRequests, acceptRequests);
  }

  async #openRequests(to: NodeId): Promise<Stream> {
    const signal = AbortSignal.timeout(this.#limits.dialTimeoutMs + this.#limits.streamOpenTimeoutMs);
    return await (await this.#dial(to, signal)).newStream(this.#protocols.bulkRequests, { signal });
  }

  /** Reuses an open connection, whichever side dialled it. */
  async #dial(to: NodeId, signal: AbortSignal) {
    const addresses = (this.#members.get(to) ?? []).map((text) => withPeer(multiaddr(text), to));
    if (addresses.length === 0) throw new Fault('peerUnreachable', 'the member has not reported an address for blobs');
    const timeout = AbortSignal.timeout(this.#limits.dialTimeoutMs);
    try {
      return await this.#host.dial(addresses, { signal: AbortSignal.any([signal, timeout]) });
    } catch (error) {
      signal.throwIfAborted();
      throw new Fault('peerUnreachable', 'the member cannot be reached', { cause: asError(error) });
    }
  }
}

async function listen(
  dependencies: BulkNetworkDependencies,
  address: Address,
  { gate, limits }: { readonly gate: Gate; readonly limits: NetworkLimits },
): Promise<Libp2p> {
  const host = await createLibp2p({
    ...transportOptions({ ...dependencies, gate }, limits),
    ...tcpOptions(address, []),
  });
  await startListening(host, 'bulk', address);
  return host;
}
