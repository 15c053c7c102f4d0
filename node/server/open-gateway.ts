import { endpoint } from '../../src/api/endpoints/endpoint.ts';
import { liveJobsOn } from '../../src/state/index.ts';
import {
  MESSAGE_BYTES_MAX,
  parsePlaces,
  PLACES_HEADER,
  SESSION_PATH,
  SESSION_PROTOCOL,
} from '../worker/protocol/index.ts';
import type { Foundation } from './foundation.ts';
import { handle, readBearerToken, type HttpRoute, type RouteProtocol } from './http/requests/route.ts';
import { acceptWebSocket, endRequest } from './http/requests/web-socket.ts';
import { findWorker } from './identity/worker-credentials.ts';
import { issuingKeys } from './open-keys.ts';
import { cacheNamesIn, imageNamesIn } from './replica-control.ts';
import { NameUses } from './replica/name-uses.ts';
import type { Services } from './services.ts';
import { workerFileRoutes } from './worker-file-routes.ts';
import { FileMacs } from './workers/file-rights.ts';
import { Gateway } from './workers/gateway.ts';
import { NotAdmitted } from './workers/session-admission.ts';
import { WorkerFiles } from './workers/worker-files.ts';
import { WorkerLogs } from './workers/worker-logs.ts';
import { WorkerPlaces } from './workers/worker-places.ts';

/**
 * Makes this member ready for workers. The gateway is a duty, and the routes serve their sessions, files and images.
 */
export function openGateway(
  member: Foundation,
  services: Services,
): { readonly gateway: Gateway; readonly routes: readonly HttpRoute[] } {
  const { replica, config } = member;
  const { core, jobTokens, sealer, renewals, tracer, logs, workerAttempts } = services;
  const macs = new FileMacs(issuingKeys(member, replica));
  const gateway = new Gateway(
    member,
    {
      jobTokens,
      sealer,
      renewals,
      quorum: core.quorum,
      credentials: core.workerCredentials,
      places: new WorkerPlaces(member, core.workerCredentials, workerAttempts),
      logs: new WorkerLogs(member, logs.pushed),
      ends: logs.pushedEnds,
      checkOutputs: (job, { rootDigest: root, bytes }, seal) => macs.isSealed(job, 'outputs', { root, bytes, seal }),
      traceparent: (job) => tracer?.traceparentOf(job),
    },
    config.timing,
  );
  workerAttempts.connectSessions(gateway);
  return { gateway, routes: [sessionRoute(gateway), ...fileRoutes(member, services, macs)] };
}

function fileRoutes({ replica, config, logger }: Foundation, services: Services, macs: FileMacs): readonly HttpRoute[] {
  const { core, blobs, mirror, jobs } = services;
  const files = new WorkerFiles(
    {
      jobsOf: (worker) => liveJobsOn(replica.state, worker),
      catchUp: async () => {
        await core.workerCredentials.catchUp();
      },
      reachesLeader: () => replica.consensus.hasActiveLeader,
      findJob: (id) => jobs.find(id),
      caches: cacheNamesIn(core.state, logger),
      images: imageNamesIn(replica, new NameUses(core.state, logger)),
      mirror,
      blobs: blobs.workers,
      store: blobs.store,
      macs,
    },
    { treeBytes: config.blobs.spaceBytes },
  );
  return workerFileRoutes({
    files,
    authenticate: (bearer) => core.workerCredentials.authenticate(bearer),
    findWorker: (bearer) => findWorker(replica.state, bearer),
  });
}

const openSession = endpoint({
  method: 'GET',
  path: SESSION_PATH,
  // The credential of a worker is not a token of the API, so the gateway checks it.
  scope: 'public',
  summary: 'Begin the session of a worker',
  responses: { 101: { description: `A WebSocket with the subprotocol \`${SESSION_PROTOCOL}\`.` } },
});

const protocol: RouteProtocol = {
  tokenOf: readBearerToken,
  errorAnswer: (error, problem) => ({
    status: problem.status,
    headers: error instanceof NotAdmitted ? { 'retry-after': String(Math.ceil(error.retryAfterMs / 1000)) } : {},
    body: problem,
  }),
};

function sessionRoute(gateway: Pick<Gateway, 'accept'>): HttpRoute {
  const route = handle(openSession, async ({ raw, headers }) => {
    await gateway.accept(
      readBearerToken(headers.authorization),
      () => acceptWebSocket(raw, { protocol: SESSION_PROTOCOL, messageBytesMax: MESSAGE_BYTES_MAX.member }),
      parsePlaces(raw.headers[PLACES_HEADER]),
    );
    endRequest(raw);
    return { kind: 'webSocket' };
  });
  return { ...route, protocol };
}
