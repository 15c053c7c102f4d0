import type { IncomingMessage } from 'node:http';
import { z } from 'zod';
import { partQuery } from '../../src/api/endpoints/blobs.ts';
import { endpoint } from '../../src/api/endpoints/endpoint.ts';
import { checkInput } from '../../src/base/check-input.ts';
import { Fault, Rejection } from '../../src/base/errors.ts';
import { levelHas } from '../../src/base/features.ts';
import type { NodeId } from '../../src/base/ids.ts';
import { LIMITS } from '../../src/base/limits.ts';
import { parseJson } from '../../src/base/parse-json.ts';
import { parseFileBlobName } from '../../src/content/cas/digest.ts';
import { levelOfVersion } from '../../src/state/tables/cluster-level.ts';
import type { BytesOrStream } from '../blobs/index.ts';
import { isBucketFault } from '../platform/object-storage/await-bucket.ts';
import { SharedLimit } from '../platform/shared-limit.ts';
import {
  FILE_CALLS,
  FILES_PATH,
  locateRequest,
  readRequest,
  REQUESTS_MAX,
  uploadOwner,
  writeQuery,
} from '../worker/protocol/index.ts';
import { readBytes, readChunks, readText } from './http/requests/body.ts';
import {
  type RouteAnswer,
  handle,
  json,
  readBearerToken,
  type HttpRoute,
  type RouteProtocol,
} from './http/requests/route.ts';
import type { WorkerIdentity } from './identity/worker-credentials.ts';
import type { WorkerFiles } from './workers/worker-files.ts';

type Caller = Pick<WorkerIdentity, 'id' | 'pool'>;

export interface FileRoutesDependencies {
  readonly files: Pick<WorkerFiles, 'read' | 'locate' | 'write' | 'writePart' | 'calls'>;
  /** Authenticates a worker as `WorkerCredentials.authenticate` does. */
  readonly authenticate: (bearer: string | null) => Promise<Caller>;
  /** Finds a worker without waiting. Returns null if this replica does not know the token. */
  readonly findWorker: (bearer: string) => Caller | null;
}

/** A worker that does not read for this long loses its transfer. */
const STALL_MS = 60_000;
/** Blobs in a body up to this size are passed to the blob thread at once. */
const SHORT_BODY = { name: 'shortBodyBytes', value: 64 * 1024 };

/**
 * What all file routes share. They are `public` and take a raw stream, because a worker's credential is not an API
 * token: the handler checks it, and only then reads the body.
 */
const ANY_REQUEST = {
  method: 'POST',
  scope: 'public',
  summary: 'Transfer the files of the jobs of a worker',
  body: { kind: 'stream', types: null, content: null },
  responses: { 200: { description: 'The format is internal.', schema: z.unknown() } },
} as const;

const partOfWorker = uploadOwner.extend({ ...partQuery.shape, name: z.string() });

const PIECE_BYTES = 256 * 1024;

