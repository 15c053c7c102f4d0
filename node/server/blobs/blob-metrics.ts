import { Counter, Gauge, type Registry } from 'prom-client';
import type { BlobFigures } from '../../blobs/api/blob-store.ts';

/** @param blobs queried once per scrape */
export function registerBlobMetrics(registry: Registry, blobs: { figures(): Promise<BlobFigures> }): void {
  const registers = [registry];
  let asked: Promise<BlobFigures> | null = null;
  const figures = (): Promise<BlobFigures> =>
    (asked ??= blobs.figures().finally(() => {
      asked = null;
    }));
  const gauge = (name: string, help: string, read: (figures: BlobFigures) => number): void => {
    new Gauge({
      name,
      help,
      registers,
      async collect() {
        this.set(read(await figures()));
      },
    });
  };
  const counter = (name: string, help: string, read: (figures: BlobFigures) => number): void => {
    new Counter({
      name,
      help,
      registers,
      async collect() {
        const value = read(await figures());
        this.reset();
        this.inc(value);
      },
    });
  };
  gauge('quorate_blobs', 'Blobs on the disk of this node.', (figures) => figures.blobs);
  gauge('quorate_blob_bytes', 'Bytes of the blobs on the disk of this node.', (figures) => figures.bytes);
  gauge('quorate_blob_space_bytes', 'Space that the blobs of this node may use.', (figures) => figures.capacityBytes);
  counter('quorate_blobs_evicted_total', 'Blobs that were removed to free space.', (figures) => figures.evicted);
  counter('quorate_blobs_damaged_total', 'Blobs of this node that were found damaged.', (figures) => figures.damaged);
  counter(
    'quorate_blob_scrubbed_bytes_total',
    'Bytes read to verify stored blobs.',
    (figures) => figures.scrubbedBytes,
  );
  counter('quorate_blob_copies_made_total', 'Copies of new blobs made at other members.', (figures) => figures.copied);
  counter(
    'quorate_blob_repairs_total',
    'Copies made at other members to replace missing ones.',
    (figures) => figures.repaired,
  );
  counter(
    'quorate_blobs_mended_total',
    'Lost or damaged blobs of this node that were restored.',
    (figures) => figures.restored,
  );
  counter(
    'quorate_blobs_surplus_removed_total',
    'Copies that were removed because enough other members have one.',
    (figures) => figures.surplusRemoved,
  );
  gauge(
    'quorate_blob_copies_missing',
    'Blobs of this node that lack a copy at another member.',
    (figures) => figures.copiesMissing,
  );
  counter(
    'quorate_blob_remote_reads_total',
    'Reads of blobs that this node does not store.',
    (figures) => figures.readElsewhere,
  );
  counter(
    'quorate_blob_sent_bytes_total',
    'Bytes sent to members on the network for blobs.',
    (figures) => figures.bytesSent,
  );
  counter(
    'quorate_blob_received_bytes_total',
    'Bytes received from members on the network for blobs.',
    (figures) => figures.bytesReceived,
  );
}
