import type { Logger } from 'pino';
import { type BlobName, formatName, parseName } from '../../../../src/content/cas/digest.ts';
import { parseManifest } from '../../../../src/content/images/manifest.ts';
import { isDigest } from '../../../../src/content/images/repository.ts';
import { concat } from '../../../blobs/bytes/blob-bytes.ts';
import { createLru } from '../../../platform/lru.ts';
import { singleChunk } from '../../../platform/streams/single-chunk.ts';
import type { CacheNames, Control, ImageMirror, EndedEvent } from '../../control/control.ts';
import type { WorkerDependencies } from '../../open-worker.ts';
import type { FileCall, FileRequest, FileValues, Held, UploadOwner } from '../../protocol/files.ts';
import type { FileTransfers } from './file-transfers.ts';
import { FilesThread, type FilesThreadDependencies, type FilesThreadOptions } from './files-thread.ts';

/** What `openWorker` and its `Control` need for files and images. */
export interface RemoteFiles
  extends Pick<WorkerDependencies, 'blobs' | 'findJob'>, Pick<Control, 'caches' | 'images' | 'mirror'> {
  /** Adds a member's proof that it has stored the outputs. Members accept no outputs without one. */
  readonly withSeal: (event: EndedEvent) => EndedEvent & { readonly seal?: string };
}

type Use = <Result>(action: (transfers: FileTransfers) => Promise<Result>) => Promise<Result>;

/** A seal is needed until the end of its job is reported. */
const SEALS_MAX = 10_000;
/** How long a worker asks again for a layer that the cluster is fetching, if proxies cut its requests. */
const MIRROR_PATIENCE_MS = 10 * 60_000;

/** Gives a worker the files and images of its jobs. It uses HTTP requests of its own, and not the session. */
export function openRemoteFiles(
  dependencies: FilesThreadDependencies,
  options: FilesThreadOptions,
  shutdown: AsyncDisposableStack,
): RemoteFiles {
  const thread = shutdown.adopt(new FilesThread(dependencies, options), (started) => started.close());
  const remote = new Remote((action) => thread.use(action));
  return {
    blobs: remoteBlobs(remote),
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

class Remote {
  readonly use: Use;
  readonly seals = createLru<string, string>(SEALS_MAX);

  constructor(use: Use) {
    this.use = use;
  }

  async call<Name extends FileCall>(
    name: Name,
    request: FileRequest<Name>,
    patienceMs?: number,
  ): Promise<FileValues[Name]> {
    return (await this.use((transfers) => transfers.call(name, request, patienceMs))) as FileValues[Name];
  }

  held(name: BlobName): Promise<Held> {
    return this.use((transfers) => transfers.held(formatName(name)));
  }
}

function sealKey({ job, kind }: UploadOwner, root: string): string {
  return `${job} ${kind} ${root}`;
}

function remoteBlobs(remote: Remote): RemoteFiles['blobs'] {
  const { use } = remote;
  return {
    materialise: (parts, folder, signal, sharing = 'shared') =>
      use((transfers) => transfers.materialise(parts, folder, sharing, signal)),
    async keep(places) {
      const kept = await use((transfers) => transfers.keep(places));
      if (kept?.sealed && places.owner) remote.seals.set(sealKey(places.owner, kept.sealed.root), kept.sealed.seal);
      return kept?.outputs ?? null;
    },
    checkDisk: (removable = []) => use((transfers) => transfers.checkDisk(removable)),
    async open(name) {
      const bytes = await use((transfers) => transfers.read(name));
      return { size: bytes.length, stream: singleChunk(bytes) };
    },
    async put(name, source) {
      const bytes = await concat(source);
      await use((transfers) => transfers.putOwn(name, bytes));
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
