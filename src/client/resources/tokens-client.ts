import type { CreatedJoinToken, CreatedToken, TokenUsesView, TokenView } from '../../api/views/views.ts';
import type { Scope } from '../../access/auth.ts';
import type { BodyOf, CallOptions, Calls } from '../http/calls.ts';

/** Tokens: they authorize requests. */
export class TokensClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Lists them without their secrets, which are shown only once. */
  async list({ signal }: CallOptions = {}): Promise<readonly TokenView[]> {
    return (await this.#calls.call('GET /v1/tokens', { signal })).items;
  }

  /** @param request `ttl` is a duration such as `12h`; by default the token does not expire */
  create(request: BodyOf<'POST /v1/tokens'>, { signal }: CallOptions = {}): Promise<CreatedToken> {
    return this.#calls.call('POST /v1/tokens', { body: request, signal });
  }

  /** Whether the token of this client has a scope: in one project, or in the whole cluster when none is given. */
  async can(scope: Scope, { project, signal }: CallOptions & { readonly project?: string } = {}): Promise<boolean> {
    return (await this.#calls.call('GET /v1/tokens/can-i', { query: { scope, project }, signal })).allowed;
  }

  /** Creates a token with which nodes join the cluster. */
  createForJoining(
    request: BodyOf<'POST /v1/tokens/join'> = {},
    { signal }: CallOptions = {},
  ): Promise<CreatedJoinToken> {
    return this.#calls.call('POST /v1/tokens/join', { body: request, signal });
  }

  /**
   * Replaces a token by one with the same name and rights, which takes over its schedules and connections.
   * @param request `grace` is how long the old token stays valid; by default it is revoked
   */
  rotate(
    id: string,
    request: BodyOf<'POST /v1/tokens/:id/rotate'> = {},
    { signal }: CallOptions = {},
  ): Promise<CreatedToken> {
    return this.#calls.call('POST /v1/tokens/:id/rotate', { params: { id }, body: request, signal });
  }

  /** What `revoke` with the same options would stop. */
  uses(
    id: string,
    { created, signal }: CallOptions & { readonly created?: 'keep' | 'revoke' } = {},
  ): Promise<TokenUsesView> {
    return this.#calls.call('GET /v1/tokens/:id/uses', { params: { id }, query: { created }, signal });
  }

  /** Requests with it are refused from now on. @param options `created`: also tokens that were created with it */
  async revoke(
    id: string,
    { created, signal }: CallOptions & { readonly created?: 'keep' | 'revoke' } = {},
  ): Promise<void> {
    await this.#calls.call('DELETE /v1/tokens/:id', { params: { id }, query: { created }, signal });
  }
}
