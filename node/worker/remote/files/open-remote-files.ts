import type { Logger } from 'pino';
import { Fault } from '../../../../src/base/errors.ts';
import { type BlobName, formatName, parseName } from '../../../../src/content/cas/digest.ts';
import { parseManifest } from '../../../../src/content/images/manifest.ts';
import { isDigest } from '../../../../src/content/images/repository.ts';
import { concat } from '../../../blobs/bytes/index.ts';
import { createLru } from '../../../platform/lru.ts';
import { singleChunk } from '../../../platform/streams/single-chunk.ts';
import { Thread } from '../../../platform/threads/thread.ts';
import { forwardCalls } from '../../../platform/threads/thread-calls.ts';
import type { CacheNames, Control, ImageMirror, EndedEvent } from '../../control/control.ts';
import type { WorkerDependencies } from '../../open-worker.ts';
import type { FileCall, FileCallRequest, FileValues, TicketedBlob, UploadOwner } from '../../protocol/files.ts';
import type { FileTransfers, FileTransfersOptions, TransferEvents } from './file-transfers.ts';

/** What `openWorker` and its `Control` need for files and images. */
export interface RemoteFiles
  extends Pick<WorkerDependencies, 'blobs' | 'trees' | 'findJob'>, Pick<Control, 'caches' | 'images' | 'mirror'> {
  /** Adds a member's proof that it has stored the outputs. Members accept no outputs without one. */
  readonly withSeal: (event: EndedEvent) => EndedEvent & { readonly seal?: string };
}

interface RemoteFilesDependencies {
  readonly logger: Logger;
  /** Called if the thread for files crashes, which is a bug. */
  readonly onFatal: (error: Error) => void;
}

/** The number of seals that are kept. A seal is needed until the end of its job is reported. */
const SEALS_MAX = 10_000;
/** How long a worker asks again for a layer that the cluster is fetching, if proxies cut its requests. */
const MIRROR_PATIENCE_MS = 10 * 60_000;

/** Gives a worker the files and images of its jobs. It uses HTTP requests of its own, and not the session. */
export function openRemoteFiles(
  dependencies: RemoteFilesDependencies,
  options: FileTransfersOptions,
  shutdown: AsyncDisposableStack,
): RemoteFiles {
  const remote = new Remote(transferInThread(dependencies, options, shutdown));
  return {
    blobs: remoteBlobs(remote),
    trees: remoteTrees(remote),
    caches: remoteCaches(remote, dependencies.logger),
    mirror: remoteMirror(remote),
    images: {
      async find({ name: repository }, reference) {
        const { manifest, hasRepository } = await remote.call('findImage', { repository, reference });
        return { manifest: manifest === null ? null : parseName(manifest), hasRepository };
      },
    },
    async findJob(job) {
      const found = await remote.call('findOutputs', { job });
      if (found === null) return null;
      return { past: found.rootDigest === null ? [] : [{ outputs: { rootDigest: found.rootDigest } }] };
    },
    withSeal(event) {
      const { job, end } = event;
      const seal = end.outputs && remote.seals.get(sealKey({ job, kind: 'outputs' }, end.outputs.rootDigest));
      return seal === undefined ? event : { ...event, seal };
    },
  };
}

/**
 * Returns a proxy for the thread that transfers files. The thread starts when a job first needs it, because many
 * workers never do.
 */
function transferInThread(
  { logger, onFatal }: RemoteFilesDependencies,
  { urls, token, ca, dataDir, cacheBytes, spaceBytes, patienceMs }: FileTransfersOptions,
  shutdown: AsyncDisposableStack,
): FileTransfers {
  const data = { urls, token, ca, dataDir, cacheBytes, spaceBytes, patienceMs };
  let thread: Thread<FileTransfers> | null = null;
  let stopped: Fault | null = null;
  const stop = async (): Promise<void> => {
    // The job is not at fault, so it must not fail.
    stopped = new Fault('stopping', 'this worker is stopping', { causedBy: 'machine' });
    await thread?.stop(stopped);
  };
  const onEnd = (error: Error | null): void => {
    if (error !== null) onFatal(error);
    void stop();
  };
  const start = (): Thread<FileTransfers> => {
    const entry = new URL('./transfer-thread.ts', import.meta.url);
    const started = new Thread<FileTransfers>(entry, { name: 'files', data, onEnd });
    started.serve<TransferEvents>({
      bucketPaused: (reason) =>
        logger.warn({ reason }, 'the bucket has failed, so files come from members for a while'),
    });
    return started;
  };
  shutdown.defer(stop);
  return forwardCalls<FileTransfers>(async (method, args) => {
    if (stopped !== null) throw stopped;
    thread ??= start();
    return await thread.call(method, args);
  });
}

