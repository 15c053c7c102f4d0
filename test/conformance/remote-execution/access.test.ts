import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import {
  ActionCache,
  Execution,
} from '../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { Operations } from '../../../layers/bazel/grpc/protocol/gen/google/longrunning/operations_pb.js';
import { remoteExecutionServices } from '../../../layers/bazel/grpc/remote-execution/services.ts';
import { SCOPES } from '../../../src/access/grants.ts';
import { codeOf, GrpcClient } from '../../support/grpc-client.ts';
import { IN_CI, leakToken } from '../../support/nodes/leak-token.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { type DigestMessage, digestOf, responseIn, sh, upload, uploadAction } from './client.ts';

const cluster = useSharedCluster({ size: 1 });
let address: string;
const clients: GrpcClient[] = [];
/** What is served, whoever adds to it. */
const SERVICES = remoteExecutionServices({} as never);

beforeAll(async () => {
  address = (await cluster().node(0).requireFile()).grpc ?? '';
});
afterAll(() => {
  for (const client of clients) client.close();
});

function connect(token: string | null): GrpcClient {
  const client = new GrpcClient(address, token);
  clients.push(client);
  return client;
}

async function* nothing() {}

/** The code that each method ends with, which is sent nothing of use. */
async function codesOf(client: GrpcClient): Promise<Readonly<Record<string, status>>> {
  const codes: Record<string, status> = {};
  for (const { service } of SERVICES) {
    const calls = client.service(service) as Record<string, (request: unknown) => Promise<unknown>>;
    for (const { localName, methodKind } of service.methods) {
      const answer = calls[localName]!(methodKind === 'client_streaming' ? nothing() : {});
      const ended = methodKind === 'server_streaming' ? Array.fromAsync(answer as never) : answer;
      codes[`${service.typeName}.${localName}`] = await ended.then(
        () => status.OK,
        ({ code }: { readonly code: status }) => code,
      );
    }
  }
  return codes;
}

it('no method answers without a token, or with one of another cluster', async () => {
  const admin = await cluster().adminToken();
  const foreign = `${admin.slice(0, -4)}${admin.endsWith('AAAA') ? 'BBBB' : 'AAAA'}`;
  for (const token of [null, foreign, 'x']) {
    const codes = await codesOf(connect(token));
    expect(Object.keys(codes).length).toBeGreaterThan(15);
    expect(new Set(Object.values(codes))).toEqual(new Set([status.UNAUTHENTICATED]));
  }
});

it('each method requires its own scope, and no other', async () => {
  const http = await cluster().client(cluster().node(0));
  for (const scope of ['blobs:read', 'blobs:write', 'jobs:read', 'jobs:write'] as const) {
    const { token } = await http.tokens.create({ name: scope, scopes: [scope] });
    for (const [method, code] of Object.entries(await codesOf(connect(token)))) {
      const at = method.lastIndexOf('.');
      const registration = SERVICES.find(({ service }) => service.typeName === method.slice(0, at));
      const needed = registration?.scopes[method.slice(at + 1)];
      expect(SCOPES).toContain(needed);
      expect(code === status.PERMISSION_DENIED, `for ${method}`).toEqual(needed !== scope);
    }
  }
});

it('no project uses results that a token of another project has stored', async () => {
  const http = await cluster().client(cluster().node(0));
  const cacheOf = async (project: string) => {
    const scopes = ['blobs:read', 'blobs:write', 'jobs:write'] as const;
    const { token } = await http.tokens.create({
      name: project,
      grants: [{ projects: [project], scopes: [...scopes] }],
    });
    const client = connect(token);
    return { client, cache: client.service(ActionCache) };
  };
  const a = await cacheOf('team-a');
  const b = await cacheOf('team-b');
  const actionDigest = digestOf(Buffer.from('an action'));
  const [stdoutDigest] = await upload(a.client, Buffer.from('output of team-a'));
  await a.cache.updateActionResult({ actionDigest, actionResult: { stdoutDigest: stdoutDigest! } });
  expect(await a.cache.getActionResult({ actionDigest })).toMatchObject({ stdoutDigest });
  expect(await a.cache.getActionResult({ actionDigest, instanceName: 'team-a' })).toMatchObject({ stdoutDigest });
  expect(await codeOf(b.cache.getActionResult({ actionDigest }))).toBe(status.NOT_FOUND);
  expect(await codeOf(b.cache.getActionResult({ actionDigest, instanceName: 'team-a' }))).toBe(
    status.PERMISSION_DENIED,
  );
  const forged = { actionDigest, actionResult: {}, instanceName: 'team-a' };
  expect(await codeOf(b.cache.updateActionResult(forged))).toBe(status.PERMISSION_DENIED);
  const everywhere = connect(await cluster().adminToken()).service(ActionCache);
  expect(await codeOf(everywhere.getActionResult({ actionDigest }))).toBe(status.NOT_FOUND);
});

it('only unprotected refs get the results that one of them has stored or executed', async () => {
  const { api } = cluster().node(0);
  const instanceName = 'refs';
  const connectJob = async (labels: object) => {
    const { id, token } = await leakToken(api, { project: instanceName, access: 'project', labels });
    onTestFinished(async () => {
      await api.cancel(id);
    });
    return connect(token);
  };
  const branch = await connectJob(IN_CI);
  const main = await connectJob({ ...IN_CI, 'ref.protected': 'true' });
  const developer = connect(await cluster().adminToken());
  const hitsOf = async (actionDigest: DigestMessage) => {
    const hits: string[] = [];
    for (const [name, client] of Object.entries({ branch, main, developer })) {
      const found = await client
        .service(ActionCache)
        .getActionResult({ instanceName, actionDigest })
        .catch(() => null);
      if (found !== null) hits.push(name);
    }
    return hits;
  };

  const stored = digestOf(Buffer.from('an action of a branch'));
  await branch.service(ActionCache).updateActionResult({ instanceName, actionDigest: stored, actionResult: {} });
  expect(await hitsOf(stored)).toEqual(['branch']);

  const executed = await uploadAction(branch, { command: sh('echo branch') });
  const [operation] = await Array.fromAsync(
    branch.service(Execution).execute({ instanceName, actionDigest: executed }),
  );
  // Reading a finished operation caches its result again.
  await developer.service(Operations).getOperation({ name: operation!.name });
  expect(await hitsOf(executed)).toEqual(['branch']);

  const response = await responseIn(main.service(Execution).execute({ instanceName, actionDigest: executed }));
  expect(response.cachedResult).toBe(false);
  expect(await hitsOf(executed)).toEqual(['branch', 'main', 'developer']);
});
