import { Counter, type Registry } from 'prom-client';
import type { BucketStatus } from '../../blobs/index.ts';
import { collectedMetrics, oncePerScrape } from '../observability/collected-metrics.ts';

type Figure = 'blobs' | 'bytes' | 'spaceBytes' | 'damagedBlobs' | 'bytesWritten' | 'bytesRead';

/**
 * Registers the metrics of the bucket.
 * @param readStatus resolves with null in a cluster without a bucket, whose metrics are then 0
 */
export function registerBucketMetrics(registry: Registry, readStatus: () => Promise<BucketStatus | null>): void {
  const { gauge, counter } = collectedMetrics(registry);
  const status = oncePerScrape(readStatus);
  const read = (figure: Figure) => async (): Promise<number> => (await status())?.[figure] ?? 0;
  gauge('quorate_bucket_blobs', 'Blobs in the bucket, without those that are about to be deleted.', read('blobs'));
  gauge('quorate_bucket_bytes', 'Bytes of those blobs.', read('bytes'));
  gauge('quorate_bucket_space_bytes', 'Space that the blobs in the bucket may use; 0 without one.', read('spaceBytes'));
  gauge('quorate_bucket_damaged_blobs', 'Blobs whose objects are missing or damaged.', read('damagedBlobs'));
  gauge(
    'quorate_bucket_uploaded_timestamp_seconds',
    'All blobs that this node had at this time are in the bucket; 0 until that is known.',
    async () => ((await status())?.uploadedUntil ?? 0) / 1000,
  );
  counter('quorate_bucket_written_bytes_total', 'Bytes that this node wrote to the bucket.', read('bytesWritten'));
  counter('quorate_bucket_read_bytes_total', 'Bytes that this node read from the bucket.', read('bytesRead'));
  new Counter({
    name: 'quorate_bucket_requests_total',
    help: 'Requests of this node to the bucket. Retries, the parts of an upload and the pages of a list do not count.',
    labelNames: ['kind'],
    registers: [registry],
    async collect() {
      const requests = (await status())?.requests ?? {};
      this.reset();
      for (const [kind, count] of Object.entries<number>({ ...requests })) this.inc({ kind }, count);
    },
  });
}
