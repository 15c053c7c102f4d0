import { pino } from 'pino';
import { Registry } from 'prom-client';
import { createApp } from '../../../../node/server/http/app.ts';
import type { HttpRoute } from '../../../../node/server/http/requests/route.ts';
import { API_LAYERS } from '../../../support/api-layers.ts';
import { FakeBlobs } from './fake-blobs.ts';
import { FakeCore } from './fake-core.ts';
import { layerHandlers } from './opened-layers.ts';

/** Every route that a node serves, without those for the protocols of other systems. */
export function routesOfApp(): readonly HttpRoute[] {
  const fakes = { core: new FakeCore(), blobs: new FakeBlobs() };
  const app = createApp(
    {
      ...fakes,
      layerApis: API_LAYERS,
      layerHandlers: layerHandlers(fakes),
      metrics: new Registry(),
      logger: pino({ level: 'silent' }),
    },
    { allowedHosts: [], allowedOrigins: [], anonymous: 'asConfigured', version: '1', secure: null },
  );
  return app.routes;
}
