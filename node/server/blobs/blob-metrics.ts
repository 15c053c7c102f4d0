import type { Registry } from 'prom-client';
import type { BlobFigures } from '../../blobs/index.ts';
import { collectedMetrics } from '../observability/collected-metrics.ts';

/**
 * Registers the metrics of the blob store.
 * @param blobs is queried once per scrape
 */
export function registerBlobMetrics(registry: Registry, blobs: { figures(): Promise<BlobFigures> }): void {
  const { gauge, counter } = collectedMetrics(registry);
  let pending: Promise<BlobFigures> | null = null;
  const read = (field: keyof BlobFigures) => async (): Promise<number> => {
    pending ??= blobs.figures().finally(() => (pending = null));
    return (await pending)[field];
  };
  gauge('quorate_blobs', 'Blobs on the disk of this node.', read('blobs'));
  gauge('quorate_blob_bytes', 'Bytes of the blobs on the disk of this node.', read('bytes'));
  gauge('quorate_blob_space_bytes', 'Space that the blobs of this node may use.', read('capacityBytes'));
  counter('quorate_blobs_evicted_total', 'Blobs that were removed to free space.', read('evicted'));
  counter('quorate_blobs_damaged_total', 'Blobs of this node that were found damaged.', read('damaged'));
  counter('quorate_blob_scrubbed_bytes_total', 'Bytes read to verify stored blobs.', read('scrubbedBytes'));
  counter('quorate_blob_copies_made_total', 'Copies of new blobs made on other members.', read('copied'));
  counter('quorate_blob_repairs_total', 'Copies made on other members to replace missing ones.', read('repaired'));
  counter('quorate_blobs_mended_total', 'Lost or damaged blobs of this node that were restored.', read('restored'));
  counter(
    'quorate_blobs_surplus_removed_total',
    'Copies that were removed because enough other members have one.',
    read('surplusRemoved'),
  );
  gauge('quorate_blob_copies_missing', 'Blobs of this node that lack a copy on another member.', read('copiesMissing'));
  counter('quorate_blob_remote_reads_total', 'Reads of blobs that this node does not store.', read('readElsewhere'));
  counter('quorate_blob_sent_bytes_total', 'Bytes sent to members over the bulk network.', read('bytesSent'));
  counter(
    'quorate_blob_received_bytes_total',
    'Bytes received from members over the bulk network.',
    read('bytesReceived'),
  );
}
