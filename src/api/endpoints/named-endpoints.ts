import type { Endpoint } from './endpoint.ts';

export interface NamedEndpoint extends Endpoint {
  /** The name under which the endpoint is exported. The audit log records it as the action of a refused request. */
  readonly name: string;
}

/** Returns the endpoints among the exports of these modules, each with the name of its export. */
export function namedEndpoints(files: readonly object[]): readonly NamedEndpoint[] {
  return files
    .flatMap((file): [string, unknown][] => Object.entries(file))
    .flatMap(([name, exported]) => (isEndpoint(exported) ? { ...exported, name } : []));
}

function isEndpoint(exported: unknown): exported is Endpoint {
  return typeof exported === 'object' && exported !== null && 'method' in exported && 'responses' in exported;
}
