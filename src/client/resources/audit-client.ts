import type { AuditEntryView, AuditPageView } from '../../api/views/audit-view.ts';
import { type CallOptions, type Calls, type QueryOf, type ReadOptions, toRequest } from '../http/calls.ts';
import { parseObject } from '../streams/event-connection.ts';
import { followStream } from '../streams/follow-stream.ts';

/** All that are given must match. */
export type AuditFilter = QueryOf<'GET /v1/audit/stream'>;
export type AuditQuery = Omit<QueryOf<'GET /v1/audit'>, 'consistency'>;

/** The audit log: who did what, from where, and whether it was allowed. */
export class AuditClient {
  readonly #calls: Calls;
  readonly #silentMs: number;

  constructor(calls: Calls, { silentMs }: { readonly silentMs: number }) {
    this.#calls = calls;
    this.#silentMs = silentMs;
  }

  /** One page, newest first. */
  list(query: AuditQuery = {}, { consistency, signal }: ReadOptions = {}): Promise<AuditPageView> {
    return this.#calls.call('GET /v1/audit', { query: { ...query, consistency }, signal });
  }

  /** New entries as they are written, each once. Ends with the signal, or when the loop is left. */
  async *follow(filter: AuditFilter = {}, { signal }: CallOptions = {}): AsyncGenerator<AuditEntryView, void> {
    const { transport, reconnectMs } = this.#calls;
    const { path } = toRequest('GET /v1/audit/stream', { query: filter });
    const stream = { path, name: 'the audit log', after: '', signal };
    for await (const { event, data } of followStream({ transport, reconnectMs, silentMs: this.#silentMs }, stream)) {
      if (event === 'entry') yield parseObject(data) as AuditEntryView;
    }
  }
}
