import { once } from 'node:events';
import type { Logger } from 'pino';
import { Fault } from '../../../src/base/errors.ts';
import type { Address } from '../../platform/net/address.ts';
import type { ReportCertificate } from '../../platform/net/certificate-watch.ts';
import type { TlsConfig } from '../../platform/net/tls-config.ts';
import { CallStream } from './call-stream.ts';
import { type CallGuard, type PublicCall, ServedCall } from './call.ts';
import { createCallAdmission } from './guard.ts';
import { GrpcListener, type ListenerDependencies } from './listener.ts';
import { Health, HealthCheckResponse_ServingStatus as Serving } from './protocol/gen/grpc/health/v1/health_pb.js';
import { ServerReflection } from './protocol/gen/grpc/reflection/v1/reflection_pb.js';
import { ServerReflection as AlphaReflection } from './protocol/gen/grpc/reflection/v1alpha/reflection_pb.js';
import { Reflection } from './reflection.ts';
import type { ServiceRegistration } from './service-registration.ts';
import { type Admit, createRoutes, type GrpcHandlers, type GrpcRoute } from './service.ts';
import { CallStatus, status } from './status.ts';

export interface GrpcServer {
  /** The bound port. */
  readonly port: number;
  /** Lets running calls finish for a short time, then aborts them. */
  close(): Promise<void>;
}

export interface GrpcServerDependencies {
  readonly registrations: readonly ServiceRegistration[];
  readonly guard: CallGuard;
  readonly logger: Pick<Logger, 'info'>;
  readonly reportCertificate: ReportCertificate;
}

/**
 * Serves the registered services, health checks and reflection.
 * @throws as `listenError`
 */
export async function startGrpcServer(
  { registrations, guard, logger, reportCertificate }: GrpcServerDependencies,
  { listen, tls }: { readonly listen: Address; readonly tls: TlsConfig | null },
): Promise<GrpcServer> {
  const closing = new AbortController();
  const admit = createCallAdmission(guard);
  const routes = new Map([
    ...registrations.flatMap(({ service, handlers }) => createRoutes(service, handlers, admit)),
    ...publicRoutes(registrations, closing.signal),
  ]);
  const listener = new GrpcListener({ logger, reportCertificate, onRequest: dispatchTo(routes) }, tls);
  return {
    port: await listener.listen(listen),
    async close() {
      closing.abort();
      await listener.close();
    },
  };
}

function dispatchTo(routes: ReadonlyMap<string, GrpcRoute>): ListenerDependencies['onRequest'] {
  return (stream, headers, address) => {
    if (stream.closed || stream.destroyed) return;
    if (headers['content-type']?.startsWith('application/grpc') !== true) {
      stream.respond({ ':status': 415 }, { endStream: true });
      return;
    }
    const call = new CallStream(stream, headers);
    const path = headers[':path'] ?? '';
    const route = routes.get(path);
    if (route === undefined) call.end(new CallStatus(status.UNIMPLEMENTED, `the method ${path} is not implemented`));
    else void route(call, address);
  };
}

/** Returns the routes of health checks and reflection, which need no token. */
function publicRoutes(
  registrations: readonly ServiceRegistration[],
  closing: AbortSignal,
): readonly (readonly [string, GrpcRoute])[] {
  const services = registrations.map(({ service }) => service);
  const open: Admit<ServedCall> = async (_method, call) => new ServedCall(call);
  const names = services.map(({ typeName }) => typeName);
  const reflection = new Reflection([...services, Health, ServerReflection, AlphaReflection]);
  return [
    ...createRoutes(Health, healthService(names, closing), open),
    ...createRoutes(ServerReflection, { serverReflectionInfo: (requests) => reflection.answer(requests) }, open),
    ...createRoutes(AlphaReflection, { serverReflectionInfo: (requests) => reflection.answer(requests) }, open),
  ];
}

/**
 * Returns the handlers of gRPC's health checks. All services count as serving as long as the server runs.
 * @param closing aborted when the server closes, which ends the calls to Watch
 */
function healthService(
  services: readonly string[],
  closing: AbortSignal,
): GrpcHandlers<typeof Health.method, PublicCall> {
  // The empty name stands for the whole server.
  const names = new Set(['', ...services]);
  return {
    async check({ service }) {
      if (names.has(service)) return { status: Serving.SERVING };
      throw new CallStatus(status.NOT_FOUND, `Health status unknown for service ${service}`);
    },
    async *watch({ service }, { signal }) {
      yield { status: names.has(service) ? Serving.SERVING : Serving.SERVICE_UNKNOWN };
      if (!closing.aborted) await once(closing, 'abort', { signal });
      throw new Fault('stopping', 'this node is stopping');
    },
    async list() {
      return { statuses: Object.fromEntries([...names].map((name) => [name, { status: Serving.SERVING }])) };
    },
  };
}
