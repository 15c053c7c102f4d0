import type { Logger } from 'pino';
import type { NodeId } from '../../../src/base/ids.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';
import type { BucketAccess, BucketLog } from '../api/bucket.ts';
import type { LocalStore } from '../local/local-store.ts';
import type { Holders } from '../peers/holders.ts';
import type { Peers } from '../peers/peers.ts';
import type { RetentionDependencies } from './bucket-retention.ts';
import type { CatalogTable } from './catalog-table.ts';
import type { VerificationDependencies } from './verification.ts';

/** What a bucket and its upkeep need from the rest of the member. */
export interface BucketDependencies
  extends
    Pick<RetentionDependencies, 'needed' | 'quotas' | 'releaseNames'>,
    Pick<VerificationDependencies, 'readFolder' | 'exists'> {
  readonly self: NodeId;
  readonly local: LocalStore;
  readonly peers: Pick<Peers, 'readSegment' | 'rewriteJournal'>;
  readonly holders: Pick<Holders, 'members' | 'reachable' | 'accepting'>;
  /** The number of client puts and reads in progress. */
  readonly active: () => number;
  readonly log: BucketLog;
  readonly table: CatalogTable;
  /** Creates a client for the bucket, without sending a request. */
  readonly connect: (access: BucketAccess) => Promise<StorageTarget>;
  /** Returns 20 random hexadecimal digits. */
  readonly randomDigits: () => string;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}
