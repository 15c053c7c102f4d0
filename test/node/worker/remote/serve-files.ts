import { once } from 'node:events';
import { createServer, request as forward } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pino } from 'pino';
import { expect, onTestFinished } from 'vitest';
import type { WorkerPutOptions } from '../../../../node/blobs/api/worker-blobs.ts';
import type { BlobClient } from '../../../../node/server/blobs/blob-client.ts';
import { workerFileRoutes } from '../../../../node/server/worker-file-routes.ts';
import { FileMacs } from '../../../../node/server/workers/file-rights.ts';
import { WorkerFiles, type WorkerFilesDependencies } from '../../../../node/server/workers/worker-files.ts';
import { openFileTransfers } from '../../../../node/worker/remote/files/file-transfers.ts';
import { openRemoteFiles } from '../../../../node/worker/remote/files/open-remote-files.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { LiveJob } from '../../../../src/jobs/job.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { jobId } from '../../../src/builders.ts';
import { NO_MIRROR } from '../../../layers/registry/member/serve-registry.ts';
import { FakeCore } from '../../server/http/fake-core.ts';
import { serve } from '../../server/http/serving.ts';
import { memoryFolder } from '../../server/storage/temp-folder.ts';

export const RETENTION_MS = 24 * 3_600_000;
export const TREE_BYTES = 8 * 1024 * 1024;

/** What a proxy does with the answer to a request. `cut` and `frozen` pass only its first half. A number is a page with that status. */
type Trouble =
  | 'none'
  | 'cut'
  | 'frozen'
  | 'changed'
  | 'badGateway'
  | 'tooFewCopies'
  | 'oldMember'
  | 'busy'
  | 'silent'
  | 'foreignJson'
  | number;

/** A member with the real routes behind a proxy, and the worker `one`. Tokens are the ids of workers. */
export async function serveFiles(client: BlobClient, more: Partial<WorkerFilesDependencies> = {}) {
  const jobs = new Map<string, LiveJob[]>([
    ['one', []],
    ['other', []],
  ]);
  const puts: WorkerPutOptions[] = [];
  /** The hashes of the entries that were read. */
  const read: string[] = [];
  /** Why the worker has stopped using the bucket. */
  const pauses: string[] = [];
  const placement = { self: 'a' as NodeId, holders: ['a', 'b'] as NodeId[], copies: 1 };
  const macs = new FileMacs({ clusterKey: new Uint8Array(32), clusterId: 'test' });
  const files = new WorkerFiles(
    {
      jobsOf: (worker) => jobs.get(worker) ?? [],
      catchUp: async () => {},
      reachesLeader: () => true,
      findJob: async () => null,
      caches: { find: async () => null, set: async () => {}, recordUse() {} },
      images: { find: async () => ({ manifest: null, hasRepository: false }) },
      mirror: NO_MIRROR,
      macs,
      store: client.store,
      blobs: {
        placement: async () => placement,
        readProven(request) {
          read.push(...request.wanted.flatMap((position) => request.steps[position - 1]?.[1] ?? []));
          return client.workers.readProven(request);
        },
        locateTree: (root) => client.workers.locateTree(root),
        checkTree: (tree) => client.workers.checkTree(tree),
        putForWorker: (source, put) => client.workers.putForWorker(source, (puts[puts.length] = put)),
      },
      ...more,
    },
    { treeBytes: TREE_BYTES },
  );
  const findWorker = (token: string | null) => (jobs.has(token ?? '') ? { id: token as NodeId, pool: 'test' } : null);
  const authenticate = async (token: string | null) =>
    findWorker(token) ?? Promise.reject(new Rejection('unauthenticated', 'the token is not known'));
  const served = await serve(new FakeCore(), { layerRoutes: workerFileRoutes({ files, findWorker, authenticate }) });
  const proxy = await startProxy(served.port);
  const options = { urls: [proxy.url], token: 'one', dataDir: await memoryFolder() };
  return {
    ...proxy,
    options,
    jobs,
    puts,
    read,
    pauses,
    placement,
    macs,
    transfers: (patienceMs?: number) =>
      openFileTransfers(
        { bucketPaused: (reason) => pauses.push(reason) },
        { ...options, ...(patienceMs !== undefined && { patienceMs }) },
      ),
    /** With its thread. */
    remote() {
      const shutdown = new AsyncDisposableStack();
      onTestFinished(() => shutdown.disposeAsync());
      const onFatal = (error: Error) => expect.fail(error.message);
      return openRemoteFiles({ logger: pino({ level: 'silent' }), onFatal }, options, shutdown);
    },
    assign(number: number, spec: Partial<JobSpec>, worker = 'one'): LiveJob {
      const plan = { project: 'team', retentionMs: RETENTION_MS };
      const job = { id: jobId(number), spec, plan, current: { attempt: 1 } } as LiveJob;
      jobs.get(worker)?.push(job);
      return job;
    },
    ask: (worker: string, path: string, body: object) =>
      served.ask('POST', `/v1/workers/files/${path}`, {
        headers: { authorization: `Bearer ${worker}` },
        ...(body instanceof Uint8Array ? { body } : { json: body }),
      }),
  };
}

async function startProxy(port: number) {
  const paths: string[] = [];
  const troubles: Trouble[] = [];
  const unknownPaths = new Set<string | undefined>();
  const proxy = createServer((request, response) => {
    const { url: path = '', method, headers } = request;
    paths.push(path.replace(/.*\/|\?.*/g, ''));
    const trouble = unknownPaths.has(paths.at(-1)) ? 'oldMember' : (troubles.shift() ?? 'none');
    if (trouble === 'badGateway') return void response.writeHead(502).end('<h1>Bad Gateway</h1>');
    if (trouble === 'tooFewCopies') return void response.writeHead(503).end('{"code":"peerUnreachable","detail":""}');
    if (trouble === 'oldMember') return void response.writeHead(404).end('{"code":"notFound","detail":""}');
    if (trouble === 'foreignJson') return void response.writeHead(404).end('{"code":"NoRoute"}');
    if (trouble === 'busy') return void response.writeHead(429).end('{"code":"tooManyRequests","detail":""}');
    if (trouble === 'silent') return;
    if (typeof trouble === 'number')
      return void response.writeHead(trouble, { 'content-type': 'text/html' }).end('<p>');
    const target = { host: '127.0.0.1', port, path, method, headers: { ...headers, host: `127.0.0.1:${port}` } };
    const sent = forward(target, (answer) => {
      response.writeHead(answer.statusCode ?? 0, answer.headers);
      if (trouble === 'none') return void answer.pipe(response);
      void answer.toArray().then((chunks: Buffer[]) => {
        const bytes = Buffer.concat(chunks);
        if (trouble === 'changed') response.end(bytes.fill(7, bytes.length - 2));
        else response.write(bytes.subarray(0, bytes.length / 2), () => trouble === 'cut' && response.destroy());
      });
    });
    request.pipe(sent.on('error', () => response.destroy()));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => proxy.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`, paths, troubles, unknownPaths };
}
