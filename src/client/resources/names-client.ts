import type { ContentNameView } from '../../api/views/content-name-view.ts';
import type { Page } from '../../api/views/views.ts';
import type { BodyOf, CallOptions, Calls, QueryOf, ReadOptions } from '../http/calls.ts';
import { refuseUnknownOptions } from '../http/unknown-options.ts';

export type NameQuery = Omit<QueryOf<'GET /v1/names'>, 'cursor' | 'consistency'>;
export type NameSearch = Omit<QueryOf<'GET /v1/names/find'>, 'consistency'>;
export type NameRequest = BodyOf<'POST /v1/names'>;

/** The cluster reads all folders of a tree first, which may be many. */
const CHECK_MS = 10 * 60_000;

/** Names for content: blobs and trees are not evicted while they have one. The `project` is `default` when left out. */
export class NamesClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** All names of one space and project, in their order. */
  async *list(
    query: NameQuery,
    { consistency, signal, ...others }: ReadOptions = {},
  ): AsyncGenerator<ContentNameView, void> {
    refuseUnknownOptions(others, query);
    let rest: { readonly cursor: string } | null = null;
    do {
      const page: Page<ContentNameView> = await this.#calls.call('GET /v1/names', {
        query: { consistency, ...query, ...rest },
        signal,
      });
      yield* page.items;
      rest = page.nextCursor === null ? null : { cursor: page.nextCursor };
    } while (rest !== null);
  }

  /** Finds the exact name, or else the newest one with the first fallback prefix that matches. ApiError `notFound`. */
  find(search: NameSearch, { consistency, signal, ...others }: ReadOptions = {}): Promise<ContentNameView> {
    refuseUnknownOptions(others, search);
    return this.#calls.call('GET /v1/names/find', { query: { consistency, ...search }, signal });
  }

  /** Replaces the name if it exists. ApiError `notFound` while the cluster lacks blobs of it. */
  set(request: NameRequest, { signal, ...others }: CallOptions = {}): Promise<ContentNameView> {
    refuseUnknownOptions(others, request);
    return this.#calls.call('POST /v1/names', { body: request, repeat: 'always', waitsMs: CHECK_MS, signal });
  }

  async delete(name: QueryOf<'DELETE /v1/names'>, { signal, ...others }: CallOptions = {}): Promise<void> {
    refuseUnknownOptions(others, name);
    await this.#calls.call('DELETE /v1/names', { query: name, signal });
  }
}
