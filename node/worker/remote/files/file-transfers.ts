import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Semaphore } from '../../../../src/async/semaphore.ts';
import { assert, Fault } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type BlobName, formatName } from '../../../../src/content/cas/digest.ts';
import { namesOfPath } from '../../../../src/jobs/caches.ts';
import type { AttemptOutputTree } from '../../../../src/jobs/job.ts';
import type { JobTreeStore, OutputLocations } from '../../../blobs/index.ts';
import { DiskJobTrees } from '../../trees/job-trees.ts';
import { withStorageErrors } from '../../../platform/fs/storage-error.ts';
import {
  type FileCall,
  type FileCallRequest,
  type FileValues,
  type TicketedBlob,
  isTicketFor,
  REQUESTS_MAX,
  type SealedTree,
} from '../../protocol/files.ts';
import { BucketDownloads } from './bucket-downloads.ts';
import { Downloads } from './downloads.ts';
import { FileCallClient } from './file-calls.ts';
import { isUnreachable, MemberRequests, type MemberRequestsOptions } from './member-requests.ts';
import { RemoteTreeBlobs } from './remote-tree-blobs.ts';
import { TreeUploader } from './upload.ts';

export interface FileTransfersOptions extends MemberRequestsOptions {
  readonly dataDir: string;
  /** The maximum size of the local cache of input files and layers. Default: as on a member. */
  readonly cacheBytes?: number | undefined;
  /** The maximum size of the input files that jobs use at one time, as in `FileCacheOptions`. */
  readonly spaceBytes?: number | undefined;
}

/** All that a worker does with the bytes of blobs. Arguments and results are plain data, for calls between threads. */
export interface FileTransfers extends Pick<
  JobTreeStore,
  'materialise' | 'dateInputs' | 'lendInputs' | 'takeBackInputs' | 'detachFolders' | 'giveWay'
> {
  /** Uploads outputs or a cache. For a cache, the seal is that of its folder. */
  keep(
    places: OutputLocations,
  ): Promise<{ readonly outputs: AttemptOutputTree; readonly sealed: SealedTree | null } | null>;
  checkDisk(removable: readonly string[]): Promise<number>;
  call(
    name: FileCall,
    request: FileCallRequest<FileCall>,
    patienceMs: number | undefined,
  ): Promise<FileValues[FileCall]>;
  held(name: string): Promise<TicketedBlob>;
  /** Reads a manifest, a config, or a folder that was just stored. */
  read(name: BlobName): Promise<Uint8Array>;
  /** Keeps a blob in memory for `materialise`. */
  putOwn(name: BlobName, bytes: Uint8Array): Promise<void>;
}

/** The events that the thread for files reports to the main thread, which has the log. */
export interface TransferEvents {
  /** Reports that downloads from the bucket have failed, and are paused. */
  bucketPaused(reason: string): void;
}

/**
 * Opens the cache of input files, and connects the parts that transfer blobs.
 * @throws Fault `diskFull`, `diskFailed`
 */
export async function openFileTransfers(events: TransferEvents, options: FileTransfersOptions): Promise<FileTransfers> {
  const { dataDir, spaceBytes, cacheBytes: filesBytes = LIMITS.inputFilesBytes } = options;
  const requests = new MemberRequests(options);
  const calls = new FileCallClient(requests);
  const clock = (): number => performance.now();
  const bucket = new BucketDownloads(
    { onPause: (reason) => events.bucketPaused(reason), clock },
    { stallMs: requests.silentMs },
  );
  const downloads = new Downloads(requests, calls, bucket);
  const places = new Semaphore(REQUESTS_MAX / 4);
  const blobs = new RemoteTreeBlobs({
    downloads,
    bucket,
    clock,
    isCached: (file) => trees.isCached(file),
    check: () => checkMachine(dataDir, calls),
  });
  const trees: DiskJobTrees = await withStorageErrors('opening the cache of input files', () =>
    // The members limit the size of outputs.
    DiskJobTrees.open(blobs, { filesFolder: join(dataDir, 'inputs'), filesBytes, spaceBytes, outputBytes: Infinity }),
  );

  async function keep({ stored, ...rest }: OutputLocations): ReturnType<FileTransfers['keep']> {
    const { owner, patterns } = rest;
    assert(owner !== undefined, 'a worker stores blobs only for a job');
    const upload = new TreeUploader({ requests, places }, owner);
    blobs.uploads.set(owner, upload);
    // Everything is sent if the earlier tree cannot be read.
    using entered = stored === undefined ? null : await blobs.enter(stored).catch(() => null);
    const known = entered === null ? undefined : stored;
    const outputs = await trees.keep({ ...rest, ...(known && { stored: known }) });
    if (outputs === null) return null;
    const sealedAtOnce = upload.sealOf(outputs.rootDigest);
    if (sealedAtOnce !== null) return { outputs, sealed: sealedAtOnce };
    const sealed = await calls.call('seal', {
      ...owner,
      root: outputs.rootDigest,
      stored: known === undefined ? null : calls.held(formatName(known)),
      receipt: upload.receipt,
      path: owner.kind === 'cache' ? namesOfPath(patterns[0] ?? '') : [],
    });
    return { outputs, sealed };
  }

  return {
    async materialise(parts, folder, signal, sharing, terms) {
      using entered = new DisposableStack();
      for (const { root } of parts) entered.use(blobs.admit(root));
      await trees.materialise(parts, folder, signal, sharing, terms);
    },
    async lendInputs(parts, folder, signal, terms) {
      using entered = new DisposableStack();
      for (const { root } of parts) entered.use(blobs.admit(root));
      return await trees.lendInputs(parts, folder, signal, terms);
    },
    dateInputs: (folder, caches) => trees.dateInputs(folder, caches),
    takeBackInputs: (loan, returned) => trees.takeBackInputs(loan, returned),
    detachFolders: (overlay, paths) => trees.detachFolders(overlay, paths),
    keep: (outputs) => keep(outputs).catch(blameMachine),
    giveWay: (freeBytes) => trees.giveWay(freeBytes),
    checkDisk: (removable) => trees.checkDisk(removable),
    call: (name, request, patienceMs) => calls.call(name, request, patienceMs),
    held: async (name) => calls.held(name),
    async read(name) {
      const blob = calls.held(formatName(name));
      if (blob.tickets.some((ticket) => isTicketFor('manifest', ticket))) {
        return new Uint8Array(Buffer.from((await calls.call('readManifest', { blob })).base64, 'base64'));
      }
      return blobs.inMemory(name) ?? (await downloads.whole({ name, parent: null }, LIMITS.manifestBytes));
    },
    putOwn: async ({ hash }, bytes) => void blobs.own.set(hash, bytes),
  };
}

/** Throws unless this worker can write to its disk and reach a member, which it needs to run jobs with files. */
async function checkMachine(dataDir: string, calls: FileCallClient): Promise<void> {
  const probe = join(dataDir, 'disk-check');
  await withStorageErrors('writing a file', async () => {
    await writeFile(probe, 'written', { flush: true });
    await rm(probe, { force: true });
  });
  await calls.call('ping', {}, 0).catch(blameMachine);
}

/**
 * Blames this machine if no member answers. A job whose outputs cannot leave the machine has not failed, and is run
 * again elsewhere.
 */
function blameMachine(error: unknown): never {
  throw isUnreachable(error) ? new Fault(error.code, error.message, { causedBy: 'machine' }) : error;
}
