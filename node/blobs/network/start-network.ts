import type { Logger } from 'pino';
import type { NodeId } from '../../../src/base/ids.ts';
import type { ClusterKeySource } from '../../platform/libp2p/cluster-key.ts';
import type { BulkHandlers, BulkNetwork } from './bulk-network.ts';

/** The configuration of the bulk network, which listens once there are other members. */
export interface BulkSettings {
  readonly self: NodeId;
  /** The node's private key, encoded by `encodeNodeKey`. */
  readonly privateKey: Uint8Array;
  /**
   * The cluster key. A function cannot be sent to the blob thread, so `LazyNetwork` gets a value and replaces it with a
   * function that returns the current keys.
   */
  readonly clusterKey: ClusterKeySource;
  readonly clusterId: string;
  readonly listen: { readonly host: string; readonly port: number };
  readonly advertise: readonly string[];
}

/** What the blob store needs of `BulkNetwork`. */
export type BlobNetwork = Pick<
  BulkNetwork,
  'addresses' | 'setMembers' | 'drop' | 'open' | 'request' | 'close' | 'bytesSent' | 'bytesReceived'
>;
export type StartNetwork = (settings: BulkSettings, logger: Logger, handlers: BulkHandlers) => Promise<BlobNetwork>;

/** Starts the bulk network. libp2p is imported only here, because loading it takes half a second. */
export async function startNetwork(
  settings: BulkSettings,
  logger: Logger,
  handlers: BulkHandlers,
): Promise<BlobNetwork> {
  const [{ BulkNetwork: Network }, { decodeNodeKey }] = await Promise.all([
    import('./bulk-network.ts'),
    import('../../platform/libp2p/identity.ts'),
  ]);
  const { clusterKey, clusterId, listen, advertise } = settings;
  const privateKey = decodeNodeKey(settings.privateKey);
  return await Network.start({ logger, privateKey, clusterKey, clusterId }, { listen, advertise }, handlers);
}
