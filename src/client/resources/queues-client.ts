import type { Page, QueueView } from '../../api/views/views.ts';
import type { BodyOf, CallOptions, Calls, PageQuery, ReadOptions } from '../http/calls.ts';

/** Omitted fields are unchanged. */
export type QueueRequest = BodyOf<'PUT /v1/queues/:name'>;
/** Null lifts a limit. */
export type QueueLimitsRequest = NonNullable<QueueRequest['limits']>;

/** Queues: how jobs of one kind share the cluster, and how much of it they may use. */
export class QueuesClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** One page, by name: queues that have settings, or queued or running jobs. */
  list(query: PageQuery = {}, { consistency, signal }: ReadOptions = {}): Promise<Page<QueueView>> {
    return this.#calls.call('GET /v1/queues', { query: { ...query, consistency }, signal });
  }

  /** A queue that was never configured has the default settings. */
  get(name: string, { signal }: CallOptions = {}): Promise<QueueView> {
    return this.#calls.call('GET /v1/queues/:name', { params: { name }, signal });
  }

  /** Returns the changed queue. */
  set(name: string, request: QueueRequest, { signal }: CallOptions = {}): Promise<QueueView> {
    return this.#calls.call('PUT /v1/queues/:name', { params: { name }, body: request, signal });
  }

  /** Restores the default settings; its jobs stay. */
  reset(name: string, { signal }: CallOptions = {}): Promise<QueueView> {
    return this.#calls.call('DELETE /v1/queues/:name', { params: { name }, repeat: 'always', signal });
  }
}
