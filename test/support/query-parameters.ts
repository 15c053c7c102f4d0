import { z } from 'zod';
import { ENDPOINTS } from './api-layers.ts';

/** Returns every parameter in the definition of a GET endpoint, each with a value of its own. */
export function everyParameterOf(path: string): Record<string, string> {
  const query = ENDPOINTS.find((endpoint) => endpoint.method === 'GET' && endpoint.path === path)?.query;
  if (!(query instanceof z.ZodObject)) throw new Error(`GET ${path} has no query`);
  return Object.fromEntries(Object.keys(query.shape).map((name) => [name, `the ${name}`]));
}
