import { FIRST_LEVEL } from '../../../../src/base/features.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';

/**
 * Reads the level of the cluster. A member of version 0.4 does not report it, so the result may be too low, but never
 * too high.
 */
export async function readClusterLevel(client: QuorateClient, signal?: AbortSignal): Promise<number> {
  const { clusterLevel = FIRST_LEVEL } = await client.call('GET /v1/tokens/self', { signal });
  return clusterLevel;
}
