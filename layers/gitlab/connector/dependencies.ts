import { createWriteStream } from 'node:fs';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { formatName } from '../../../src/content/cas/digest.ts';
import { buildTree, type TreeEntry } from '../../../src/content/cas/tree.ts';
import type { GitlabConnection } from '../rules/connection.ts';
import { FOLDERS } from '../rules/job/ci-job.ts';
import { ATTRIBUTES_SUFFIX, type FileAttributes, formatAttributes } from '../../../src/content/file-attributes.ts';
import { type BlobStore, reservedDiskBytes } from '../../../node/blobs/index.ts';
import { BLOB_LIMITS, blobHash, digester } from '../../../node/blobs/bytes/index.ts';
import { roomNow } from '../../../node/platform/fs/disk-room.ts';
import type { HttpClient } from '../../../node/platform/http/http-client.ts';
import { singleChunk } from '../../../node/platform/streams/single-chunk.ts';
import { openZip, type ZipEntry } from '../archives/zip.ts';
import { GitlabUnavailable, gitlabUrl, httpClientFor, unavailableAfter } from './gitlab-client.ts';
import type { ReceivedDependency, ReceivedJob } from './translation/received-job.ts';

export interface DependencyDownloadOptions {
  readonly server: Pick<GitlabConnection, 'url' | 'ca'>;
  readonly blobs: Pick<BlobStore, 'put'>;
  /** The folder that holds the downloaded archives while they are read. */
  readonly folder: string;
  readonly stallMs: number;
  readonly signal: AbortSignal;
  /** The limit on the size of all artifacts together. */
  readonly maxBytes: number;
  /** Returns whether the disk has room for a further part of an archive. */
  readonly hasRoom: () => boolean;
}

const FILES_AT_ONCE = 8;
/**
 * How long the stored blobs are kept. This covers the time until the job is submitted, which then keeps them itself.
 */
const KEPT_MS = 60 * 60_000;
/** The longest time that the download of one archive may take, however slowly it arrives. */
const DOWNLOAD_MAX_MS = 60 * 60_000;

/** The number of bytes between two checks of the free disk space, which other writers use too. */
const ROOM_CHECK_BYTES = 16 * 1024 * 1024;

/**
 * Downloads the artifacts that a job gets from other jobs, and stores them as a tree.
 * @returns The root digest of the tree, or null if the job gets no artifacts.
 * @throws GitlabUnavailable if a later try may succeed, or Rejection if the artifacts cannot be used.
 */
