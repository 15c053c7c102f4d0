/**
 * All limits of the peer-to-peer network. They are internal; `createPeerNetwork` accepts overrides, mostly for tests.
 */
export const NETWORK_LIMITS = {
  /**
   * The maximum number of connections of all kinds at one node. A member uses up to three: control, bulk and a
   * duplicate after a race.
   */
  maxConnections: 4096,
  /**
   * The maximum number of inbound connections per second from one remote host. With libp2p's default of 5, the sixth
   * node of a machine is reset.
   */
  inboundConnectionsPerSecond: 512,
  maxPendingInboundConnections: 512,
  maxParallelDials: 64,
  maxDialQueue: 2048,
  maxAddressesPerDial: 16,
  dialTimeoutMs: 6000,
  addressDialTimeoutMs: 3000,
  upgradeTimeoutMs: 5000,
  streamOpenTimeoutMs: 3000,

  /** The maximum number of streams of one protocol on one connection, except for those of `open()`. */
  streamsPerProtocol: 64,
  streamsPerConnection: 1024,
  /** The maximum number of concurrent `open()` streams to one peer, and also from one peer. */
  openStreamsPerPeer: 512,

  /**
   * The flow-control window of a stream: the maximum unread bytes in transit. It must be below `readBufferBytes`. A
   * full window may arrive in one turn of the event loop, which delays consensus: with 1 MiB, a request next to one
   * busy stream took four times as long.
   */
  streamWindowBytes: 256 * 1024,
  /** libp2p resets a stream that has more unread bytes. */
  readBufferBytes: 4 * 1024 * 1024,

  raftFrameBytes: 32 * 1024 * 1024,
  raftBufferBytes: 64 * 1024 * 1024,
  rpcFrameBytes: 32 * 1024 * 1024,
  rpcBufferBytes: 64 * 1024 * 1024,
  /** The maximum number of unanswered requests on one stream, enforced on both sides. */
  rpcInflight: 8192,
  /** The maximum size of an `open()` request. `chunkBytes` is that of one chunk of its answer. */
  openRequestBytes: 256 * 1024,
  chunkBytes: 64 * 1024,
  /** The number of received but unread bytes above which a stream is paused. */
  unreadChunkBytes: 512 * 1024,
  joinFrameBytes: 256 * 1024,
  joinTimeoutMs: 30_000,
  joinsInflight: 32,

  /** The time between two pings. A member that does not answer `missedPings` of them in a row is considered down. */
  pingIntervalMs: 1000,
  missedPings: 3,
  /** A member must answer on the control stream within this time of the connection. */
  sessionReadyTimeoutMs: 5000,
  /**
   * The time limit for checking whether two processes run with the same member id. The check may wait
   * `streamOpenTimeoutMs` for each of them.
   */
  copyCheckMs: 10_000,
  positionBytes: 4096,
  /**
   * A member that is still starting supports no protocols for a moment. After this many such answers, the peer is
   * considered to be of another cluster.
   */
  foreignAnswers: 6,
  /** After this many failed handshakes, a member is considered to have another cluster key. */
  failedHandshakes: 2,
  redialMinMs: 100,
  redialMaxMs: 3000,
  reopenMinMs: 20,
  reopenMaxMs: 1000,
  /** The connection is closed after this many consecutive failures to open a stream. */
  reopenTries: 8,
  /**
   * When two nodes would dial each other at the same moment, one of them waits about this long and usually finds itself
   * connected.
   */
  politeDialMs: 150,
  /**
   * When both sides open a connection within this time, it counts as a race, and the peer ids decide which one is kept.
   */
  simultaneousMs: 3000,
  /** How long a duplicate connection may finish its streams. */
  retireMs: 5000,
  bulkIdleMs: 30_000,

  /**
   * The number of consecutive failed dials before the DHT is queried for newer addresses. `lookupIntervalMs` is the
   * minimum time between two queries.
   */
  dialsBeforeLookup: 3,
  lookupIntervalMs: 5000,
  lookupTimeoutMs: 3000,

  /**
   * The maximum number of connections of peers that have the cluster key but are not members. `strangerGraceMs` is how
   * long they may stay, which must exceed the duration of a join.
   */
  maxStrangers: 32,
  strangerGraceMs: 45_000,

  gossipMessageBytes: 64 * 1024,
  gossipBufferBytes: 1024 * 1024,
  /** The heartbeat of gossipsub. It only maintains indirect paths: connected members get each message at once. */
  gossipHeartbeatMs: 3000,
  gossipScoreDecayMs: 60_000,
  gossipRepairMs: 1000,

  dhtQueryIntervalMs: 10 * 60_000,
  closeTimeoutMs: 400,
} as const;

export type NetworkLimits = { readonly [Name in keyof typeof NETWORK_LIMITS]: number };

export function withLimits(changed: Partial<NetworkLimits>): NetworkLimits {
  return { ...NETWORK_LIMITS, ...changed };
}
