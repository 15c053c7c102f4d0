import type { Connection, ConnectionGater, Stream, StreamHandler, Topology } from '@libp2p/interface';
import type { Logger } from 'pino';
import { Counter, type Registry } from 'prom-client';
import type { NodeId } from '../../../src/base/ids.ts';
import type { NetworkLimits } from './limits.ts';

/** The part of libp2p's registrar with which services register their protocols. */
export interface ProtocolRegistrar {
  handle(protocol: string, handler: StreamHandler, options?: object): Promise<void>;
  register(protocol: string, topology: Topology, options?: object): Promise<string>;
}

/**
 * Admits members only. A stranger is a peer that has the cluster key but is not a member (yet). Strangers may identify
 * themselves and ask to join. All their other streams are refused and counted, and their connections are closed after a
 * while.
 */
export class Gate {
  readonly #logger: Logger;
  readonly #limits: NetworkLimits;
  readonly #refusals: Counter<'what'> | null;
  readonly #strangers = new Map<Connection, NodeJS.Timeout>();
  readonly #topologies = new Set<Topology>();
  #members: ReadonlySet<string> = new Set();
  #refused = 0;
  #joining = 0;

  constructor(
    dependencies: { readonly logger: Logger; readonly registry: Registry | undefined },
    limits: NetworkLimits,
  ) {
    this.#logger = dependencies.logger;
    this.#limits = limits;
    this.#refusals =
      dependencies.registry === undefined
        ? null
        : new Counter({
            name: 'quorate_p2p_refused_total',
            help: 'Refused streams and connections of nodes that are not members.',
            labelNames: ['what'],
            registers: [dependencies.registry],
          });
  }

  get refused(): number {
    return this.#refused;
  }

  isMember(peer: string): peer is NodeId {
    return this.#members.has(peer);
  }

  setMembers(members: ReadonlySet<string>): void {
    this.#members = members;
    for (const [connection, timer] of this.#strangers) {
      if (!members.has(connection.remotePeer.toString())) continue;
      clearTimeout(timer);
      this.#strangers.delete(connection);
    }
  }

  connectionGater(): ConnectionGater {
    return {
      denyDialPeer: (peer) => this.#joining === 0 && !this.isMember(peer.toString()),
      denyInboundEncryptedConnection: (peer) => this.#exceedsStrangerLimit(peer.toString()),
    };
  }

  /** Allows dialling peers that are not members while `task` runs. */
  async whileJoining<Result>(task: () => Promise<Result>): Promise<Result> {
    this.#joining += 1;
    try {
      return await task();
    } finally {
      this.#joining -= 1;
    }
  }

  /** Closes the connection of a stranger after a while, unless it becomes a member. */
  admit(connection: Connection): void {
    if (this.isMember(connection.remotePeer.toString()) || this.#strangers.has(connection)) return;
    const timer = setTimeout(() => {
      this.#strangers.delete(connection);
      connection.abort(new Error('not a member'));
    }, this.#limits.strangerGraceMs);
    this.#strangers.set(connection, timer);
    connection.addEventListener('close', () => {
      clearTimeout(timer);
      this.#strangers.delete(connection);
    });
  }

  dropStrangers(): void {
    for (const connection of this.#strangers.keys()) connection.abort(new Error('not a member'));
  }

  /** Wraps the handler of a protocol so that it refuses the streams of strangers. */
  guard(protocol: string, handler: StreamHandler): StreamHandler {
    return (stream: Stream, connection: Connection) => {
      const from = connection.remotePeer.toString();
      if (this.isMember(from)) return handler(stream, connection);
      this.#count('stream');
      this.#logger.debug({ from, protocol }, 'refused a stream from a node that is not a member');
      stream.abort(new Error('not a member'));
    };
  }

  /**
   * Wraps the registrar for a service that registers protocols of its own, so that its streams are guarded. The service
   * is notified of a peer not when that connects but when `introduce` is called, after both sides have recognised each
   * other as members.
   */
  guardRegistrar<Registrar extends ProtocolRegistrar>(registrar: Registrar): Registrar {
    const handle: ProtocolRegistrar['handle'] = (protocol, handler, options) =>
      registrar.handle(protocol, this.guard(protocol, handler), options);
    const register: ProtocolRegistrar['register'] = (protocol, topology, options) => {
      this.#topologies.add(topology);
      return registrar.register(protocol, { onDisconnect: (peer) => topology.onDisconnect?.(peer) }, options);
    };
    return new Proxy(registrar, {
      get(target, name) {
        if (name === 'handle') return handle;
        if (name === 'register') return register;
        const value: unknown = Reflect.get(target, name);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
  }

  /** Notifies the guarded services that a member is connected. */
  introduce(connection: Connection): void {
    for (const topology of this.#topologies) void topology.onConnect?.(connection.remotePeer, connection);
  }

  /** Notifies the guarded services that a member is no longer connected. */
  withdraw(connection: Connection): void {
    for (const topology of this.#topologies) void topology.onDisconnect?.(connection.remotePeer);
  }

  close(): void {
    for (const timer of this.#strangers.values()) clearTimeout(timer);
    this.#strangers.clear();
  }

  #exceedsStrangerLimit(peer: string): boolean {
    if (this.isMember(peer) || this.#strangers.size < this.#limits.maxStrangers) return false;
    this.#count('connection');
    return true;
  }

  #count(what: 'stream' | 'connection'): void {
    this.#refused += 1;
    this.#refusals?.inc({ what });
  }
}
