import type { StorageView } from '../../api/views/storage-view.ts';
import type { Calls, ReadOptions } from '../http/calls.ts';
import { refuseUnknownOptions, withoutSharedOptions } from '../http/unknown-options.ts';

/** The space for blobs, and the limits that fill up as the cluster ages. */
export class StorageClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** What the projects of the token store, by kind, and how full the limits are. `project` includes those below it. */
  get(
    query: { readonly project?: string | undefined } = {},
    { consistency, signal, ...others }: ReadOptions = {},
  ): Promise<StorageView> {
    refuseUnknownOptions(others, query);
    return this.#calls.call('GET /v1/storage', { query: { consistency, ...withoutSharedOptions(query) }, signal });
  }
}
