import type { Logger } from 'pino';
import type { Registry } from 'prom-client';
import type { NodeId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { NodeWarnings } from '../../platform/node-warnings.ts';
import type { PeerNetwork } from '../p2p/network.ts';
import type { Replica } from '../replica/replica.ts';
import type { ClusterClock } from './cluster-clock.ts';

/**
 * What all parts of a running member share. Their constructors take it first, then their collaborators, then options.
 */
export interface Member {
  readonly self: NodeId;
  readonly replica: Replica;
  readonly network: PeerNetwork;
  /** The time that this member writes to the log while it leads. */
  readonly clock: ClusterClock;
  /** The time of this machine. */
  readonly now: () => Timestamp;
  /** Milliseconds of a monotonic clock, for durations. */
  readonly monotonicNow: () => number;
  readonly logger: Logger;
  /** The metrics of this member. */
  readonly registry: Registry;
  readonly warnings: NodeWarnings;
  /** Ends the node because of a bug or of a fault that it cannot survive. */
  readonly fatal: (error: unknown) => void;
}
