import { z } from 'zod';
import { readiness } from '../views/cluster-view.ts';
import { endpoint } from './endpoint.ts';

/** The state of one node. */

export const checkHealth = endpoint({
  method: 'GET',
  path: '/healthz',
  scope: 'public',
  summary: 'Whether the process responds',
  responses: { 200: { description: 'It does.', mediaType: 'text/plain' } },
});

export const checkReadiness = endpoint({
  method: 'GET',
  path: '/readyz',
  scope: 'public',
  summary: 'Whether this node can accept and run jobs, and what is missing',
  responses: {
    200: { description: 'It is ready.', schema: readiness },
    503: { description: 'Something is missing.', schema: readiness },
  },
});

export const readMetrics = endpoint({
  method: 'GET',
  path: '/metrics',
  scope: 'metrics:read',
  summary: 'Metrics in the format of Prometheus',
  responses: { 200: { description: 'All metrics of this node.', mediaType: 'text/plain' } },
});

export const getOpenApi = endpoint({
  method: 'GET',
  path: '/openapi.json',
  scope: 'anyToken',
  summary: 'This description',
  responses: { 200: { description: 'OpenAPI 3.1.', schema: z.looseObject({ openapi: z.string() }) } },
});
