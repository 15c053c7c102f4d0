import type { Registry } from 'prom-client';
import { checkHealth, checkReadiness, getOpenApi, readMetrics } from '../../../../src/api/endpoints/health.ts';
import type { Core } from '../../service/core.ts';
import { handle, json, type Route } from '../requests/route.ts';

export interface HealthDependencies {
  readonly core: Core;
  readonly registry: Registry;
  readonly openApi: () => { readonly openapi: string };
}

export function healthRoutes({ core, registry, openApi }: HealthDependencies): readonly Route[] {
  return [
    handle(checkHealth, async () => ({
      kind: 'text',
      status: 200,
      text: 'ok\n',
      mediaType: 'text/plain; charset=utf-8',
    })),
    handle(checkReadiness, async () => {
      const own = core.readiness();
      // A learner that is cut off still knows a leader.
      const loss = own.ready ? core.quorum.loss() : null;
      const readiness = loss === null ? own : { ready: false, missing: [loss.message] };
      return { kind: 'json', status: readiness.ready ? 200 : 503, body: readiness };
    }),
    handle(readMetrics, async () => ({
      kind: 'text',
      status: 200,
      text: await registry.metrics(),
      mediaType: registry.contentType,
    })),
    handle(getOpenApi, async () => json(openApi())),
  ];
}
