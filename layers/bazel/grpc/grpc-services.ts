import type { GrpcContext, ServiceRegistration } from '../../../node/server/grpc/index.ts';
import type { InvocationCalls } from '../member/invocation-calls.ts';
import { buildEventService } from './build-events/build-events.ts';
import { CacheSections } from './remote-execution/action-cache/cache-sections.ts';
import { fetchService } from './remote-asset/fetch-service.ts';
import { remoteExecutionServices } from './remote-execution/services.ts';

/** Returns the gRPC services for Bazel and other clients of its Remote Execution API. */
export function grpcServices({
  host,
  core,
  calls,
  logger,
  settings,
}: GrpcContext<InvocationCalls>): readonly ServiceRegistration[] {
  const { store: blobs, results } = host;
  const sections = new CacheSections(core);
  return [
    ...remoteExecutionServices({ blobs, results, core, sections, logger, cacheProperties: settings.cacheProperties }),
    buildEventService({ blobs, invocations: calls, clientEnv: settings.clientEnv }),
    fetchService({ host, sections, hosts: settings.fetchHosts }),
  ];
}
