import { randomBytes } from 'node:crypto';

/** The size of the key that all nodes of a cluster share. */
export const CLUSTER_KEY_BYTES = 32;

/** The key with which a node dials, followed during a rotation by the other keys that it accepts. */
export type NetworkKeys = readonly [Uint8Array, ...Uint8Array[]];

/** One key, or a function that is called for each connection to get the current keys. */
export type ClusterKeySource = Uint8Array | (() => NetworkKeys);

export function createClusterKey(): Uint8Array {
  return randomBytes(CLUSTER_KEY_BYTES);
}
