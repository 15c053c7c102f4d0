import type { Connection, PeerId } from '@libp2p/interface';
import type { Logger } from 'pino';
import { Counter, type Registry } from 'prom-client';
import type { BulkConnections } from '../../blobs/index.ts';
import type { ClusterHost } from '../../platform/libp2p/libp2p-host.ts';
import type { NetworkLimits } from '../../platform/libp2p/limits.ts';
import type { ClusterProtocols } from '../../platform/libp2p/protocols.ts';
import type { RpcMetrics } from '../../platform/libp2p/rpc-channel.ts';
import type { TrafficMeter } from '../../platform/libp2p/traffic.ts';
import { collectedMetrics } from '../observability/collected-metrics.ts';
import type { CopyCheck } from './copy-check.ts';
import type { NetworkStats } from './network.ts';
import { PeerSession } from './peer-session.ts';
import { type PeerFinder, Redial } from './redial.ts';

/** How often a retiring session is checked for pending requests. */
const RETIRE_POLL_MS = 20;

export interface PeerLinkDependencies {
  readonly host: ClusterHost;
  readonly peer: PeerId;
  readonly protocols: ClusterProtocols;
  readonly bulk: BulkConnections;
  readonly finder: PeerFinder;
  /** The check for copies of members. If it is null, every connection is accepted. */
  readonly copies: Pick<CopyCheck, 'accepts' | 'observePong'> | null;
  readonly meter: TrafficMeter;
  readonly rpcMetrics: RpcMetrics;
  readonly logger: Logger;
  readonly random: () => number;
  readonly onState: (state: 'up' | 'down', connection: Connection) => void;
}

/**
 * Keeps one member connected. At most one session is in use and one is being opened. Further connections stay open
 * until their dialler closes them. Each end chooses the connection for what it sends, so they need not agree.
 */
export class PeerLink {
  readonly #dependencies: PeerLinkDependencies;
  readonly #limits: NetworkLimits;
  readonly #redial: Redial;
  readonly #retiring = new Set<PeerSession>();
  /** The direction of the connection that is used if both ends dial at the same time: the smaller id's dial wins. */
  readonly #winner: 'inbound' | 'outbound';
  #current: PeerSession | null = null;
  #opening: PeerSession | null = null;
  /** How many times in a row the peer did not know this cluster's protocols. */
  #foreignAnswers = 0;
  #stopped = false;

