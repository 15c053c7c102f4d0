import { once } from 'node:events';
import type { ClientRequest } from 'node:http';
import { duplexPair } from 'node:stream';
import { packTar } from 'modern-tar';
import { pino } from 'pino';
import { expect, onTestFinished } from 'vitest';
import { BLOB_LIMITS } from '../../../node/blobs/bytes/limits.ts';
import { Mirror } from '../../../node/blobs/mirror/mirror.ts';
import {
  byteStreamService,
  type LogStreams,
} from '../../../layers/bazel/grpc/remote-execution/cas/byte-stream-service.ts';
import type { CasStore } from '../../../layers/bazel/grpc/remote-execution/cas/cas-store.ts';
import { httpRoutes as runnerRoutes } from '../../../layers/gitlab/runner-api/http-routes.ts';
import type { AuthenticatedCall } from '../../../node/server/grpc/call.ts';
import { httpRoutes } from '../../../layers/registry/member/http-routes.ts';
import { ExecProcesses } from '../../../node/runner/exec/exec-processes.ts';
import { createNodeLauncher } from '../../../node/runner/launch/launcher-node.ts';
import { chooseMakeInputPipe, chooseMakePipe } from '../../../node/runner/system/make-pipe.ts';
import { MirroredImages } from '../../../node/server/blobs/mirrored-images.ts';
import { workerFileRoutes } from '../../../node/server/worker-file-routes.ts';
import { PROJECT_SCOPES } from '../../../src/access/grants.ts';
import type { JobId, NodeId } from '../../../src/base/ids.ts';
import { openStore, uploadsTo } from '../../node/blobs/support.ts';
import { digestOf, NO_MIRROR } from '../../layers/registry/member/serve-registry.ts';
import { ExecClient } from '../../node/runner/exec/exec-client.ts';
import { hostingParts } from '../../node/server/hosted/hosting-replica.ts';
import { FakeBlobs } from '../../node/server/http/fake-blobs.ts';
import { FakeCore } from '../../node/server/http/fake-core.ts';
import { linesOf, readReply, responseTo, serve, type Served } from '../../node/server/http/serving.ts';
import { tempFolder } from '../../node/server/storage/temp-folder.ts';
import { bearer, groupId, jobId, submit } from '../../src/builders.ts';
import { testMember } from '../../support/test-member.ts';
import { type Contest, LIMIT, refusalOf } from './contest.ts';
import { Teams } from './state-contests.ts';

const logger = pino({ level: 'silent' });

/** Holds those who enter until the end of the test. */
class Trap {
  readonly #end = Promise.withResolvers<void>();
  #entered = Promise.withResolvers<null>();

