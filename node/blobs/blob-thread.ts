import { isMainThread, parentPort, type MessagePort, workerData } from 'node:worker_threads';
import { type Logger, pino } from 'pino';
import { assert } from '../../src/base/errors.ts';
import { LIMITS } from '../../src/base/limits.ts';
import type { BlobName } from '../../src/content/cas/digest.ts';
import { BlobHost } from './blob-host.ts';
import { toPlain } from '../platform/threads/plain-error.ts';
import { reportsOf } from './local/kept-shares.ts';
import { putAll } from './put-all.ts';
import { packLogs } from './pack-logs.ts';
import type {
  BlobCall,
  BlobResults,
  BlobThreadData,
  FromThread,
  GrpcEdgeOptions,
  ToThread,
} from './thread-messages.ts';
import { DiskJobTrees } from './trees/job-trees.ts';
import type { TreeBlobs } from './api/job-trees.ts';
import { TreeCalls } from './trees/tree-calls.ts';
import { gathered, ThreadStreams } from '../platform/threads/thread-streams.ts';
import { ProvenReads } from './workers/proven-reads.ts';
import { checkTree, putForWorker } from './workers/receipts.ts';

interface GrpcServer {
  readonly port: number;
  close(): Promise<void>;
}

/** @param core leads to the node */
export type StartGrpc = (
  dependencies: { readonly host: BlobHost; readonly logger: Logger },
  core: MessagePort,
  options: GrpcEdgeOptions,
) => Promise<GrpcServer>;

const WHOLE = { start: 0, end: Number.MAX_SAFE_INTEGER };

function blobsOfTrees(host: BlobHost): TreeBlobs {
  return {
    open: (name) => host.read(name, WHOLE),
    readMany: (digests) => host.readMany(digests),
    areHere: (digests) => host.areHere(digests),
    prefetchFolders: (digests) => host.folders.prefetch(digests, (missing) => host.readMany(missing)),
    readFolder: (name) => host.folders.read(name),
    async putMany(blobs, options) {
      await host.putMany(blobs, options);
      for (const { name, bytes, kind } of blobs) if (kind === 'folder') host.folders.remember(name, bytes);
    },
    putFile: (name, path, options) => host.call({ method: 'putFile', name, path, ...options }),
    checkDisk: (removable) => host.checkDisk(removable),
  };
}

/**
 * The thread in which the bytes of blobs are read, hashed, written and sent, so that consensus never waits for them.
 */
async function serve(port: MessagePort, data: BlobThreadData, startGrpc: StartGrpc): Promise<void> {
  const post = (message: FromThread, transfer: ArrayBuffer[] = []): void => port.postMessage(message, transfer);
  const streams = new ThreadStreams(post);
  const logger = pino({ level: data.logLevel, base: null }, { write: (line: string) => post({ kind: 'log', line }) });
  const host = await BlobHost.open(data, logger);
  const trees = new TreeCalls(
    await DiskJobTrees.open(blobsOfTrees(host), { ...data.trees, outputBytes: data.capacityBytes }),
  );
  const folders = { readFolder: (name: BlobName) => host.folders.read(name) };
  const proven = new ProvenReads({
    ...folders,
    readMany: (digests) => host.readMany(digests),
    open: (name, range = WHOLE) => host.read(name, range),
  });
  let grpc: GrpcServer | null = null;

  async function answer(id: number, call: BlobCall): Promise<void> {
    try {
      post({ kind: 'answer', id, result: await carryOut(id, call) });
    } catch (error) {
      post({ kind: 'failed', id, error: toPlain(error) });
    }
  }

  async function received<Result>(
    id: number,
    put: (source: AsyncIterable<Uint8Array>) => Promise<Result>,
  ): Promise<Result> {
    const source = streams.receive(id);
    try {
      return await put(source);
    } finally {
      // A put that failed before it read the source must release it too.
      await source.return();
      streams.leave(id);
    }
  }

  async function carryOut(id: number, call: BlobCall): Promise<BlobResults[keyof BlobResults]> {
    switch (call.method) {
      case 'put':
        return await received(id, (source) =>
          host.put(call.name, source, { size: call.size, keepUntil: call.keepUntil, project: call.project }),
        );
      case 'putAll':
        return await received(id, (source) => putAll(source, (blobs) => host.putMany(blobs, { keepUntil: null })));
      case 'putPart':
        return await received(id, (source) => host.partUploads.put(call.part, source));
      case 'open': {
        const { size, stream } = await host.read(call.name, call.range);
        // The bytes follow the answer, so that the receiver is ready for them.
        setImmediate(() => void streams.send(id, stream));
        return { size };
      }
      case 'openArrival': {
        const stream = await host.openArrival(call.arrival, call.range);
        setImmediate(() => void streams.send(id, stream));
        return null;
      }
      case 'readProven': {
        const stream = await proven.read(call.read);
        setImmediate(() => void streams.send(id, gathered(stream)));
        return null;
      }
      case 'exportAll': {
        const { exportBlobs } = await import('./export/export-blobs.ts');
        setImmediate(() => void streams.send(id, gathered(exportBlobs(host.exported(), call.names))));
        return null;
      }
      case 'putForWorker':
        return await received(id, (source) => putForWorker(source, host, call.put));
      case 'checkTree':
        return await checkTree(folders, call.tree);
      case 'beginUpload':
        return await host.uploads.begin(call.project);
      case 'appendUpload':
        return await received(id, (source) => host.uploads.append(call.upload, call.at, source));
      case 'uploadSize':
        return await host.uploads.size(call.upload);
      case 'finishUpload':
        return await host.uploads.finish(call.upload, call.name, call);
      case 'dropUpload':
        await host.uploads.drop(call.upload);
        return null;
      case 'materialise':
      case 'abandon':
      case 'keep':
      case 'checkDisk':
        return await trees.carryOut(id, call);
      case 'serveGrpc':
        grpc = await startGrpc({ host, logger }, call.core, call.options);
        return { port: grpc.port };
      case 'packLogs':
        return await packLogs(call.folder, call.attempts, (digest, bytes) =>
          host.put(digest, bytes, {
            size: digest.size,
            keepUntil: Date.now() + LIMITS.retentionMs,
            project: reportsOf(call.project),
          }),
        );
      case 'close':
        await grpc?.close();
        await host.close();
        return null;
      default:
        return await host.call(call);
    }
  }

  port.on('message', (message: ToThread) => {
    if (message.kind === 'call') void answer(message.id, message.call);
    else if (message.kind === 'need') for (const change of message.changes) void host.call({ method: 'need', change });
    else streams.onMessage(message);
  });
  post({ kind: 'opened', error: null });
}

export function runBlobThread(startGrpc: StartGrpc): void {
  assert(!isMainThread && parentPort !== null, 'the blob thread is started by blob-client.ts');
  const toMain = parentPort;
  serve(toMain, workerData as BlobThreadData, startGrpc).catch((error: unknown) => {
    toMain.postMessage({ kind: 'opened', error: toPlain(error) } satisfies FromThread);
    toMain.close();
  });
}
