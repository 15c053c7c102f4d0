import { sleep } from '../../../src/async/sleep.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { type BlobName, formatName, type WantedBlob } from '../../../src/content/cas/digest.ts';
import { readExportHeader } from '../../blobs/index.ts';
import { isTemporaryError } from '../../client/retry-request.ts';
import { ByteReader } from '../../platform/streams/byte-reader.ts';
import { readBlob } from '../format/pack-reader.ts';

export type BackupClient = Pick<QuorateClient, 'call'> & {
  readonly cluster: Pick<QuorateClient['cluster'], 'backup' | 'backupBlobs'>;
};

export interface SentBlob {
  readonly size: number;
  /** The bytes of the blob. Their checksum is verified only when the stream ends. */
  readonly bytes: AsyncIterable<Uint8Array>;
}

export interface ClusterReadOptions {
  readonly signal?: AbortSignal | undefined;
  /** The delays before each retry of one blob. */
  readonly retryMs?: readonly number[] | undefined;
}

/** The default delays, which together last longer than the restart of a member. */
const RETRY_MS = [100, 1000, 3000, 6000, 10_000];
const REASON_BYTES_MAX = 64 * 1024;

/**
 * Passes each wanted blob to `onBlob` in order, or null for one that the cluster no longer has. `onBlob` must read the
 * bytes to their end. It gets a blob again if reading them has failed.
 * @throws Fault `blobUnavailable`; the errors of the client and of `onBlob`
 */
export async function readFromCluster(
  client: BackupClient,
  wanted: readonly WantedBlob[],
  onBlob: (name: BlobName, blob: SentBlob | null) => Promise<void>,
  { signal, retryMs = RETRY_MS }: ClusterReadOptions,
): Promise<void> {
  let done = 0;
  let retries = 0;
  while (done < wanted.length) {
    const left = wanted.slice(done);
    const blobs = left.map((blob) => ({ name: formatName(blob), ...(blob.size !== undefined && { size: blob.size }) }));
    try {
      const reader = new ByteReader(await client.cluster.backupBlobs(blobs, signal === undefined ? {} : { signal }));
      await using stack = new AsyncDisposableStack();
      stack.defer(() => reader.close());
      for (const name of left) {
        await onBlob(name, await readNext(reader, name));
        done += 1;
        retries = 0;
      }
      await reader.read();
    } catch (error) {
      const delay = retryMs[retries];
      const mayPass = isTemporaryError(error) || (error instanceof Fault && error.code === 'blobUnavailable');
      if (!mayPass || delay === undefined) throw error;
      retries += 1;
      await sleep(delay, { signal });
    }
  }
}

async function readNext(reader: ByteReader, name: BlobName): Promise<SentBlob | null> {
  const failure = (why: string): Fault =>
    new Fault('blobUnavailable', `the blob ${formatName(name)} cannot be read from the cluster: ${why}`);
  const header = await readExportHeader(reader);
  if (header === null) throw failure('the response is malformed');
  const { kind, length: size } = header;
  if (kind === 'missing') return null;
  if (kind === 'unavailable') throw failure(String(await reader.readExactly(Math.min(size, REASON_BYTES_MAX))));
  return { size, bytes: readBlob(reader, { ...name, size }, (how) => failure(`it arrived ${how}`)) };
}
