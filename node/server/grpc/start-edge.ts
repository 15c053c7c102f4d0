import type { MessagePort } from 'node:worker_threads';
import type { GrpcEdgeOptions } from '../../blobs/blob-thread.ts';
import { ThreadConnection } from '../../platform/threads/thread-calls.ts';
import type { RefusedRequest } from '../identity/access-notes.ts';
import type { CoreCalls, EdgeCalls } from './core-calls.ts';
import { createCallGuard } from './guard.ts';
import { limitToProjects } from './projects.ts';
import { withRecentIdentities } from './recent-identities.ts';
import { type GrpcServer, startGrpcServer } from './server.ts';
import type { GrpcContext, ServiceRegistration } from './service-registration.ts';

interface EdgeDependencies extends Pick<GrpcContext, 'host' | 'logger'> {
  readonly layerServices: (
    context: Omit<GrpcContext, 'calls'>,
    callsOf: (position: number) => object,
  ) => Promise<readonly ServiceRegistration[]>;
}

/** Starts the gRPC server of a node in the blob thread. Its calls to the node go through the port. */
export async function startGrpcEdge(
  { host, logger, layerServices }: EdgeDependencies,
  port: MessagePort,
  options: GrpcEdgeOptions,
): Promise<GrpcServer> {
  const core = new ThreadConnection<EdgeCalls>(port).remote;
  const authenticate = withRecentIdentities(
    (bearer) => core.authenticate(bearer),
    () => performance.now(),
  );
  const services = await layerServices(
    { host, core, logger, settings: options },
    (position) => core.layers[position] ?? {},
  );
  // A failure to record the refusal is ignored, because the call is refused in any case.
  const noteRefusal = (request: RefusedRequest): void => void core.noteRefusal(request).catch(() => undefined);
  const checkJob: CoreCalls['checkJob'] = (...given) => core.checkJob(...given);
  const registrations = services.map((service) => limitToProjects(service, { checkJob, noteRefusal }));
  const guard = createCallGuard(registrations, { authenticate, noteRefusal });
  // A report that fails is repeated at the next review of the certificate.
  const reportCertificate = (problem: string | null, expiresAt: number): void =>
    void core.reportCertificate(problem, expiresAt).catch(() => undefined);
  return await startGrpcServer({ registrations, guard, logger, reportCertificate }, options);
}
