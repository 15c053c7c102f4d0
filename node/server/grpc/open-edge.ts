import { hash } from 'node:crypto';
import { MessageChannel } from 'node:worker_threads';
import type { Logger } from 'pino';
import type { Identity } from '../../../src/access/auth.ts';
import { allows } from '../../../src/access/grants.ts';
import type { LogEvent } from '../../../src/api/views/views.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { toRejection } from '../../../src/base/refusal.ts';
import type { JobState } from '../../../src/jobs/job.ts';
import { requiresVerifiedRefs, usesDeclaredSizes } from '../../../src/state/index.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import type { GrpcEdgeOptions } from '../../blobs/blob-thread.ts';
import { type Address, formatAddress, isOnLoopback } from '../../platform/net/address.ts';
import type { ReportCertificate } from '../../platform/net/certificate-watch.ts';
import { listenError } from '../../platform/net/listen-error.ts';
import { ThreadConnection } from '../../platform/threads/thread-calls.ts';
import type { BlobClient } from '../blobs/blob-client.ts';
import type { CoreServices } from '../service/core.ts';
import type { FollowedJob } from '../service/jobs/job-service.ts';
import type { CoreCalls, EdgeCalls, AttemptOutputBytes } from './core-calls.ts';
import { GRPC_LIMITS } from './limits.ts';

interface GrpcEdgeDependencies {
  readonly core: CoreServices;
  readonly blobs: Pick<BlobClient, 'serveGrpc'>;
  readonly layerCalls: EdgeCalls['layers'];
  readonly logger: Pick<Logger, 'warn'>;
  readonly reportCertificate: ReportCertificate;
}

interface GrpcOptions extends GrpcEdgeOptions {
  readonly auth: 'required' | 'loopbackOpen';
}

/**
 * Starts the gRPC server in the blob thread and answers its calls to the node.
 * @returns the bound address
 * @throws Rejection `forbidden` for an address beyond loopback without authentication; as `listenError`
 */
export async function openGrpcEdge(
  { core, blobs, logger, layerCalls, reportCertificate }: GrpcEdgeDependencies,
  { auth, ...options }: GrpcOptions,
): Promise<Address> {
  const { listen, tls } = options;
  const loopback = await isOnLoopback(listen.host).catch((error: unknown) => {
    throw listenError('gRPC', formatAddress(listen), error);
  });
  if (auth === 'loopbackOpen' && !loopback) {
    const detail = `without authentication gRPC is available only on loopback, not on ${formatAddress(listen)}`;
    throw new Rejection('forbidden', detail);
  }
  if (!loopback && tls === null) {
    const address = formatAddress(listen);
    logger.warn(
      { address },
      'gRPC is not encrypted, so others on the network can read tokens: set --grpc-tls-cert and --grpc-tls-key',
    );
  }
  const channel = new MessageChannel();
  new ThreadConnection(channel.port1).serve<EdgeCalls>({
    ...answerCoreCalls(core),
    layers: layerCalls,
    reportCertificate: async (problem, expiresAt) => reportCertificate(problem, expiresAt),
  });
  // The port closes with the other thread, so it must not keep the process running.
  channel.port1.unref();
  const { port } = await blobs.serveGrpc(options, channel.port2);
  return { host: listen.host, port };
}

/** Returns the node's implementation of the calls from the gRPC server. */
export function answerCoreCalls(core: CoreServices): CoreCalls {
  const changed = (id: JobId, from: JobState | null, signal: AbortSignal): Promise<FollowedJob> =>
    core.jobs.changed(id, from, GRPC_LIMITS.stageMs, signal);
  return {
    authenticate(bearer) {
      const loss = core.quorum.loss();
      return loss === null ? core.tokens.authenticate(bearer) : Promise.reject(loss);
    },
    async checkJob(identity, scope, id) {
      await core.jobTokenAccess.check(identity, { kind: 'job', id });
      if (!allows(identity.scopes, scope)) await core.projectAccess.check(identity, scope, { kind: 'job', id });
    },
    noteRefusal: async (request) => core.accessNotes.refused(request),
    clusterHas: (feature) => core.state.read('stale', (state) => clusterHas(state, feature)),
    requiresVerifiedRefs: (project) => core.state.read('stale', (state) => requiresVerifiedRefs(state, project)),
    usesDeclaredSizes: (project) => core.state.read('stale', (state) => usesDeclaredSizes(state, project)),
    async share(identity, spec, key, signal) {
      const shareKey = keyFor(identity, key);
      const [result] = await core.submitter.submit(identity, [{ spec, idempotency: null, shareKey }]);
      // Return the id even if following the job fails: the caller must be able to remove itself from the waiters.
      if (result?.ok === true) return { id: result.id, job: await changed(result.id, null, signal).catch(() => null) };
      if (result === undefined) throw new Rejection('conflict', 'the submission was not answered');
      throw toRejection(result);
    },
    addWaiter: (identity, id) => core.jobs.addWaiter(identity, id),
    removeWaiter: (identity, id) => core.jobs.removeWaiter(identity, id),
    job: (id) => core.jobs.get(id, 'linearizable'),
    changedJob: changed,
    async cancelJob(identity, id) {
      await core.jobs.cancel(identity, id, 'any');
    },
    async followOutput({ job, attempt, stream, from }, signal) {
      const position = { attempt, stdout: 0, stderr: 0, [stream]: from };
      return copied(await core.logs.read(job, { stream, follow: true, tail: null, attempt, from: position }, signal));
    },
    output: (id, attempt, maxBytes) => readOutput(core, id, attempt, maxBytes),
  };
}

/**
 * Returns the key under which a caller's job is shared with other callers. Work that a job submits ends with that job
 * and is not visible to others, so a job token gets keys of its own.
 */
function keyFor({ principal: { job } }: Identity, key: string): string {
  return job === undefined ? key : hash('sha256', `${job.id} ${key}`);
}

/**
 * Copies the bytes, because all readers of a log on this node share them and the other thread takes ownership of what
 * it receives.
 */
async function* copied(events: AsyncIterable<LogEvent>): AsyncGenerator<Uint8Array<ArrayBuffer>, void> {
  for await (const { data } of events) yield new Uint8Array(data);
}

async function readOutput(
  core: CoreServices,
  id: JobId,
  attempt: number,
  maxBytes: number,
): Promise<AttemptOutputBytes> {
  const chunks = { stdout: [] as Uint8Array[], stderr: [] as Uint8Array[] };
  const left = { stdout: maxBytes, stderr: maxBytes };
  const enough = new AbortController();
  const query = { stream: 'both', follow: false, tail: null, attempt } as const;
  for await (const { stream, data } of await core.logs.read(id, query, enough.signal)) {
    if (left[stream] > 0) chunks[stream].push(data.subarray(0, left[stream]));
    left[stream] -= data.length;
    if (left.stdout <= 0 && left.stderr <= 0) break;
  }
  enough.abort();
  return { stdout: Buffer.concat(chunks.stdout), stderr: Buffer.concat(chunks.stderr) };
}
