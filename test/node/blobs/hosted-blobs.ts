import { BlobHost } from '../../../node/blobs/blob-host.ts';
import type { BlobMembers } from '../../../node/blobs/peers/holders.ts';
import type { Arrival, MirroredContent, RegistryMirror } from '../../../node/blobs/api/registry-mirror.ts';
import type { NeededChange } from '../../../node/blobs/needed/needs.ts';
import type {
  Blob,
  BlobFigures,
  BulkAddresses,
  HandOver,
  PutRequest,
  PutResult,
} from '../../../node/blobs/api/blob-store.ts';
import type { BlobThreadData } from '../../../node/blobs/thread-messages.ts';
import type { BlobName, Digest, WantedBlob } from '../../../src/content/cas/digest.ts';
import type { MirroredRepository } from '../../../src/content/images/image-name.ts';
import type { Logger } from 'pino';

const WHOLE = { start: 0, end: Number.MAX_SAFE_INTEGER };

/** The blob store of a node without its thread, which takes a second of a processor to start. */
export class HostedBlobs implements RegistryMirror {
  readonly #host: BlobHost;
  #closed: Promise<void> | null = null;

  static async open(
    data: BlobThreadData,
    logger: Logger,
    network?: Parameters<typeof BlobHost.open>[2],
  ): Promise<HostedBlobs> {
    return new HostedBlobs(await BlobHost.open(data, logger, network));
  }

  private constructor(host: BlobHost) {
    this.#host = host;
  }

  async put(name: BlobName, source: AsyncIterable<Uint8Array>, request: PutRequest = {}): Promise<PutResult> {
    return await this.#host.put(name, source, { size: null, keepUntil: null, ...request });
  }

  async putMany(...batch: Parameters<BlobHost['putMany']>): Promise<void> {
    await this.#host.putMany(...batch);
  }

  async open(name: BlobName, range = WHOLE): Promise<Blob> {
    return await this.#host.read(name, range);
  }

  async readMany(digests: readonly Digest[]): Promise<readonly Uint8Array[]> {
    return await this.#host.readMany(digests);
  }

  get exported(): ReturnType<BlobHost['exported']> {
    return this.#host.exported();
  }

  get partUploads(): BlobHost['partUploads'] {
    return this.#host.partUploads;
  }

  get uploads(): BlobHost['uploads'] {
    return this.#host.uploads;
  }

  async stat(name: BlobName): Promise<{ readonly size: number } | null> {
    return (await this.#host.call({ method: 'stat', name })) as { readonly size: number } | null;
  }

  async missing(names: readonly WantedBlob[]): Promise<readonly BlobName[]> {
    return (await this.#host.call({ method: 'missing', names })) as readonly BlobName[];
  }

  async need(change: NeededChange): Promise<void> {
    await this.#host.call({ method: 'need', change });
  }

  async setMembers(members: BlobMembers): Promise<void> {
    await this.#host.call({ method: 'members', ...members });
  }

  async bulkAddresses(): Promise<BulkAddresses> {
    return (await this.#host.call({ method: 'bulkAddresses' })) as BulkAddresses;
  }

  async handOver(): Promise<HandOver> {
    return (await this.#host.call({ method: 'handOver' })) as HandOver;
  }

  async resolveTag(repository: MirroredRepository, tag: string): Promise<BlobName> {
    return (await this.#host.call({ method: 'resolveTag', repository, tag })) as BlobName;
  }

  async provide(content: MirroredContent, project?: string): Promise<void> {
    await this.#host.call({ method: 'provide', content, project });
  }

  async beginFetch(content: MirroredContent, project?: string): Promise<Arrival | null> {
    return (await this.#host.call({ method: 'beginFetch', content, project })) as Arrival | null;
  }

  async openArrival(arrival: Arrival, range = WHOLE): Promise<AsyncIterable<Uint8Array>> {
    return await this.#host.openArrival(arrival, range);
  }

  async figures(): Promise<BlobFigures> {
    return (await this.#host.call({ method: 'figures' })) as BlobFigures;
  }

  async close(): Promise<void> {
    await (this.#closed ??= this.#host.close());
  }
}
