import type { Logger } from 'pino';
import type { BlobStore } from '../../../node/blobs/index.ts';
import type { CoreServices, MirroredImages, NameUses, RouteInput } from '../../../node/server/index.ts';

/** What the registry needs of the node. */
export interface RegistryDependencies {
  readonly core: Pick<CoreServices, 'state'>;
  readonly mirror: Pick<MirroredImages, 'has' | 'manifest' | 'provide' | 'beginFetch' | 'openArrival'>;
  readonly blobs: Pick<BlobStore, 'put' | 'open' | 'stat' | 'missing' | 'uploads'>;
  readonly logger: Pick<Logger, 'debug'>;
}

export interface RegistryContext extends RegistryDependencies {
  readonly uses: NameUses;
}

/** The query parameters of a request. One that is given several times has a list as its value. */
export type RegistryQuery = Readonly<Record<string, string | readonly string[]>>;

export type RegistryRequest = Pick<
  RouteInput<unknown, RegistryQuery, undefined>,
  'query' | 'headers' | 'identity' | 'raw'
>;

/** Returns all values of a query parameter. */
export function queryValues(query: RegistryQuery, name: string): readonly string[] {
  const value = query[name] ?? [];
  return typeof value === 'string' ? [value] : value;
}

/** Returns the first value of a query parameter, or null if it is absent. */
export function queryValue(query: RegistryQuery, name: string): string | null {
  return queryValues(query, name)[0] ?? null;
}
