import type { Duplex } from 'node:stream';
import type { NodeId } from '../../../src/base/ids.ts';
import type { Channel } from '../../platform/libp2p/protocols.ts';

export type ConnectHandler = (from: NodeId, body: Uint8Array, stream: Duplex) => void;

/**
 * The interface of the peer-to-peer network for the rest of the node. Implemented by the libp2p host in this folder.
 * Only members reach the handlers, except `join`. Every peer on the network has the cluster's key (pnet).
 */
export interface PeerNetwork {
  readonly self: NodeId;
  /** Returns the configured or bound multiaddrs under which peers reach this node. */
  addresses(): readonly string[];
  /**
   * Sets the other members and their last known addresses. A connection to each is opened and kept, and reopened with
   * jitter. Connections of other peers are closed, and their streams refused.
   */
  setMembers(members: ReadonlyMap<NodeId, readonly string[]>): void;
  /** Closes the connections of nodes that are not members. */
  dropStrangers(): void;
  connected(): readonly NodeId[];
  /** Returns the members that now belong to another cluster, because a recovery has excluded this node. */
  foreign(): readonly NodeId[];
  /** Returns the members that seem to have another cluster key. Any program at their address can cause this. */
  refusingKey(): readonly NodeId[];
  /** Adds a listener that is called whenever a member connects or disconnects. */
  onConnectivity(listener: (peer: NodeId, state: 'up' | 'down') => void): void;

  /**
   * Sends a frame on the long-lived Raft stream without waiting. Returns `dropped` if there is no stream or its buffer
   * is full.
   */
  sendRaft(to: NodeId, frame: Uint8Array): 'sent' | 'dropped';
  onRaft(handler: (from: NodeId, frame: Uint8Array) => void): void;

  /**
   * Sends a request over the long-lived stream of a channel. Many requests can be in progress.
   * @throws Fault `peerUnreachable` when there is no stream or it broke (the outcome is then unknown), `timedOut`,
   *   `overloaded`; a Rejection or Fault of the handler is thrown here with its code.
   */
  request(to: NodeId, channel: Channel, body: Uint8Array, options: { readonly timeoutMs: number }): Promise<Uint8Array>;
  /** Sets the handler of a channel. The first handler is permanent. */
  handle(channel: Channel, handler: (from: NodeId, body: Uint8Array) => Promise<Uint8Array>): void;

  /**
   * Opens a separate stream to a peer and yields what its handler yields, with end-to-end back-pressure. Logs,
   * snapshots and blobs travel this way. An error of the handler is thrown here with its code.
   */
  open(to: NodeId, body: Uint8Array, signal: AbortSignal): AsyncIterable<Uint8Array>;
  handleOpen(handler: (from: NodeId, body: Uint8Array, signal: AbortSignal) => AsyncIterable<Uint8Array>): void;

  /**
   * Opens a separate stream that both sides read and write, with back-pressure. It begins with the request.
   * @throws Fault `peerUnreachable`, `overloaded`; Rejection `needsUpgrade` when the member is of an earlier version
   */
  connect(to: NodeId, body: Uint8Array, signal: AbortSignal): Promise<Duplex>;
  /** Sets the handler for the streams of `connect`. The handler owns each stream and must close it. */
  handleConnect(handler: ConnectHandler): void;

  /** Publishes this node's capacity. Delivery is not guaranteed, and the newest advert wins. */
  publishCapacity(advert: Uint8Array): void;
  onCapacity(handler: (from: NodeId, advert: Uint8Array) => void): void;

  /** Sets the handler for requests from nodes that are not members yet. Its result or Rejection is sent back. */
  onJoin(handler: (from: NodeId, body: Uint8Array) => Promise<Uint8Array>): void;
  /**
   * Asks the given addresses, one after another, to let this node in.
   * @throws Rejection `joinRefused` and others as the member answered; Fault `peerUnreachable` when none was reached,
   *   with a message that distinguishes a wrong key from an address where no node listens, if possible.
   */
  join(addresses: readonly string[], body: Uint8Array): Promise<Uint8Array>;

  /** Returns the data for `/readyz` and the metrics. */
  stats(): NetworkStats;
  close(): Promise<void>;
}

export interface NetworkStats {
  readonly members: number;
  readonly connected: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  readonly framesDropped: number;
}