class Remote {
  readonly transfers: FileTransfers;
  readonly seals = createLru<string, string>(SEALS_MAX);

  constructor(transfers: FileTransfers) {
    this.transfers = transfers;
  }

  async call<Name extends FileCall>(
    name: Name,
    request: FileCallRequest<Name>,
    patienceMs?: number,
  ): Promise<FileValues[Name]> {
    return (await this.transfers.call(name, request, patienceMs)) as FileValues[Name];
  }

  held(name: BlobName): Promise<TicketedBlob> {
    return this.transfers.held(formatName(name));
  }
}

function sealKey({ job, kind }: UploadOwner, root: string): string {
  return `${job} ${kind} ${root}`;
}

function remoteTrees(remote: Remote): RemoteFiles['trees'] {
  const { transfers } = remote;
  return {
    materialise: (...request) => transfers.materialise(...request),
    lendInputs: (parts, folder, signal, terms) => transfers.lendInputs(parts, folder, signal, terms),
    dateInputs: (folder, caches) => transfers.dateInputs(folder, caches),
    takeBackInputs: (loan, returned) => transfers.takeBackInputs(loan, returned),
    detachFolders: (overlay, paths) => transfers.detachFolders(overlay, paths),
    async keep(places) {
      const kept = await transfers.keep(places);
      if (kept?.sealed && places.owner) remote.seals.set(sealKey(places.owner, kept.sealed.root), kept.sealed.seal);
      return kept?.outputs ?? null;
    },
    giveWay: (freeBytes) => transfers.giveWay(freeBytes),
    checkDisk: (removable = []) => transfers.checkDisk(removable),
  };
}

function remoteBlobs(remote: Remote): RemoteFiles['blobs'] {
  const { transfers } = remote;
  return {
    async open(name) {
      const bytes = await transfers.read(name);
      return { size: bytes.length, stream: singleChunk(bytes) };
    },
    async put(name, source) {
      const bytes = await concat(source);
      await transfers.putOwn(name, bytes);
      return { size: bytes.length, existed: false, copies: 1 };
    },
    async missing(names) {
      const has = async (name: BlobName) => await remote.call('hasBlob', { blob: await remote.held(name) });
      const found = await Promise.all(names.map(has));
      return names.filter((_, at) => !found[at]);
    },
  };
}

function remoteCaches(remote: Remote, logger: Logger): CacheNames {
  return {
    find: (project, wanted) => remote.call('findCache', { project, ...wanted }),
    async set({ name, digest, bytes }, job) {
      const seal = remote.seals.get(sealKey({ job, kind: 'cache' }, digest)) ?? '';
      await remote.call('setCache', { job, name, digest, bytes, seal });
    },
    recordUse({ project, name }) {
      const failed = (err: unknown): void => logger.debug({ err, name }, 'the use of a cache could not be recorded');
      remote.call('useCache', { project, name }).catch(failed);
    },
  };
}

function remoteMirror(remote: Remote): ImageMirror {
  const manifest: ImageMirror['manifest'] = async (repository, reference) => {
    const listed = isDigest(reference) && { blob: await remote.held(parseName(reference)) };
    const { name, base64 } = await remote.call('mirrorManifest', { repository, reference, ...listed });
    const bytes = Buffer.from(base64, 'base64');
    return { name: parseName(name), bytes, manifest: parseManifest(bytes) };
  };
  return {
    has: (registry) => remote.call('hasMirror', { registry }),
    manifest,
    async provide(repository, kind, name) {
      if (kind === 'manifest') await manifest(repository, formatName(name));
      else await remote.call('mirrorBlob', { repository, blob: await remote.held(name) }, MIRROR_PATIENCE_MS);
    },
  };
}
