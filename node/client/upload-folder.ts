import { openAsBlob, readFileSync } from 'node:fs';
import { forEachAtOnce } from '../../src/async/for-each-at-once.ts';
import { Rejection } from '../../src/base/errors.ts';
import { LIMITS } from '../../src/base/limits.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import type { CallOptions } from '../../src/client/http/calls.ts';
import { type Digest, formatName } from '../../src/content/cas/digest.ts';
import { inBatches } from '../blobs/bytes/blob-batch.ts';
import type { FolderFile, FolderTree } from '../blobs/trees/tree-of-folder.ts';

/** The number of concurrent requests. */
const SENT_AT_ONCE = { batches: 4, singles: 8 };
/** Digests per request, well within the size limit of a body. */
const NAMES_AT_ONCE = Math.min(5_000, LIMITS.blobNames);

/** A blob to upload. Its bytes are read just before it is sent. */
interface Upload {
  readonly digest: Digest;
  readonly bytes: () => Uint8Array;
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
    if (first !== undefined && !fitsBatch(first)) await putSingle(client, first, call);
    else await putBatch(client, some, call);
    onSent((sent += some.length), files.length + directories.length);
  };
  // Folders follow the files that they refer to.
  for (const uploads of [files, directories]) {
    const [batched, single] = [uploads.filter(fitsBatch), uploads.filter((one) => !fitsBatch(one))];
    await forEachAtOnce(
      inBatches(batched, ({ digest }) => digest.size),
      SENT_AT_ONCE.batches,
      send,
    );
    await forEachAtOnce(single, SENT_AT_ONCE.singles, (one) => send([one]));
  }
}

function fitsBatch({ digest: { size } }: Upload): boolean {
  return size > 0 && size <= LIMITS.batchedBlobBytes;
}

async function putSingle(client: QuorateClient, { digest, whole }: Upload, call: CallOptions): Promise<void> {
  // Only an upload whose bytes are counted is repeated when it stalls.
  await client.blobs.put(digest.hash, await whole(), { ...call, onSent() {} });
}

async function putBatch(client: QuorateClient, some: readonly Upload[], call: CallOptions): Promise<void> {
  await putHeld(
    client,
    some.map(({ digest, bytes }) => ({ digest, bytes: bytes() })),
    call,
  );
}

/** Uploads small blobs with one request. @throws Rejection `hashMismatch` */
export async function putHeld(
  client: QuorateClient,
  blobs: readonly { readonly digest: Digest; readonly bytes: Uint8Array }[],
  call: CallOptions,
): Promise<void> {
  if (blobs.some(({ digest, bytes }) => bytes.length !== digest.size)) throw changed();
  const names = await client.blobs.putAll(
    blobs.map(({ bytes }) => bytes),
    call,
  );
  if (blobs.some(({ digest }, at) => names[at] !== formatName(digest))) throw changed();
}

function changed(): Rejection {
  return new Rejection('hashMismatch', 'a file changed while it was being uploaded');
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
  return { digest, bytes: () => bytes ?? readFileSync(source), whole: () => openAsBlob(source) };
}

function folderUpload({ digest, bytes }: { readonly digest: Digest; readonly bytes: Uint8Array<ArrayBuffer> }): Upload {
  return { digest, bytes: () => bytes, whole: async () => new Blob([bytes]) };
}
