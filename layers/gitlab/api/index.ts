import { namedEndpoints } from '../../../src/api/endpoints/named-endpoints.ts';
import type { ApiLayer } from '../../../src/api/layer.ts';
import * as connections from './connection-endpoints.ts';
import * as pipelines from './pipeline-endpoints.ts';
import { pipelineEvents } from './pipeline-events.ts';
import * as repositories from './repository-endpoints.ts';
import * as settings from './settings-endpoints.ts';

export const apiLayer: ApiLayer = {
  endpoints: namedEndpoints([pipelines, settings, repositories, connections]),
  events: { pipeline: pipelineEvents },
};
