import { createHash } from 'node:crypto';
import type { PartResult, PutResult } from '../../../../node/blobs/api/blob-store.ts';
import { exportBlobs, type ExportedStore } from '../../../../node/blobs/export-blobs.ts';
import { putAll } from '../../../../node/blobs/put-all.ts';
import { ArchiveTrees } from '../../../../node/blobs/trees/archive-trees.ts';
import type { ServedBlobs } from '../../../../node/server/http/routes/blobs.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { BlobName } from '../../../../src/content/cas/digest.ts';

/** Blobs in memory. */
export class FakeBlobs implements ServedBlobs {
  readonly stored = new Map<string, Buffer>();
  /** The projects of the blobs that are kept like logs, by hash. */
  readonly logs = new Map<string, string>();
  readonly #archives = new ArchiveTrees({
    putMany: async (blobs) => blobs.map(({ bytes }) => this.add(Buffer.from(bytes))),
    putLarge: async (content) => {
      const bytes = Buffer.concat(await Array.fromAsync(content));
      return { function: 'sha256', hash: this.add(bytes), size: bytes.length };
    },
  });

  add(bytes: Buffer): string {
    const hash = createHash('sha256').update(bytes).digest('hex');
    this.stored.set(hash, bytes);
    return hash;
  }

  async keepAsLog({ hash }: BlobName, project: string): Promise<void> {
    this.logs.set(hash, project);
  }

  async put({ function: by, hash }: BlobName, bytes: AsyncIterable<Uint8Array>): Promise<PutResult> {
    const chunks: Uint8Array[] = [];
    for await (const chunk of bytes) chunks.push(chunk);
    const whole = Buffer.concat(chunks);
    if (createHash(by).update(whole).digest('hex') !== hash) {
      throw new Rejection('hashMismatch', 'the bytes have another hash');
    }
    const existed = this.stored.has(hash);
    this.stored.set(hash, whole);
    return { size: whole.length, existed, copies: 1 };
  }

  async putPart(): Promise<PartResult> {
    return { upload: 'new', offset: 0, stored: false };
  }

  async putAll(source: AsyncIterable<Uint8Array>): Promise<readonly string[]> {
    return await putAll(source, async (blobs) => blobs.map(({ bytes }) => this.add(Buffer.from(bytes))));
  }

  async putArchive(source: AsyncIterable<Uint8Array>, project: string): Promise<string> {
    return await this.#archives.put(source, project);
  }

  async missing(names: readonly BlobName[]): Promise<readonly BlobName[]> {
    return names.filter(({ hash }) => !this.stored.has(hash));
  }

  async exportAll(names: readonly BlobName[]): Promise<AsyncIterable<Uint8Array>> {
    const store: ExportedStore = {
      stat: (name) => this.stat(name),
      readSmall: async (digests) => digests.map(({ hash }) => this.stored.get(hash) ?? null),
      open: (name) => this.open(name),
      expectAllAsked: () => {},
    };
    return exportBlobs(store, names);
  }

  async stat({ hash }: BlobName): Promise<{ readonly size: number } | null> {
    const found = this.stored.get(hash);
    return found === undefined ? null : { size: found.length };
  }

  async open({ hash }: BlobName, range?: { readonly start: number; readonly end: number }) {
    const found = this.stored.get(hash);
    if (found === undefined) throw new Rejection('notFound', 'there is no such blob');
    const part = range === undefined ? found : found.subarray(range.start, range.end);
    return {
      size: found.length,
      stream: (async function* () {
        yield part;
      })(),
    };
  }
}
