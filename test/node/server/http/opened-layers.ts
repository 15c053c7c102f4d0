import { pino } from 'pino';
import { Registry } from 'prom-client';
import { LAYERS } from '../../../../layers/index.ts';
import type { HttpRoute } from '../../../../node/server/http/requests/route.ts';
import type { LayerContext, OpenedLayer } from '../../../../node/server/layer.ts';

const PARTS = await Promise.all(LAYERS.flatMap((layer) => layer.member?.() ?? []));

/** Opens the layers of the program over the given fakes. No duty is started. */
export function openedLayers(fakes: { readonly [Name in keyof LayerContext]?: unknown }): readonly OpenedLayer[] {
  const context = { layers: LAYERS, registry: new Registry(), logger: pino({ level: 'silent' }), core: {}, ...fakes };
  return PARTS.map((part) => part.openLayer(context as LayerContext));
}

export function layerHandlers(fakes: Parameters<typeof openedLayers>[0]): readonly HttpRoute[] {
  return openedLayers(fakes).flatMap(({ handlers = [] }) => handlers);
}
