import { openAsBlob } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { type Digest, formatName } from '../../src/content/cas/digest.ts';
import type { CallOptions } from '../../src/client/http/calls.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import { Rejection } from '../../src/base/errors.ts';
import { LIMITS } from '../../src/base/limits.ts';
import type { FolderFile, FolderTree } from '../blobs/trees/tree-of-folder.ts';

/** The number of concurrent requests. */
const SENT_AT_ONCE = 16;
/** Small blobs are sent in batches of about this size. */
const BATCH_BYTES = 1024 * 1024;
/** Digests per request, well within the size limit of a body. */
const NAMES_AT_ONCE = Math.min(5_000, LIMITS.blobNames);

/** A blob to upload. Its bytes are read just before it is sent. */
interface Upload {
  readonly digest: Digest;
  readonly bytes: () => Promise<Uint8Array>;
  /** For a blob that is not part of a batch. */
  readonly whole: () => Promise<Blob>;
}

export interface SendOptions extends CallOptions {
  readonly onSent?: (sent: number, total: number) => void;
}

/** Uploads the blobs of one or more trees that the cluster lacks. */
export async function sendMissing(
  client: QuorateClient,
  trees: Pick<FolderTree, 'files' | 'directories'>,
  { onSent = () => undefined, ...call }: SendOptions = {},
): Promise<void> {
  const { files, directories } = await missingOf(client, trees, call);
  let sent = 0;
  if (files.length + directories.length > 0) onSent(sent, files.length + directories.length);
  const send = async (some: readonly Upload[]): Promise<void> => {
    const [first] = some;
    if (some.length === 1 && first !== undefined) await putSingle(client, first, call);
    else await putBatch(client, some, call);
    onSent((sent += some.length), files.length + directories.length);
  };
  await Readable.from(batchesOf(files)).forEach(send, { concurrency: SENT_AT_ONCE });
  // Folders follow the files that they refer to.
  for (const batch of batchesOf(directories)) await send(batch);
}

async function putSingle(client: QuorateClient, { digest, whole }: Upload, call: CallOptions): Promise<void> {
  const blob = await whole();
  await client.blobs.put(digest.hash, () => blob, call);
}

async function putBatch(client: QuorateClient, some: readonly Upload[], call: CallOptions): Promise<void> {
  const blobs = await Promise.all(some.map(({ bytes }) => bytes()));
  if (some.some(({ digest }, at) => blobs[at]?.length !== digest.size)) throw changed();
  const names = await client.blobs.putAll(blobs, call);
  if (some.some(({ digest }, at) => names[at] !== formatName(digest))) throw changed();
}

function changed(): Rejection {
  return new Rejection('hashMismatch', 'a file changed while it was being uploaded');
}

function* batchesOf(all: readonly Upload[]): Generator<readonly Upload[], void> {
  let batch: Upload[] = [];
  let bytes = 0;
  for (const one of all) {
    const { size } = one.digest;
    if (size > LIMITS.batchedBlobBytes) {
      yield [one];
      continue;
    }
    if (bytes + size > BATCH_BYTES || batch.length === NAMES_AT_ONCE) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(one);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

async function missingOf(
  client: QuorateClient,
  { files, directories }: Pick<FolderTree, 'files' | 'directories'>,
  call: CallOptions,
) {
  const digests = [...files.values(), ...directories.values()].map(({ digest }) => formatName(digest));
  const missing = new Set<string>();
  for (let from = 0; from < digests.length; from += NAMES_AT_ONCE) {
    for (const name of await client.blobs.missing(digests.slice(from, from + NAMES_AT_ONCE), call)) missing.add(name);
  }
  const isMissing = ({ digest }: { readonly digest: Digest }): boolean => missing.has(formatName(digest));
  return {
    files: [...files.values()].filter(isMissing).map(fileUpload),
    directories: [...directories.values()].filter(isMissing).map(folderUpload),
  };
}

function fileUpload({ digest, source, bytes }: FolderFile): Upload {
  return { digest, bytes: async () => bytes ?? (await readFile(source)), whole: () => openAsBlob(source) };
}

function folderUpload({ digest, bytes }: { readonly digest: Digest; readonly bytes: Uint8Array<ArrayBuffer> }): Upload {
  return { digest, bytes: async () => bytes, whole: async () => new Blob([bytes]) };
}
