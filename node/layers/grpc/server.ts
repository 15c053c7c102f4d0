import { Server } from '@grpc/grpc-js';
import type { Logger } from 'pino';
import type { ReportCertificate } from '../../platform/net/certificate-watch.ts';
import type { TlsConfig } from '../../platform/net/tls-config.ts';
import { formatAddress, type Address } from '../../platform/net/address.ts';
import { listenError } from '../../platform/net/listen-error.ts';
import { Admission, type AdmittedCall } from './admission.ts';
import type { CallGuard } from './call.ts';
import { credentialsOf } from './credentials.ts';
import { healthService } from './health.ts';
import { GRPC_LIMITS } from './limits.ts';
import { Health } from './protocol/gen/grpc/health/v1/health_pb.js';
import { ServerReflection } from './protocol/gen/grpc/reflection/v1/reflection_pb.js';
import { ServerReflection as AlphaReflection } from './protocol/gen/grpc/reflection/v1alpha/reflection_pb.js';
import { Reflection } from './reflection.ts';
import { type CancellableCall, ServedCall } from './served-call.ts';
import { addService } from './service.ts';
import type { ServiceRegistration } from './service-registration.ts';

export interface GrpcServer {
  /** The bound port. */
  readonly port: number;
  /** Lets running calls finish for a short time, then aborts them. */
  close(): Promise<void>;
}

const CLOSE_GRACE_MS = 2_000;

export interface GrpcServerDependencies {
  readonly registrations: readonly ServiceRegistration[];
  readonly guard: CallGuard;
  readonly logger: Pick<Logger, 'info'>;
  readonly reportCertificate: ReportCertificate;
}

/** Serves the registered services, health checks and reflection. @throws as `listenError` */
export async function startGrpcServer(
  { registrations, guard, logger, reportCertificate }: GrpcServerDependencies,
  { listen, tls }: { readonly listen: Address; readonly tls: TlsConfig | null },
): Promise<GrpcServer> {
  const { messageBytes, streams } = GRPC_LIMITS;
  const methods = registrations.flatMap(({ service }) => service.methods);
  const admission = new Admission(methods, guard);
  const server = new Server({
    'grpc.max_receive_message_length': messageBytes,
    'grpc.max_send_message_length': messageBytes,
    'grpc.max_concurrent_streams': streams,
    interceptors: [admission.interceptor],
  });
  const admitted = (call: CancellableCall): AdmittedCall => admission.callOf(call);
  for (const { service, handlers } of registrations) addService(server, service, handlers, admitted);
  const closing = new AbortController();
  addPublicServices(server, registrations, closing.signal);
  const address = formatAddress(listen);
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync(address, credentialsOf(tls, { logger, reportCertificate }), (error, bound) =>
      error === null ? resolve(bound) : reject(listenError('gRPC', address, error)),
    );
  });
  return {
    port,
    async close() {
      closing.abort();
      const force = setTimeout(() => server.forceShutdown(), CLOSE_GRACE_MS);
      await new Promise<void>((resolve) => server.tryShutdown(() => resolve()));
      clearTimeout(force);
    },
  };
}

/** Adds health checks and reflection, which need no token. */
function addPublicServices(server: Server, registrations: readonly ServiceRegistration[], closing: AbortSignal): void {
  const services = registrations.map(({ service }) => service);
  const open = (call: CancellableCall): ServedCall => new ServedCall(call);
  const names = services.map(({ typeName }) => typeName);
  addService(server, Health, healthService(names, closing), open);
  const reflection = new Reflection([...services, Health, ServerReflection, AlphaReflection]);
  addService(server, ServerReflection, { serverReflectionInfo: (requests) => reflection.answer(requests) }, open);
  addService(server, AlphaReflection, { serverReflectionInfo: (requests) => reflection.answer(requests) }, open);
}
