import type { StorageView } from '../../api/views/storage-view.ts';
import type { Calls, ReadOptions } from '../http/calls.ts';
import { refuseUnknownOptions, withoutSharedOptions } from '../http/unknown-options.ts';

/** Reports the use of the space for blobs, and of the limits that fill up as the cluster ages. */
export class StorageClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * Returns what the projects of the token store, by kind, and how full the limits are. A `project` in the query
   * includes the projects below it.
   */
  get(
    query: { readonly project?: string | undefined } = {},
    { consistency, signal, ...others }: ReadOptions = {},
  ): Promise<StorageView> {
    refuseUnknownOptions(others, query);
    return this.#calls.call('GET /v1/storage', { query: { consistency, ...withoutSharedOptions(query) }, signal });
  }
}
