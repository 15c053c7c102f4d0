import type { Scope } from '../../access/grants.ts';
import type { AuditEntryView, AuditPageView } from '../../api/views/audit-view.ts';
import type { SecretView } from '../../api/views/secret-view.ts';
import type { CreatedJoinToken, CreatedToken, TokenUsesView, TokenView } from '../../api/views/views.ts';
import { type BodyOf, type CallOptions, type Calls, type QueryOf, type ReadOptions, toRequest } from '../http/calls.ts';
import { parseObject } from '../streams/event-connection.ts';
import { followStream } from '../streams/follow-events.ts';

/** Manages the tokens that authorize requests. */
export class TokensClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Lists all tokens. Their secrets are not included, because they are shown only once. */
  async list({ signal, ...others }: CallOptions = {}): Promise<readonly TokenView[]> {
    this.#calls.ignoreOptions(others);
    return (await this.#calls.call('GET /v1/tokens', { signal })).items;
  }

  /**
   * Creates a token. Its secret is returned only this once.
   * @param request `ttl` is a duration such as `12h`; by default the token does not expire
   */
  create(request: BodyOf<'POST /v1/tokens'>, { signal, ...others }: CallOptions = {}): Promise<CreatedToken> {
    this.#calls.ignoreOptions(others, request);
    return this.#calls.call('POST /v1/tokens', { body: request, signal });
  }

  /** Returns whether the token of this client has a scope in a project, or in the whole cluster if none is given. */
  async can(
    scope: Scope,
    { project, signal, ...others }: CallOptions & { readonly project?: string } = {},
  ): Promise<boolean> {
    this.#calls.ignoreOptions(others);
    return (await this.#calls.call('GET /v1/tokens/can-i', { query: { scope, project }, signal })).allowed;
  }

  /** Creates a token with which nodes join the cluster. */
  createForJoining(
    request: BodyOf<'POST /v1/tokens/join'> = {},
    { signal, ...others }: CallOptions = {},
  ): Promise<CreatedJoinToken> {
    this.#calls.ignoreOptions(others, request);
    return this.#calls.call('POST /v1/tokens/join', { body: request, signal });
  }

  /**
   * Replaces a token by one with the same name and rights, which takes over its schedules and connections.
   * @param request `grace` is how long the old token stays valid; by default it is revoked
   */
  rotate(
    id: string,
    request: BodyOf<'POST /v1/tokens/:id/rotate'> = {},
    { signal, ...others }: CallOptions = {},
  ): Promise<CreatedToken> {
    this.#calls.ignoreOptions(others, request);
    return this.#calls.call('POST /v1/tokens/:id/rotate', { params: { id }, body: request, signal });
  }

  /** Returns what would stop working if the token were revoked with the same options. */
  uses(
    id: string,
    { created, signal, ...others }: CallOptions & { readonly created?: 'keep' | 'revoke' } = {},
  ): Promise<TokenUsesView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('GET /v1/tokens/:id/uses', { params: { id }, query: { created }, signal });
  }

  /**
   * Revokes a token, so that requests with it are refused from now on.
   * @param options `created: 'revoke'` also revokes the tokens that were created with it
   */
  async revoke(
    id: string,
    { created, signal, ...others }: CallOptions & { readonly created?: 'keep' | 'revoke' } = {},
  ): Promise<void> {
    this.#calls.ignoreOptions(others);
    await this.#calls.call('DELETE /v1/tokens/:id', { params: { id }, query: { created }, signal });
  }
}

/** Identifies a secret. `project` is `default` when it is left out. */
export interface SecretReference {
  readonly name: string;
  readonly project?: string | undefined;
}

/** Manages secrets. Their values are only sent to the cluster: no answer contains one. */
export class SecretsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Lists the secrets of a project, or of all projects if none is named. */
  async list(
    query: { readonly project?: string | undefined } = {},
    { consistency, signal, ...others }: ReadOptions = {},
  ): Promise<readonly SecretView[]> {
    this.#calls.ignoreOptions(others, query);
    return (await this.#calls.call('GET /v1/secrets', { query: { consistency, ...query }, signal })).items;
  }

  /** Creates a secret, or replaces the one with the same name. */
  set({ name, project }: SecretReference, value: string, { signal, ...others }: CallOptions = {}): Promise<SecretView> {
    this.#calls.ignoreOptions(others, { name, project });
    return this.#calls.call('POST /v1/secrets', { body: { name, project, value }, repeat: 'always', signal });
  }

  /** Deletes a secret. Jobs that name it and have not started will fail. */
  async delete({ name, project }: SecretReference, { signal, ...others }: CallOptions = {}): Promise<void> {
    this.#calls.ignoreOptions(others, { name, project });
    await this.#calls.call('DELETE /v1/secrets/:name', { params: { name }, query: { project }, signal });
  }
}

/** Selects entries of the audit log. An entry must match all fields that are given. */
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

  /** Returns one page of entries, newest first. */
  list(query: AuditQuery = {}, { consistency, signal, ...others }: ReadOptions = {}): Promise<AuditPageView> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/audit', { query: { consistency, ...query }, signal });
  }

  /** Yields new entries as they are written, each once. It ends when the signal aborts or the loop is left. */
  async *follow(
    filter: AuditFilter = {},
    { signal, ...others }: CallOptions = {},
  ): AsyncGenerator<AuditEntryView, void> {
    this.#calls.ignoreOptions(others, filter);
    const { transport, reconnectMs } = this.#calls;
    const { path } = toRequest('GET /v1/audit/stream', { query: filter });
    const stream = { path, name: 'the audit log', after: '', signal };
    for await (const { event, data } of followStream({ transport, reconnectMs, silentMs: this.#silentMs }, stream)) {
      if (event === 'entry') yield parseObject(data) as AuditEntryView;
    }
  }
}