  constructor(dependencies: PeerLinkDependencies, limits: NetworkLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
    const { host, peer, finder, logger, random } = dependencies;
    this.#winner = host.peerId.toString() < peer.toString() ? 'outbound' : 'inbound';
    this.#redial = new Redial(
      { host, peer, finder, logger, random, onConnection: (connection) => this.adopt(connection) },
      limits,
    );
  }

  /** The session on which the peer answers; null while the peer is down. */
  get session(): PeerSession | null {
    return this.#current;
  }

  /** Whether the peer belongs to another cluster now. */
  get isForeign(): boolean {
    return this.#foreignAnswers >= this.#limits.foreignAnswers;
  }

  get isKeyRefused(): boolean {
    return this.#redial.isKeyRefused;
  }

  setAddresses(addresses: readonly string[]): void {
    this.#redial.setAddresses(addresses);
  }

  start(): void {
    const { host, peer, bulk } = this.#dependencies;
    const connection = host.getConnections(peer).find((known) => known.status === 'open' && !bulk.holds(known));
    if (connection === undefined) this.#dial();
    else this.adopt(connection);
  }

  /**
   * Offers a connection to the link, which opens a session on it or ignores it. It must be called for every connection
   * with this peer except bulk connections.
   */
  adopt(connection: Connection): void {
    if (this.#stopped || connection.status !== 'open') return this.#dialIfAlone();
    const rival = this.#opening ?? this.#current;
    if (rival?.connection === connection || this.#current?.connection === connection) return;
    if (rival !== null && rival.connection.status === 'open' && !this.#replaces(connection, rival)) {
      if (connection.direction === 'outbound') connection.abort(new Error('a duplicate connection'));
      return;
    }
    this.#redial.stop();
    this.#discardOpening(new Error('a newer connection replaced it'));
    this.#open(connection);
  }

  /** Ends the session after pending responses are sent. The caller closes or aborts the connections. */
  stop(reason: Error): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#redial.stop();
    for (const session of [this.#opening, ...this.#retiring]) session?.end(reason);
    this.#opening = null;
    this.#retiring.clear();
    const current = this.#current;
    this.#current = null;
    if (current === null) return;
    current.end(reason);
    this.#dependencies.onState('down', current.connection);
  }

  #dial(): void {
    if (this.#stopped) return;
    this.#redial.start(
      this.#winner === 'outbound' ? 0 : this.#limits.politeDialMs * (0.5 + this.#dependencies.random()),
    );
  }

  #dialIfAlone(): void {
    if (this.#current === null && this.#opening === null) this.#dial();
  }

  /**
   * Whether a new connection replaces the current one. A peer with a working connection does not dial, so a newer
   * connection means that the older one is closed at the other end. The exception is when both ends dialled at the same
   * time: then `#winner` decides.
   */
  #replaces(connection: Connection, rival: PeerSession): boolean {
    const race =
      connection.direction !== rival.connection.direction &&
      performance.now() - rival.openedAt < this.#limits.simultaneousMs;
    return !race || connection.direction === this.#winner;
  }

  #open(connection: Connection): void {
    const { protocols, copies, meter, rpcMetrics, logger, random } = this.#dependencies;
    const session: PeerSession = new PeerSession(
      {
        connection,
        protocols,
        meter,
        rpcMetrics,
        logger,
        random,
        onReady: () => void this.#ready(session),
        onPong: (body) => copies?.observePong(connection, body),
        onForeign: () => this.#foreign(),
        onDead: (reason) => this.#dead(session, reason),
      },
      this.#limits,
    );
    this.#opening = session;
  }

  #foreign(): void {
    this.#foreignAnswers += 1;
    if (this.#foreignAnswers !== this.#limits.foreignAnswers) return;
    const peer = this.#dependencies.peer.toString();
    this.#dependencies.logger.error(
      { peer },
      'a member belongs to another cluster now, because that cluster was recovered or restored; ' +
        'to move this node to it, use `quorate rejoin`',
    );
  }

  async #ready(session: PeerSession): Promise<void> {
    const isAccepted = (await this.#dependencies.copies?.accepts(session.connection)) ?? true;
    if (!isAccepted || this.#opening !== session) return;
    this.#opening = null;
    this.#foreignAnswers = 0;
    this.#redial.reset();
    const before = this.#current;
    this.#current = session;
    if (before === null) this.#dependencies.onState('up', session.connection);
    else this.#retire(before);
  }

  #dead(session: PeerSession, reason: Error): void {
    session.connection.abort(reason);
    this.#retiring.delete(session);
    if (this.#opening === session) this.#opening = null;
    if (this.#current === session) this.#lost(session, reason);
    this.#dialIfAlone();
  }

  #lost(session: PeerSession, reason: Error): void {
    this.#current = null;
    session.end(reason);
    session.connection.abort(reason);
    const { host, peer, bulk, logger, onState } = this.#dependencies;
    // The bulk connections of the peer have failed too, or will. Their readers must not wait for that, and the next
    // dial must not reuse one of them.
    bulk.drop(peer, reason);
    for (const connection of host.getConnections(peer)) if (bulk.holds(connection)) connection.abort(reason);
    logger.debug({ peer: peer.toString(), reason: reason.message }, 'lost the session with a member');
    onState('down', session.connection);
  }

  #discardOpening(reason: Error): void {
    const opening = this.#opening;
    this.#opening = null;
    if (opening !== null) this.#drop(opening, reason);
  }

  /** Retires the older of two sessions. Its pending requests may still be answered. */
  #retire(session: PeerSession): void {
    this.#retiring.add(session);
    const startedAt = performance.now();
    const check = setInterval(() => {
      const late = performance.now() - startedAt > this.#limits.retireMs;
      if (this.#retiring.has(session) && session.inflight > 0 && !late) return;
      clearInterval(check);
      if (this.#stopped) return;
      this.#drop(session, new Error('a newer connection replaced it'));
    }, RETIRE_POLL_MS);
  }

  /** Ends a session. Only the end that dialled closes the connection, because the other end may still send on it. */
  #drop(session: PeerSession, reason: Error): void {
    this.#retiring.delete(session);
    session.end(reason);
    if (session.connection.direction === 'outbound') session.connection.abort(reason);
  }
}

/** Metrics of the connected members and of connection changes. */
export class LinkMetrics {
  readonly #changes: Counter<'state'> | null;

  constructor(registry: Registry | undefined, stats: () => NetworkStats) {
    this.#changes = null;
    if (registry === undefined) return;
    const { gauge } = collectedMetrics(registry);
    gauge('quorate_p2p_members', 'Other members that this node keeps a connection to.', () => stats().members);
    gauge('quorate_p2p_connected_members', 'Other members that respond.', () => stats().connected);
    this.#changes = new Counter({
      name: 'quorate_p2p_connectivity_changes_total',
      help: 'Connections to members that came up or went down; more ups than members indicate reconnects.',
      labelNames: ['state'],
      registers: [registry],
    });
  }

  changed(state: 'up' | 'down'): void {
    this.#changes?.inc({ state });
  }
}
