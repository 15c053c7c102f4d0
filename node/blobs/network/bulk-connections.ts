import type { Connection, PeerId } from '@libp2p/interface';
import { abortable } from '../../../src/async/wait.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { ClusterHost } from '../../platform/libp2p/libp2p-host.ts';
import type { NetworkLimits } from '../../platform/libp2p/limits.ts';

interface Bulk {
  readonly connection: Promise<Connection>;
  streams: number;
  idle: NodeJS.Timeout | null;
}

export interface BulkLease {
  readonly connection: Connection;
  release(): void;
}

/**
 * Logs, snapshots and blobs use TCP connections of their own, so that heartbeats never queue after them. Connections
 * are dialled on first use and kept for a while. If a peer cannot be dialled, the control connection is used instead.
 */
export class BulkConnections {
  readonly #host: ClusterHost;
  readonly #limits: NetworkLimits;
  readonly #bulks = new Map<string, Bulk>();
  readonly #known = new WeakSet<Connection>();

  constructor(dependencies: { readonly host: ClusterHost }, limits: NetworkLimits) {
    this.#host = dependencies.host;
    this.#limits = limits;
  }

  /** Returns whether this is a bulk connection, which never carries control streams. */
  holds(connection: Connection): boolean {
    return this.#known.has(connection);
  }

  /** Marks a connection that the peer uses for bulk data. */
  mark(connection: Connection): void {
    this.#known.add(connection);
  }

  /**
   * Returns a connection to the peer for one stream. The caller must release the lease.
   * @throws Fault `overloaded`, `peerUnreachable`
   */
  async lease(peer: PeerId, control: Connection, signal: AbortSignal): Promise<BulkLease> {
    const bulk = this.#connectionTo(peer, control);
    if (bulk.streams >= this.#limits.openStreamsPerPeer) throw new Fault('overloaded', 'too many streams to this peer');
    bulk.streams += 1;
    if (bulk.idle !== null) clearTimeout(bulk.idle);
    bulk.idle = null;
    const release = once(() => this.#release(peer, bulk));
    try {
      const connection = await abortable(bulk.connection, signal);
      return { connection, release };
    } catch (error) {
      release();
      throw error;
    }
  }

  drop(peer: PeerId, reason: Error): void {
    const bulk = this.#bulks.get(peer.toString());
    if (bulk === undefined) return;
    this.#forget(peer, bulk);
    void bulk.connection.then(
      (connection) => connection.abort(reason),
      () => {},
    );
  }

  #connectionTo(peer: PeerId, control: Connection): Bulk {
    const key = peer.toString();
    const known = this.#bulks.get(key);
    if (known !== undefined) return known;
    const bulk: Bulk = { connection: this.#dial(peer, control), streams: 0, idle: null };
    this.#bulks.set(key, bulk);
    bulk.connection.then(
      (connection) => {
        if (connection.status !== 'open') this.#forget(peer, bulk);
        else connection.addEventListener('close', () => this.#forget(peer, bulk));
      },
      () => this.#forget(peer, bulk),
    );
    return bulk;
  }

  async #dial(peer: PeerId, control: Connection): Promise<Connection> {
    // The address of an outbound control connection is known to work; the source address of an inbound one is not.
    const target = control.direction === 'outbound' ? control.remoteAddr : peer;
    try {
      const connection = await this.#host.dial(target, {
        force: true,
        signal: AbortSignal.timeout(this.#limits.addressDialTimeoutMs),
      });
      if (connection === control) return control;
      this.#known.add(connection);
      return connection;
    } catch (error) {
      if (control.status === 'open') return control;
      throw new Fault('peerUnreachable', 'the peer cannot be dialled', { cause: error });
    }
  }

  #release(peer: PeerId, bulk: Bulk): void {
    bulk.streams -= 1;
    if (bulk.streams > 0 || this.#bulks.get(peer.toString()) !== bulk) return;
    bulk.idle = setTimeout(() => void this.#closeIdle(peer, bulk), this.#limits.bulkIdleMs);
    bulk.idle.unref();
  }

  async #closeIdle(peer: PeerId, bulk: Bulk): Promise<void> {
    this.#forget(peer, bulk);
    try {
      const connection = await bulk.connection;
      // No other lease can use this connection: its entry was removed.
      if (this.#known.has(connection)) await connection.close();
    } catch {
      // The connection is closed either way.
    }
  }

  #forget(peer: PeerId, bulk: Bulk): void {
    if (bulk.idle !== null) clearTimeout(bulk.idle);
    if (this.#bulks.get(peer.toString()) === bulk) this.#bulks.delete(peer.toString());
  }
}

function once(action: () => void): () => void {
  let done = false;
  return () => {
    if (done) return;
    done = true;
    action();
  };
}
