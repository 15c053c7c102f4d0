import type { Logger } from 'pino';
import type { BlobStore, LayerSettings } from '../blobs/port/port.ts';
import type { BlobHost } from '../blobs/blob-host.ts';
import type { MirroredImages } from '../server/blobs/mirrored-images.ts';
import type { NodeId } from '../../src/base/ids.ts';
import type { Core } from '../server/service/core.ts';
import type { Route } from '../server/http/requests/route.ts';
import type { Replica } from '../server/replica/replica.ts';
import type { SecretSealer } from '../server/secrets/sealer.ts';
import type { CoreCalls } from './grpc/core-calls.ts';
import type { ServiceRegistration } from './grpc/service-registration.ts';

/** The context of a layer's HTTP routes, which the node itself serves next to the job API. */
export interface HttpContext {
  readonly core: Core;
  readonly blobs: BlobStore;
  readonly mirror: MirroredImages;
  readonly logger: Logger;
}

/** The context of a layer's gRPC services, which run in the blob thread, next to the bytes. */
export interface GrpcContext {
  readonly host: BlobHost;
  readonly core: CoreCalls;
  readonly logger: Logger;
  readonly settings: LayerSettings;
}

/** The context of what a layer does on its own, without a request. */
export interface WorkContext {
  readonly self: NodeId;
  readonly core: Pick<Core, 'job' | 'logs' | 'waitForJob'>;
  readonly blobs: Pick<BlobStore, 'open' | 'put'>;
  readonly replica: Pick<Replica, 'isLeader' | 'state' | 'propose' | 'barrier'>;
  readonly sealer: Pick<SecretSealer, 'seal' | 'open'>;
  readonly logger: Logger;
  /** For files that are needed only while it runs. */
  readonly folder: string;
}

/** An API of another system, translated to the job API. Its modules are loaded only in the thread that serves them. */
export interface Layer {
  readonly http?: () => Promise<{ httpRoutes(context: HttpContext): readonly Route[] }>;
  /** Begins the work, and returns what stops it. */
  readonly work?: () => Promise<{ startWork(context: WorkContext): Promise<() => void> }>;
  readonly grpc?: () => Promise<{ grpcServices(context: GrpcContext): readonly ServiceRegistration[] }>;
}

/** All layers by folder name. */
export const LAYERS: Readonly<Record<string, Layer>> = {
  bazel: { grpc: () => import('./bazel/grpc-services.ts') },
  'gitlab-runners': { http: () => import('./gitlab/runner-api/http-routes.ts') },
  'gitlab-server': { work: () => import('./gitlab/connector/gitlab-runner.ts') },
  registry: { http: () => import('./registry/http-routes.ts') },
};

/** The HTTP routes of all layers. */
export async function layerRoutes(context: HttpContext): Promise<readonly Route[]> {
  const served = await Promise.all(Object.values(LAYERS).flatMap(({ http }) => (http === undefined ? [] : [http()])));
  return served.flatMap(({ httpRoutes }) => httpRoutes(context));
}

/** Begins the work of all layers. @returns what stops it */
export async function startLayerWork(context: WorkContext): Promise<() => void> {
  const working = await Promise.all(Object.values(LAYERS).flatMap(({ work }) => (work === undefined ? [] : [work()])));
  const stops = await Promise.all(working.map(async ({ startWork }) => await startWork(context)));
  return () => {
    for (const stop of stops) stop();
  };
}

/** The gRPC services of all layers. */
export async function layerServices(context: GrpcContext): Promise<readonly ServiceRegistration[]> {
  const served = await Promise.all(Object.values(LAYERS).flatMap(({ grpc }) => (grpc === undefined ? [] : [grpc()])));
  return served.flatMap(({ grpcServices }) => grpcServices(context));
}
