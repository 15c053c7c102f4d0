import { openAsBlob, readFileSync } from 'node:fs';
import { forEachAtOnce } from '../../src/async/for-each-at-once.ts';
import { Rejection } from '../../src/base/errors.ts';
import { LIMITS } from '../../src/base/limits.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import type { CallOptions } from '../../src/client/http/calls.ts';
import { type BlobName, type Digest, formatName, parseName } from '../../src/content/cas/digest.ts';
import { decodeDirectory } from '../../src/content/cas/directory.ts';
import { inBatches } from '../blobs/bytes/index.ts';
import type { FolderFile, FolderTree } from '../blobs/trees/index.ts';

/** The number of concurrent requests. */
const SENT_AT_ONCE = { batches: 4, singles: 8 };
/** The number of digests per request, which stays well within the size limit of a body. */
const NAMES_AT_ONCE = Math.min(5_000, LIMITS.blobNames);

/** A blob to upload. Its bytes are read just before it is sent. */
interface Upload {
  readonly digest: Digest;
  readonly bytes: () => Uint8Array;
  /** Returns the content of a blob that is sent alone rather than in a batch. */
  readonly whole: () => Promise<Blob>;
}

export interface SendOptions extends CallOptions {
  readonly onSent?: (sent: number, total: number) => void;
}

type Trees = Pick<FolderTree, 'files' | 'directories'>;

interface EncodedFolder {
  readonly digest: Digest;
  readonly bytes: Uint8Array<ArrayBuffer>;
}

export interface MissingBlobs {
  readonly files: readonly FolderFile[];
  readonly directories: readonly EncodedFolder[];
}

/** Uploads the blobs of one or more trees that the cluster lacks. */
export async function sendMissing(client: QuorateClient, trees: Trees, options: SendOptions = {}): Promise<void> {
  const { onSent: _, ...call } = options;
  await sendBlobs(client, await findMissing(client, trees, call), options);
}

/** Uploads the given blobs: small ones in batches, and the others with one request each. */
export async function sendBlobs(
  client: QuorateClient,
  missing: MissingBlobs,
  { onSent = () => undefined, ...call }: SendOptions = {},
): Promise<void> {
  const files = missing.files.map(fileUpload);
  const directories = missing.directories.map(folderUpload);
  let sent = 0;
  if (files.length + directories.length > 0) onSent(sent, files.length + directories.length);
  const send = async (some: readonly Upload[]): Promise<void> => {
    const [first] = some;
    if (first !== undefined && !fitsBatch(first)) await putSingle(client, first, call);
    else await putBatch(client, some, call);
    sent += some.length;
    onSent(sent, files.length + directories.length);
  };
  // Folders are sent after the files that they refer to.
  for (const uploads of [files, directories]) {
    const batched = uploads.filter(fitsBatch);
    const single = uploads.filter((one) => !fitsBatch(one));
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
  // The empty `onSent` makes the client count the sent bytes, which it needs to detect and retry a stalled upload.
  await client.blobs.put(digest.hash, await whole(), { ...call, onSent() {} });
}

async function putBatch(client: QuorateClient, some: readonly Upload[], call: CallOptions): Promise<void> {
  await putBlobsFromMemory(
    client,
    some.map(({ digest, bytes }) => ({ digest, bytes: bytes() })),
    call,
  );
}

/**
 * Uploads small blobs that are already in memory, with one request.
 * @throws Rejection `hashMismatch`
 */
export async function putBlobsFromMemory(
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

/** Returns the blobs of the trees that the cluster lacks, by asking it about every blob. */
export async function findMissing(client: QuorateClient, trees: Trees, call: CallOptions): Promise<MissingBlobs> {
  const digests = [...trees.files.values(), ...trees.directories.values()].map(({ digest }) => digest);
  return selectBlobs(trees, await missingHashes(client, digests, call));
}

/**
 * Returns the blobs that the cluster lacks, by asking only about the entries of missing folders. The requests therefore
 * grow with the change and not with the trees. Afterwards, the caller must let the cluster check that the trees are
 * complete.
 * @param roots the names of the roots, as `sha256:…`
 */
export async function findMissingFromRoots(
  client: QuorateClient,
  trees: Trees,
  roots: readonly string[],
  call: CallOptions,
): Promise<MissingBlobs> {
  const asked = new Set<string>();
  const missing: string[][] = [];
  let level: readonly BlobName[] = roots.map(parseName);
  while (level.length > 0) {
    const names = new Map(level.filter(({ hash }) => !asked.has(hash)).map((name) => [name.hash, name]));
    for (const hash of names.keys()) asked.add(hash);
    const hashes = await missingHashes(client, [...names.values()], call);
    missing.push(hashes);
    level = selectBlobs(trees, hashes).directories.flatMap(({ digest, bytes }) => {
      const { files, directories } = decodeDirectory(bytes, digest.function);
      return [...files, ...directories].map((entry) => entry.digest);
    });
  }
  // The deepest folders are sent first, so that an interrupted upload leaves few folders with missing contents.
  return selectBlobs(trees, missing.reverse().flat());
}

function selectBlobs({ files, directories }: Trees, hashes: readonly string[]): MissingBlobs {
  return {
    files: hashes.flatMap((hash) => files.get(hash) ?? []),
    directories: hashes.flatMap((hash) => directories.get(hash) ?? []),
  };
}

/** Returns the hashes of the blobs that the cluster lacks, without duplicates. */
async function missingHashes(client: QuorateClient, blobs: readonly BlobName[], call: CallOptions): Promise<string[]> {
  const missing = new Set<string>();
  for (let from = 0; from < blobs.length; from += NAMES_AT_ONCE) {
    const names = blobs.slice(from, from + NAMES_AT_ONCE).map(formatName);
    for (const name of await client.blobs.missing(names, call)) missing.add(parseName(name).hash);
  }
  return [...missing];
}

function fileUpload({ digest, source, bytes }: FolderFile): Upload {
  return { digest, bytes: () => bytes ?? readFileSync(source), whole: () => openAsBlob(source) };
}

function folderUpload({ digest, bytes }: EncodedFolder): Upload {
  return { digest, bytes: () => bytes, whole: async () => new Blob([bytes]) };
}