  constructor() {
    onTestFinished(() => this.#end.resolve());
  }

  async enter(): Promise<void> {
    this.#entered.resolve(null);
    await this.#end.promise;
  }

  /** Starts something that enters or is refused. @returns null if it has entered, else the refusal */
  async race(start: () => Promise<string | null>): Promise<string | null> {
    this.#entered = Promise.withResolvers();
    return await Promise.race([this.#entered.promise, start().catch(String)]);
  }
}

function grantsFor(project: string) {
  return [{ projects: [project], scopes: PROJECT_SCOPES }];
}

/** Opens a request with the token of a project. It is closed at the end of the test. */
function open(served: Served, project: string, method: string, path: string): ClientRequest {
  served.core.addToken(project, [], grantsFor(project));
  served.core.projectAccess.check = async () => {};
  const type = method === 'POST' ? { 'content-type': 'application/x-ndjson' } : {};
  const call = served.open(method, path, { authorization: `Bearer ${project}`, ...type });
  call.on('error', () => {});
  onTestFinished(() => void call.destroy());
  return call;
}

/** @returns the body of a refusal */
async function refusalIn(call: ClientRequest): Promise<string | null> {
  const response = await responseTo(call);
  return (response.statusCode ?? 0) < 300 ? null : (await readReply(response)).text;
}

/** GET requests that the core holds. */
async function heldRequests(
  path: string,
  hold: (core: FakeCore, enter: () => Promise<void>) => void,
): Promise<Contest> {
  const served = await serve();
  const trap = new Trap();
  hold(served.core, () => trap.enter());
  return { take: (project) => trap.race(() => refusalIn(open(served, project, 'GET', path).end())) };
}

function endless(enter: () => Promise<void>): () => AsyncGenerator<never, void> {
  return async function* () {
    await enter();
    yield* [];
  };
}

async function groupKeepAlives(): Promise<Contest> {
  const served = await serve();
  const trap = new Trap();
  served.core.groups.renew = () => trap.enter() as Promise<never>;
  const path = `/v1/groups/${groupId(1)}/keep-alive`;
  return { take: (project) => trap.race(() => refusalIn(open(served, project, 'POST', path).end())) };
}

/** Every job can send them with its own token. */
async function hostedRequests(): Promise<Contest> {
  const teams = new Teams();
  const core = new FakeCore();
  core.replica = teams.replica;
  const served = await serve(core, { layerRoutes: runnerRoutes({ core, layers: [] }) });
  const trap = new Trap();
  core.state.read = () => trap.enter() as Promise<never>;
  return {
    take(project) {
      const n = teams.next();
      teams.as(project, submit(n, { spec: { project } }));
      const headers = { 'job-token': hostingParts().tokens.format({ id: jobId(n), attempt: 1 }) };
      return trap.race(async () => (await served.ask('GET', '/api/v4/jobs/1/artifacts', { headers })).text);
    },
  };
}

/** Each project has a pool with one worker. */
async function workerTransfers(): Promise<Contest> {
  const trap = new Trap();
  const findWorker = (token: string | null) => ({ id: token?.replaceAll('/', '-') as NodeId, pool: token ?? '' });
  const files = { write: () => trap.enter(), calls: {} } as never;
  const layerRoutes = workerFileRoutes({ files, findWorker, authenticate: async (token) => findWorker(token) });
  const served = await serve(new FakeCore(), { layerRoutes });
  const path = '/v1/workers/files/write?job=1&kind=outputs';
  return { take: (project) => trap.race(() => refusalIn(open(served, project, 'POST', path).end())) };
}

async function batchesInFlight(): Promise<Contest> {
  const served = await serve();
  return {
    take(project) {
      const call = open(served, project, 'POST', '/v1/jobs/batch');
      call.flushHeaders();
      return refusalIn(call);
    },
  };
}

async function batchRefs(): Promise<Contest> {
  const served = await serve();
  return {
    async take(project) {
      const call = open(served, project, 'POST', '/v1/jobs/batch');
      call.write(`${JSON.stringify({ ref: 'first', command: ['true'], project })}\n`);
      const line = String((await linesOf(await responseTo(call)).next()).value);
      return line.includes('"id"') ? null : line;
    },
  };
}

async function blobUploads(): Promise<Contest> {
  const core = new FakeCore();
  core.replica = new Teams().replica;
  const uploads = uploadsTo(await openStore(await tempFolder()), { uploads: LIMIT });
  onTestFinished(() => uploads.close());
  const blobs = Object.assign(new FakeBlobs(), { uploads });
  const served = await serve(core, { blobs, layerRoutes: httpRoutes({ core, blobs, mirror: NO_MIRROR, logger }) });
  return {
    take(project) {
      // The project of an image is the first level of its name.
      const call = open(served, project, 'POST', '/v2/images/app/blobs/uploads/');
      core.tokensByText.set(project, { principal: bearer(project), scopes: [], grants: grantsFor('images'), project });
      return refusalIn(call.end());
    },
  };
}

async function archiveEntries(): Promise<Contest> {
  const blobs = new FakeBlobs();
  const trap = new Trap();
  const archive = await packTar([{ header: { name: 'folder/', type: 'directory', size: 0 } }]);
  async function* unfinished(): AsyncGenerator<Uint8Array, void> {
    yield archive.subarray(0, 512);
    await trap.enter();
  }
  return { take: (project) => trap.race(() => refusalOf(() => blobs.putArchive(unfinished(), project))) };
}

async function mirrorFetches(): Promise<Contest> {
  const self = 'self' as NodeId;
  const registries = [{ name: 'registry.example', origin: 'http://127.0.0.1:1' }];
  const core = new FakeCore();
  core.replica = new Teams().replica;
  const blobs = Object.assign(new FakeBlobs(), { uploads: undefined as never });
  const sought = new Set<string>();
  const cluster = {
    /** A fetch asks a second time. It is held there, and then needs no registry. */
    async missing<Name extends { readonly hash: string }>(names: readonly Name[]) {
      const hash = names[0]?.hash ?? '';
      if (!sought.has(hash)) return sought.add(hash) && names;
      await trap.enter();
      return [];
    },
    put: () => expect.unreachable(),
  };
  const parts = { holders: { all: () => [self], reachable: () => [] }, peers: undefined as never };
  const limits = { ...BLOB_LIMITS, mirrorFetches: LIMIT };
  const fetcher = new Mirror(
    { self, local: undefined as never, cluster, ...parts, clock: () => 0, logger },
    { registries, limits },
  );
  const replica = { state: core.replica.state, propose: () => expect.unreachable() };
  const mirror = new MirroredImages(
    testMember({ replica, warnings: { set: () => {} }, logger }),
    { store: blobs, mirror: fetcher },
    registries,
  );
  const served = await serve(core, { blobs, layerRoutes: httpRoutes({ core, blobs, mirror, logger }) });
  const trap = new Trap();
  return {
    take(project) {
      const path = `/v2/registry.example/app/blobs/${digestOf(String(sought.size))}`;
      return trap.race(() => refusalIn(open(served, project, 'GET', path).end()));
    },
  };
}

async function grpcUploads(): Promise<Contest> {
  const trap = new Trap();
  const store = { upload: () => trap.enter(), has: async () => false, missing: async (all: unknown) => all };
  const { write } = byteStreamService(store as unknown as CasStore, {} as LogStreams);
  let count = 0;
  return {
    take(project) {
      const resourceName = `uploads/${(count += 1)}/blobs/${'a'.repeat(64)}/2`;
      const first = { resourceName, writeOffset: 0n, finishWrite: false, data: Uint8Array.of(1) };
      const identity = { principal: bearer(project), scopes: [], grants: grantsFor(project) };
      const call = { identity, signal: new AbortController().signal } as unknown as AuthenticatedCall;
      return trap.race(() => refusalOf(() => write(ReadableStream.from([first]) as never, call)));
    },
  };
}

async function execProcesses(): Promise<Contest> {
  const tmp = await tempFolder();
  const request = { executable: '/bin/cat', argv: ['cat'], env: {}, cwd: '/' };
  const entrance = {
    processes: { join: <Request>(given: Request) => given },
    tmp,
    owner: undefined,
    ending: () => null,
    output: { join: () => expect.unreachable() },
    enter: () => ({ kind: 'ready', request }) as const,
  };
  const pipes = { makePipe: await chooseMakePipe(), makeInputPipe: await chooseMakeInputPipe() };
  const processes = new ExecProcesses(
    {
      logger,
      launcher: createNodeLauncher(),
      openTerminal: null,
      entranceOf: ({ job }) => ({ ...entrance, project: job }),
      ...pipes,
    },
    { graceMs: 100 },
  );
  return {
    async take(project) {
      const [near, far] = duplexPair();
      const client = new ExecClient(near);
      const key = { job: project as JobId, attempt: 1 };
      const connection = processes.open({ kind: 'exec', key, command: ['cat'], terminal: null }, far);
      onTestFinished(() => connection.closed());
      await once(near, 'data');
      return client.messages[0]?.kind === 'started' ? null : JSON.stringify(client.messages);
    },
  };
}

export const NODE_CONTESTS = {
  httpInflight: () =>
    heldRequests('/v1/jobs', (core, enter) => {
      core.jobs.list = () => enter().then(() => ({ items: [], nextCursor: null }));
    }),
  eventFollowers: () => heldRequests('/v1/events', (core, enter) => (core.feed = endless(enter))),
  logFollowers: () =>
    heldRequests(`/v1/jobs/${jobId(1)}/logs?follow=true`, (core, enter) => {
      core.logs.read = async () => endless(enter)();
    }),
  groupKeepAlives,
  hostedRequests,
  workerTransfers,
  batchesInFlight,
  batchRefs,
  blobUploads,
  archiveEntries,
  grpcUploads,
  mirrorFetches,
  execProcesses,
} satisfies Record<string, () => Promise<Contest>>;
