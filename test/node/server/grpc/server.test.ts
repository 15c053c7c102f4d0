import { type ServiceError, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Capabilities } from '../../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { capabilitiesService } from '../../../../layers/bazel/grpc/remote-execution/services.ts';
import { createCallGuard } from '../../../../node/server/grpc/guard.ts';
import { GRPC_LIMITS } from '../../../../node/server/grpc/limits.ts';
import {
  Health,
  HealthCheckResponse_ServingStatus as Serving,
} from '../../../../node/server/grpc/protocol/gen/grpc/health/v1/health_pb.js';
import { ServerReflection } from '../../../../node/server/grpc/protocol/gen/grpc/reflection/v1/reflection_pb.js';
import { ServerReflection as AlphaReflection } from '../../../../node/server/grpc/protocol/gen/grpc/reflection/v1alpha/reflection_pb.js';
import { type GrpcServer, startGrpcServer } from '../../../../node/server/grpc/server.ts';
import { registration } from '../../../../node/server/grpc/service-registration.ts';
import type { RefusedRequest } from '../../../../node/server/identity/access-notes.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { codeOf, GrpcClient } from '../../../support/grpc-client.ts';

const { typeName } = Capabilities;
let server: GrpcServer;
let client: GrpcClient;
const refusals: RefusedRequest[] = [];

/** Starts a server that accepts no token. */
async function start(): Promise<GrpcServer> {
  const scopes = { getCapabilities: 'blobs:read' } as const;
  const registrations = [registration({ service: Capabilities, scopes, handlers: capabilitiesService() })];
  const guard = createCallGuard(registrations, {
    authenticate: () => Promise.reject(new Rejection('unauthenticated', 'no token is valid here')),
    noteRefusal: (request) => void refusals.push(request),
  });
  const logger = { info() {}, warn() {} };
  return await startGrpcServer(
    { registrations, guard, logger, reportCertificate: () => undefined },
    { listen: { host: '127.0.0.1', port: 0 }, tls: null },
  );
}

beforeAll(async () => {
  server = await start();
  client = new GrpcClient(`127.0.0.1:${server.port}`);
});
afterAll(async () => {
  client.close();
  await server.close();
});

it('registered services need a token, and a refused call is counted with its address', async () => {
  expect(await codeOf(client.service(Capabilities).getCapabilities({}))).toBe(status.UNAUTHENTICATED);
  const what = { action: 'Capabilities.GetCapabilities', kind: 'service', object: typeName, code: 'unauthenticated' };
  expect(refusals).toEqual([{ principal: null, address: '127.0.0.1', ...what }]);
});

it('health checks need no token', async () => {
  const health = client.service(Health);
  for (const service of ['', typeName])
    expect(await health.check({ service })).toMatchObject({ status: Serving.SERVING });
  await expect(health.check({ service: 'other' })).rejects.toMatchObject({
    code: status.NOT_FOUND,
    details: 'Health status unknown for service other',
  });
  const { statuses } = await health.list({});
  expect(statuses).toMatchObject({ '': { status: Serving.SERVING }, [typeName]: { status: Serving.SERVING } });
  expect(Object.keys(statuses)).toHaveLength(2);
});

it('an error that repeats a long text of the client fits into the headers', async () => {
  const unknown = client.service(Health).check({ service: '\u{1f600}'.repeat(500_000) });
  const { code, details } = await unknown.then(
    () => expect.unreachable(),
    (error: unknown) => error as ServiceError,
  );
  expect(code).toEqual(status.NOT_FOUND);
  expect(details.length).toEqual(GRPC_LIMITS.detailChars);
});

it('a health watch lasts until the client or the server ends it', async () => {
  const other = await start();
  const watcher = new GrpcClient(`127.0.0.1:${other.port}`);
  const { watch } = watcher.service(Health);
  const cancelled = new AbortController();
  const statuses: Serving[] = [];
  const firstCancelled = codeOf(
    (async () => {
      for await (const answer of watch({ service: 'other' }, { signal: cancelled.signal })) {
        statuses.push(answer.status);
        cancelled.abort();
      }
    })(),
  );
  expect(await firstCancelled).toBe(status.CANCELLED);
  const closing: Promise<void>[] = [];
  const ended = codeOf(
    (async () => {
      for await (const answer of watch({ service: typeName })) {
        statuses.push(answer.status);
        closing.push(other.close());
      }
    })(),
  );
  // A server that aborts the calls after its grace period ends them with another code.
  expect(await ended).toBe(status.UNAVAILABLE);
  await Promise.all(closing);
  expect(statuses).toEqual([Serving.SERVICE_UNKNOWN, Serving.SERVING]);
  watcher.close();
});

it.each([ServerReflection, AlphaReflection])('$typeName describes all services without a token', async (version) => {
  async function* requests() {
    yield { host: 'here', messageRequest: { case: 'listServices', value: '*' } } as const;
    yield { messageRequest: { case: 'fileContainingSymbol', value: `${typeName}.GetCapabilities` } } as const;
    yield { messageRequest: { case: 'fileByFilename', value: 'other.proto' } } as const;
  }
  const { serverReflectionInfo } = client.service(version as typeof ServerReflection);
  const [services, files, unknown, ...more] = await Array.fromAsync(serverReflectionInfo(requests()));
  expect(more).toEqual([]);
  expect(services).toMatchObject({ validHost: 'here', originalRequest: { messageRequest: { value: '*' } } });
  expect(services?.messageResponse).toMatchObject({
    case: 'listServicesResponse',
    value: {
      service: [typeName, Health.typeName, ServerReflection.typeName, AlphaReflection.typeName].map((name) => ({
        name,
      })),
    },
  });
  expect(files?.messageResponse.case).toBe('fileDescriptorResponse');
  expect(unknown?.messageResponse).toMatchObject({
    case: 'errorResponse',
    value: { errorCode: status.NOT_FOUND, errorMessage: 'Proto file not found: other.proto' },
  });
});
