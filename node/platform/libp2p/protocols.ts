/**
 * A channel for requests between members. `control` carries proposals and reads for the leader, and forwarded joins.
 * `dispatch` carries leases, assignments and cancellations.
 */
export type Channel = 'control' | 'dispatch';

/** The protocol names of one cluster. They contain the cluster id, so nodes of another cluster support none of them. */
export interface ClusterProtocols {
  readonly raft: string;
  readonly channels: Readonly<Record<Channel, string>>;
  readonly bytes: string;
  /** The protocol of streams that are used in both directions. Members of version 0.1 do not support it. */
  readonly duplex: string;
  /** This protocol and `bulkRequests` are used only by the separate hosts for blobs. */
  readonly bulk: string;
  readonly bulkRequests: string;
  readonly join: string;
  /**
   * The protocol that distinguishes a member from a copy of it with the same id. Members before 0.5 do not support it.
   */
  readonly position: string;
  readonly kad: string;
  readonly capacityTopic: string;
}

export function clusterProtocols(clusterId: string): ClusterProtocols {
  const name = (part: string): string => `/quorate/${clusterId}/${part}/1`;
  return {
    raft: name('raft'),
    channels: { control: name('control'), dispatch: name('dispatch') },
    bytes: name('bytes'),
    duplex: name('duplex'),
    bulk: name('bulk'),
    bulkRequests: name('bulk-requests'),
    join: name('join'),
    position: name('position'),
    kad: name('kad'),
    capacityTopic: name('capacity'),
  };
}
