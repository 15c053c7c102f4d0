import { randomBytes } from 'node:crypto';

/** Size of the key that all nodes of a cluster share. */
export const CLUSTER_KEY_BYTES = 32;

/** The key with which a node dials, and during a rotation others that it also accepts. */
export type NetworkKeys = readonly [Uint8Array, ...Uint8Array[]];

/** One key, or a function that is asked for each connection. */
export type ClusterKeySource = Uint8Array | (() => NetworkKeys);

export function createClusterKey(): Uint8Array {
  return randomBytes(CLUSTER_KEY_BYTES);
}