/** Returns the routes that serve the requests of workers for files and images. */
export function workerFileRoutes({ files, authenticate, findWorker }: FileRoutesDependencies): readonly HttpRoute[] {
  const transfers = new SharedLimit('workerTransfers');
  const inProgress = new Map<NodeId, number>();
  const count = (worker: NodeId, change: number): void => {
    const sum = (inProgress.get(worker) ?? 0) + change;
    if (sum === 0) inProgress.delete(worker);
    else inProgress.set(worker, sum);
  };

  /** Authenticates and answers a request, which counts towards the limits until its answer has been sent. */
  async function serve(
    raw: IncomingMessage,
    kind: 'transfer' | 'call',
    answer: (worker: NodeId) => Promise<RouteAnswer<object>>,
  ): Promise<RouteAnswer<object>> {
    const caller = await authenticate(readBearerToken(raw.headers.authorization));
    const { id } = caller;
    if ((inProgress.get(id) ?? 0) >= REQUESTS_MAX) {
      throw new Rejection('tooManyRequests', `this worker has ${REQUESTS_MAX} requests for files in progress`);
    }
    using held = new DisposableStack();
    if (kind === 'transfer') held.adopt(transfers.acquire(shareOf(caller)), () => transfers.release(shareOf(caller)));
    held.adopt(count(id, 1), () => count(id, -1));
    const result = await answer(id).catch((error: unknown) => {
      throw knownToWorker(error, raw);
    });
    return result.kind === 'stream' ? { ...result, pieces: disposeAfter(held.move(), result.pieces) } : result;
  }

  const read = handle(endpoint({ ...ANY_REQUEST, path: `${FILES_PATH}/read` }), ({ raw }) =>
    serve(raw, 'transfer', async (worker) => {
      const found = await files.read(worker, await bodyOf(raw, readRequest));
      raw.socket.setTimeout(STALL_MS);
      if (found instanceof Uint8Array) return { kind: 'bytes', status: 200, bytes: found };
      if ('address' in found) return json(found);
      return {
        kind: 'stream',
        status: 200,
        headers: { 'content-type': 'application/octet-stream' },
        pieces: found,
        onWritten: free,
      };
    }),
  );
  const locate = handle(endpoint({ ...ANY_REQUEST, path: `${FILES_PATH}/locate` }), ({ raw }) =>
    serve(raw, 'transfer', async (worker) => {
      const { root } = await bodyOf(raw, locateRequest);
      const located = await files.locate(worker, root);
      raw.socket.setTimeout(STALL_MS);
      // The answer can have megabytes. As a stream, it counts towards the limits until the worker has read it.
      return {
        kind: 'stream',
        status: 200,
        headers: { 'content-type': 'application/json' },
        pieces: inPieces(located),
      };
    }),
  );
  const write = handle(endpoint({ ...ANY_REQUEST, path: `${FILES_PATH}/write`, query: writeQuery }), ({ raw, query }) =>
    serve(raw, 'transfer', async (worker) => json(await files.write(worker, query, await blobsIn(raw)))),
  );
  const writePart = handle(
    endpoint({ ...ANY_REQUEST, path: `${FILES_PATH}/writePart`, query: partOfWorker }),
    ({ raw, query: { name, size, ...part } }) =>
      serve(raw, 'transfer', async (worker) =>
        json(await files.writePart(worker, { ...part, digest: { ...parseFileBlobName(name), size } }, readChunks(raw))),
      ),
  );
  const calls = FILE_CALLS.map(({ name, request }) => {
    const call = files.calls[name] as (worker: NodeId, request: unknown) => Promise<object>;
    return handle(endpoint({ ...ANY_REQUEST, path: `${FILES_PATH}/${name}` }), ({ raw }) =>
      serve(raw, 'call', async (worker) => json(await call(worker, await bodyOf(raw, request)))),
    );
  });
  const protocol: RouteProtocol = {
    tokenOf: () => null,
    hostedHolder({ authorization = '' }) {
      const caller = findWorker(authorization.replace(/^Bearer +/i, ''));
      return caller === null ? null : shareOf(caller);
    },
    checkTokens: async ({ authorization }) => {
      await authenticate(readBearerToken(authorization));
    },
    errorAnswer: (_error, problem) => ({ status: problem.status, headers: {}, body: problem }),
  };
  return [read, locate, write, writePart, ...calls].map((route) => ({ ...route, protocol }));
}

/** Returns the holder of a worker's share. Pools share limits as projects do, and workers as subprojects do. */
function shareOf({ pool, id }: Caller): string {
  return `${pool}/${id}`;
}

async function bodyOf<Schema extends z.ZodType>(raw: IncomingMessage, schema: Schema): Promise<z.output<Schema>> {
  return checkInput(schema, parseJson(await readText(raw, { name: 'bodyBytes', value: LIMITS.bodyBytes })));
}

async function* inPieces(bytes: Uint8Array): AsyncGenerator<Uint8Array, void> {
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) yield bytes.subarray(at, at + PIECE_BYTES);
}

async function blobsIn(raw: IncomingMessage): Promise<BytesOrStream> {
  const isShort = Number(raw.headers['content-length'] ?? Infinity) <= SHORT_BODY.value;
  return isShort ? await readBytes(raw, SHORT_BODY) : readChunks(raw);
}

/**
 * Frees the memory of a piece that was sent. The blob thread has transferred each piece with its own buffer. Left as
 * garbage, those buffers cause collections of the whole heap, and members need a third more processor time for a new
 * worker.
 */
function free(piece: Uint8Array | string): void {
  if (typeof piece !== 'string' && piece.buffer instanceof ArrayBuffer) piece.buffer.transfer(0);
}

async function* disposeAfter<Piece>(held: Disposable, pieces: AsyncIterable<Piece>): AsyncGenerator<Piece, void> {
  using _ = held;
  yield* pieces;
}

/**
 * Turns a fault of the bucket into `peerUnreachable` for a worker older than version 0.5. Such a worker treats an
 * unknown code as a failure of its own machine, and gives up its outputs after a minute, whereas it waits if the
 * members cannot reach each other.
 */
function knownToWorker(error: unknown, { headers }: IncomingMessage): unknown {
  const version = headers['user-agent']?.replace('quorate/', '') ?? '';
  if (!isBucketFault(error) || levelHas(levelOfVersion(version), 'bucket')) return error;
  return new Fault('peerUnreachable', error.message);
}
