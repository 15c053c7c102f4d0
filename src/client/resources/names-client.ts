import type { ContentNameView } from '../../api/views/content-name-view.ts';
import type { Page } from '../../api/views/views.ts';
import type { BodyOf, CallOptions, Calls, QueryOf, ReadOptions } from '../http/calls.ts';

export type NameQuery = Omit<QueryOf<'GET /v1/names'>, 'cursor' | 'consistency'>;
export type NameSearch = Omit<QueryOf<'GET /v1/names/find'>, 'consistency'>;
export type NameRequest = BodyOf<'POST /v1/names'>;

/** How long a node may take to set a name. It first reads all folders of the tree, which may be many. */
const CHECK_MS = 10 * 60_000;

/**
 * Manages names for content. Blobs and trees are not evicted while they have a name. The `project` is `default` when it
 * is left out.
 */
export class NamesClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Yields all names of one space and project, sorted by name. */
  async *list(
    query: NameQuery,
    { consistency, signal, ...others }: ReadOptions = {},
  ): AsyncGenerator<ContentNameView, void> {
    this.#calls.ignoreOptions(others, query);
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

  /**
   * Finds the exact name, or else the newest one with the first fallback prefix that matches.
   * @throws ApiError `notFound` if nothing matches
   */
  find(search: NameSearch, { consistency, signal, ...others }: ReadOptions = {}): Promise<ContentNameView> {
    this.#calls.ignoreOptions(others, search);
    return this.#calls.call('GET /v1/names/find', { query: { consistency, ...search }, signal });
  }

  /**
   * Creates a name, or replaces the existing one.
   * @throws ApiError `notFound` if the cluster lacks some of its blobs
   */
  set(request: NameRequest, { signal, ...others }: CallOptions = {}): Promise<ContentNameView> {
    this.#calls.ignoreOptions(others, request);
    return this.#calls.call('POST /v1/names', { body: request, repeat: 'always', waitsMs: CHECK_MS, signal });
  }

  /** Deletes a name. Its blobs are evicted when space is needed. */
  async delete(name: QueryOf<'DELETE /v1/names'>, { signal, ...others }: CallOptions = {}): Promise<void> {
    this.#calls.ignoreOptions(others, name);
    await this.#calls.call('DELETE /v1/names', { query: name, signal });
  }
}
