import type { PoolCheck } from '../../api/endpoints/pools.ts';
import type { MachineView, PoolView } from '../../api/views/pool-view.ts';
import type { Page } from '../../api/views/views.ts';
import type { BodyOf, CallOptions, Calls, PageQuery, ReadOptions } from '../http/calls.ts';

/** All settings of a pool. Omitted fields get their defaults. */
export type PoolRequest = BodyOf<'PUT /v1/pools/:name'>;

/** Pools, whose machines the cluster starts when jobs wait and removes when they are idle. */
export class PoolsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** One page, by name. */
  list(query: PageQuery = {}, { consistency, signal }: ReadOptions = {}): Promise<Page<PoolView>> {
    return this.#calls.call('GET /v1/pools', { query: { ...query, consistency }, signal });
  }

  get(name: string, { consistency, signal }: ReadOptions = {}): Promise<PoolView> {
    return this.#calls.call('GET /v1/pools/:name', { params: { name }, query: { consistency }, signal });
  }

  /** One page, by name. */
  machines(name: string, query: PageQuery = {}, { consistency, signal }: ReadOptions = {}): Promise<Page<MachineView>> {
    return this.#calls.call('GET /v1/pools/:name/machines', {
      params: { name },
      query: { ...query, consistency },
      signal,
    });
  }

  /** Creates the pool, or replaces all its settings. */
  set(name: string, body: PoolRequest, { signal }: CallOptions = {}): Promise<PoolView> {
    return this.#calls.call('PUT /v1/pools/:name', { params: { name }, body, signal });
  }

  /** Changes nothing. It rejects with the engine's message unless that would accept a machine. */
  check(name: string, body: PoolRequest, { signal }: CallOptions = {}): Promise<PoolCheck> {
    return this.#calls.call('POST /v1/pools/:name/check', { params: { name }, body, repeat: 'always', signal });
  }

  pause(name: string, { signal }: CallOptions = {}): Promise<PoolView> {
    return this.#calls.call('POST /v1/pools/:name/pause', { params: { name }, repeat: 'always', signal });
  }

  /** Also ends the wait after a problem. */
  resume(name: string, { signal }: CallOptions = {}): Promise<PoolView> {
    return this.#calls.call('POST /v1/pools/:name/resume', { params: { name }, repeat: 'always', signal });
  }

  /** The pool stays until its machines are gone. With `force` they are forgotten at once, and not stopped. */
  delete(name: string, { force, signal }: CallOptions & { readonly force?: boolean } = {}): Promise<void> {
    return this.#calls.call('DELETE /v1/pools/:name', { params: { name }, query: { force }, signal });
  }
}
