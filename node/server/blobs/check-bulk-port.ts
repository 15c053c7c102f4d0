import type { NodeWarnings } from '../../platform/node-warnings.ts';
import type { BlobClient } from './blob-client.ts';

/**
 * The blob thread takes a free port if the configured one is in use, and a firewall may block that. Call it only when
 * there are other members: it makes the thread listen.
 * @param port the configured one; 0 for any
 * @throws as `bulkAddresses`
 */
export async function checkBulkPort(
  {
    blobs,
    warnings,
  }: { readonly blobs: Pick<BlobClient, 'bulkAddresses'>; readonly warnings: Pick<NodeWarnings, 'set'> },
  port: number,
): Promise<void> {
  if (port === 0) return;
  const { addresses } = await blobs.bulkAddresses();
  const used = Number(/\/tcp\/(\d+)/.exec(addresses[0] ?? '')?.[1] ?? port);
  const detail = `the port ${port} of --bulk was in use, so other members must reach the port ${used} for blobs`;
  warnings.set('bulkPortInUse', used === port ? null : detail);
}
