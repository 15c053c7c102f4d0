import type { ApiLayer } from '../../src/api/layer.ts';
import { urlsInUse } from '../../src/state/member.ts';
import type { Address } from '../platform/net/address.ts';
import type { ReportCertificate } from '../platform/net/certificate-watch.ts';
import { VERSION } from '../platform/version.ts';
import { authMode, type Foundation } from './foundation.ts';
import { openGrpcEdge } from './grpc/open-edge.ts';
import type { HttpRoute } from './http/requests/route.ts';
import { createHttpServer, type HttpServer } from './http/server.ts';
import type { OpenedLayer } from './layer.ts';
import type { Services } from './services.ts';

export function serveHttp(
  member: Foundation,
  { core, blobs }: Services,
  layers: { readonly apis: readonly ApiLayer[]; readonly opened: readonly OpenedLayer[] },
  workerRoutes: readonly HttpRoute[],
): Promise<HttpServer> {
  const { replica, config, registry, logger } = member;
  const { http: address, httpTls: tls, httpUrl: url, allowedHosts, allowedOrigins } = config;
  return createHttpServer(
    {
      core,
      blobs: blobs.store,
      metrics: registry,
      logger,
      reportCertificate: certificateReport(member, 'HTTPS'),
      layerApis: layers.apis,
      layerHandlers: layers.opened.flatMap(({ handlers = [] }) => handlers),
      layerRoutes: [...layers.opened.flatMap(({ routes = [] }) => routes), ...workerRoutes],
      poolUrls: () => urlsInUse(replica.state),
    },
    { address, tls, url, allowedHosts, allowedOrigins, auth: authMode(member), version: VERSION },
  );
}

/** Starts the gRPC server. It stops with the blob thread, in which it runs. */
export function serveGrpc(
  member: Foundation,
  { core, blobs }: Services,
  layers: readonly OpenedLayer[],
): Promise<Address> {
  const { config, logger } = member;
  const layerCalls = layers.map(({ calls = {} }) => calls);
  return openGrpcEdge(
    { core, blobs, layerCalls, logger, reportCertificate: certificateReport(member, 'gRPC') },
    { listen: config.grpc, tls: config.grpcTls, ...config.layers, auth: authMode(member) },
  );
}

function certificateReport({ warnings, certificateExpiry }: Foundation, listener: 'HTTPS' | 'gRPC'): ReportCertificate {
  return (problem, expiresAt) => {
    warnings.set('certificateProblem', problem && `${listener}: ${problem}`, listener);
    certificateExpiry.set({ listener: listener.toLowerCase() }, expiresAt / 1000);
  };
}
