import { z } from 'zod';
import { readiness } from '../views/cluster-view.ts';
import { endpoint } from './endpoint.ts';

/** These endpoints report the state of one node. */

export const checkHealth = endpoint({
  method: 'GET',
  path: '/healthz',
  scope: 'public',
  summary: 'Check that the process responds',
  responses: { 200: { description: 'The process is alive.', mediaType: 'text/plain' } },
});

export const checkReadiness = endpoint({
  method: 'GET',
  path: '/readyz',
  scope: 'public',
  summary: 'Check that this node can accept and run jobs',
  responses: {
    200: { description: 'The node is ready.', schema: readiness },
    503: { description: 'The node is not ready; `missing` lists the reasons.', schema: readiness },
  },
});

export const readMetrics = endpoint({
  method: 'GET',
  path: '/metrics',
  scope: 'metrics:read',
  summary: 'Get metrics in the Prometheus text format',
  responses: { 200: { description: 'All metrics of this node.', mediaType: 'text/plain' } },
});

export const getOpenApi = endpoint({
  method: 'GET',
  path: '/openapi.json',
  scope: 'anyToken',
  summary: 'Get this OpenAPI document',
  responses: { 200: { description: 'An OpenAPI 3.1 document.', schema: z.looseObject({ openapi: z.string() }) } },
});
