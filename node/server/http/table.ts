import type { Registry } from 'prom-client';
import type { Endpoint } from '../../../src/api/endpoints/endpoint.ts';
import type { WholeApi } from '../../../src/api/layer.ts';
import { assert } from '../../../src/base/errors.ts';
import type { SharedLimit } from '../../platform/shared-limit.ts';
import type { CoreServices } from '../service/core.ts';
import { batchRoutes } from './batch/batch.ts';
import type { HttpMetrics } from './requests/http-metrics.ts';
import type { HttpRoute } from './requests/route.ts';
import type { HttpLogger } from './requests/serve.ts';
import { auditRoutes } from './routes/audit.ts';
import { backupRoutes } from './routes/backups.ts';
import { blobRoutes, type ServedBlobs } from './routes/blobs.ts';
import { buildCacheRoutes } from './routes/build-caches.ts';
import { clusterRoutes, healthRoutes } from './routes/cluster.ts';
import { eventRoutes } from './routes/events.ts';
import { execRoutes } from './routes/exec.ts';
import { historyListRoutes } from './routes/history-lists.ts';
import { groupRoutes, jobRoutes } from './routes/jobs.ts';
import { keepAliveRoutes } from './routes/keep-alive.ts';
import { logRoutes } from './routes/logs.ts';
import { nameRoutes } from './routes/names.ts';
import { outputRoutes } from './routes/outputs.ts';
import { scheduleRoutes } from './routes/schedules.ts';
import { type SessionRouteDependencies, sessionRoutes } from './routes/sessions.ts';
import { projectRoutes, stateRoute } from './routes/state-route.ts';
import { storageRoutes } from './routes/storage.ts';
import { tokenRoutes } from './routes/tokens.ts';

export interface TableDependencies extends SessionRouteDependencies {
  readonly api: WholeApi;
  readonly core: CoreServices;
  readonly blobs: ServedBlobs;
  readonly registry: Registry;
  readonly metrics: HttpMetrics;
  readonly logger: HttpLogger;
  readonly followers: { readonly logs: SharedLimit; readonly events: SharedLimit; readonly audit: SharedLimit };
  readonly layerHandlers: readonly HttpRoute[];
  readonly openApi: () => { readonly openapi: string };
}

/** Returns every endpoint with its handler, or with the generic handler that follows its definition. */
export function routeTable(dependencies: TableDependencies): readonly HttpRoute[] {
  const { api, core } = dependencies;
  const handlers = new Map(handledRoutes(dependencies).map((route) => [methodAndPath(route), route]));
  return api.endpoints.map((endpoint) => {
    const handled = handlers.get(methodAndPath(endpoint));
    if (handled !== undefined) return { ...handled, name: endpoint.name };
    const isDeclared = endpoint.command !== undefined || endpoint.answer !== undefined;
    assert(isDeclared, `${methodAndPath(endpoint)} has a handler, a command or an answer`);
    return { ...stateRoute(core, endpoint), name: endpoint.name };
  });
}

function methodAndPath({ method, path }: Endpoint): string {
  return `${method} ${path}`;
}

function handledRoutes(dependencies: TableDependencies): readonly HttpRoute[] {
  const { api, core, blobs, followers } = dependencies;
  return [
    ...jobRoutes(core),
    ...batchRoutes(dependencies),
    ...groupRoutes(core),
    ...keepAliveRoutes(core),
    ...historyListRoutes(core),
    ...logRoutes(core, followers.logs),
    ...execRoutes(core),
    ...eventRoutes(core, followers.events, api.events),
    ...auditRoutes(core, followers.audit, api.endpoints),
    ...scheduleRoutes(core),
    ...projectRoutes(core),
    ...buildCacheRoutes(core),
    ...clusterRoutes(core),
    ...backupRoutes(core, blobs),
    ...tokenRoutes(core),
    ...sessionRoutes(dependencies),
    ...outputRoutes(core, blobs),
    ...blobRoutes(blobs),
    ...nameRoutes(dependencies),
    ...storageRoutes(core),
    ...healthRoutes(dependencies),
    ...dependencies.layerHandlers,
  ];
}