export async function fetchDependencies(job: ReceivedJob, options: DependencyDownloadOptions): Promise<string | null> {
  const wanted = job.dependencies.filter(({ artifacts_file: file }) => Boolean(file));
  if (wanted.length === 0) return null;
  const entries = new Map<string, TreeEntry>();
  const attributes = new Map<string, FileAttributes>();
  await mkdir(options.folder, { recursive: true });
  const folder = await mkdtemp(join(options.folder, 'artifacts-'));
  const budget = new DownloadBudget(options.maxBytes, options.hasRoom);
  const http = httpClientFor(options.server, options.stallMs);
  try {
    for (const dependency of wanted) {
      const file = join(folder, String(dependency.id));
      await download(dependency, file, { http, budget }, options).catch(rethrowAsUnavailable);
      for (const entry of await unpack(file, budget, attributes, options)) entries.set(entry.path, entry);
      await rm(file);
    }
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
  const digestOf = await digester('sha256');
  const text = formatAttributes(attributes);
  const list = { digest: digestOf(text), bytes: text };
  const path = FOLDERS.dependencies + ATTRIBUTES_SUFFIX;
  entries.set(path, { kind: 'file', path, digest: list.digest, executable: false, mode: null });
  const { root, directories } = buildTree(entries.values(), digestOf);
  for (const { digest, bytes } of [list, ...directories.values()]) {
    await options.blobs.put(digest, singleChunk(bytes), { size: bytes.length, keepUntil: Date.now() + KEPT_MS });
  }
  return formatName(root);
}

/** Downloads the archive of one job. GitLab may redirect to its object storage, which must not get the token. */
async function download(
  { id, name, token }: ReceivedDependency,
  file: string,
  { http, budget }: { readonly http: HttpClient; readonly budget: DownloadBudget },
  { server, signal: stopped }: DependencyDownloadOptions,
): Promise<void> {
  const signal = AbortSignal.any([stopped, AbortSignal.timeout(DOWNLOAD_MAX_MS)]);
  const url = gitlabUrl(server, `jobs/${id}/artifacts`);
  const answer = await http.follow(url, { credentials: { 'job-token': token }, signal });
  if (answer.isTemporaryFailure) throw unavailableAfter(answer);
  if (answer.status !== 200) {
    answer.discard();
    throw new Rejection('notFound', `the artifacts of ${name} cannot be fetched: ${answer.summary}`);
  }
  await pipeline(Readable.from(budget.archive(answer.body(Infinity))), createWriteStream(file), { signal });
}

/** Rethrows an error. A missing or incomplete response becomes `GitlabUnavailable`, so that the download is retried. */
function rethrowAsUnavailable(cause: unknown): never {
  if (cause instanceof Fault && cause.code === 'peerUnreachable')
    throw new GitlabUnavailable(cause.message, 0, { cause });
  throw cause;
}

/**
 * Stores the files of an archive as blobs. Each file is read twice, because the store needs its hash first.
 * @param attributes Receives the modification times and permissions of the entries.
 */
async function unpack(
  file: string,
  budget: DownloadBudget,
  attributes: Map<string, FileAttributes>,
  { blobs }: DependencyDownloadOptions,
): Promise<readonly TreeEntry[]> {
  using zip = await openZip(file);
  // The whole archive is checked against the budget before any file is stored.
  const found = await Array.fromAsync(zip.entries, (entry) => {
    budget.unpack(entry.size);
    if (entry.kind === 'symlink' || entry.mtime === undefined) attributes.delete(entry.path);
    else {
      // Archives from Windows have no modes, so their entries get the usual defaults.
      const permissions = entry.permissions || (entry.kind === 'file' ? 0o644 : 0o755);
      attributes.set(entry.path, { mtime: entry.mtime, permissions });
    }
    return entry;
  });
  const store = async (entry: ZipEntry): Promise<TreeEntry> => {
    const path = `${FOLDERS.dependencies}/${entry.path}`;
    if (entry.kind === 'directory') return { kind: 'directory', path };
    if (entry.kind === 'symlink') return { kind: 'symlink', path, target: await entry.target() };
    const hasher = await blobHash('sha256');
    for await (const bytes of (await entry.open()) as AsyncIterable<Uint8Array>) hasher.update(bytes);
    const digest = { function: 'sha256', hash: hasher.digest(), size: entry.size } as const;
    await blobs.put(digest, await entry.open(), { size: digest.size, keepUntil: Date.now() + KEPT_MS });
    return { kind: 'file', path, digest, executable: (entry.permissions & 0o100) !== 0, mode: null };
  };
  return await Readable.from(found).map(store, { concurrency: FILES_AT_ONCE }).toArray();
}

/** Returns whether a folder has room for more data without taking the space that is reserved for the Raft log. */
export function hasDiskRoomForArtifacts(folder: string): boolean {
  const room = roomNow(folder);
  return room.free - ROOM_CHECK_BYTES > reservedDiskBytes(room, BLOB_LIMITS);
}

/** Enforces the limit on the total size of the artifacts that one job gets, both as archives and unpacked. */
class DownloadBudget {
  readonly #maxBytes: number;
  readonly #hasRoom: () => boolean;
  #archiveBytes = 0;
  #fileBytes = 0;

  constructor(maxBytes: number, hasRoomNow: () => boolean) {
    this.#maxBytes = maxBytes;
    this.#hasRoom = hasRoomNow;
  }

  /**
   * Passes on an archive while it arrives, and counts its bytes.
   * @throws Rejection if the limit is exceeded, or GitlabUnavailable if the disk has no room now.
   */
  async *archive(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    let unchecked = ROOM_CHECK_BYTES;
    for await (const bytes of source) {
      this.#archiveBytes += bytes.length;
      this.#checkLimit(this.#archiveBytes);
      unchecked += bytes.length;
      if (unchecked >= ROOM_CHECK_BYTES) {
        if (!this.#hasRoom()) throw new GitlabUnavailable('the disk of this node has no room for the artifacts');
        unchecked = 0;
      }
      yield bytes;
    }
  }

  /**
   * Counts the unpacked size of a file in an archive.
   * @throws Rejection if the limit is exceeded.
   */
  unpack(bytes: number): void {
    this.#fileBytes += bytes;
    this.#checkLimit(this.#fileBytes);
  }

  #checkLimit(bytes: number): void {
    if (bytes <= this.#maxBytes) return;
    throw new Rejection('tooLarge', `the artifacts of other jobs have more than ${this.#maxBytes} bytes`);
  }
}
