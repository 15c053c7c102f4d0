import type { SecretView } from '../../api/views/secret-view.ts';
import type { CallOptions, Calls, ReadOptions } from '../http/calls.ts';

/** `project` is `default` when it is left out. */
export interface SecretReference {
  readonly name: string;
  readonly project?: string | undefined;
}

/** Secrets. Values are only sent to the cluster: no answer contains one. */
export class SecretsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Lists those of all projects when none is named. */
  async list(
    query: { readonly project?: string | undefined } = {},
    { consistency, signal }: ReadOptions = {},
  ): Promise<readonly SecretView[]> {
    return (await this.#calls.call('GET /v1/secrets', { query: { ...query, consistency }, signal })).items;
  }

  /** Replaces one of the same name. */
  set({ name, project }: SecretReference, value: string, { signal }: CallOptions = {}): Promise<SecretView> {
    return this.#calls.call('POST /v1/secrets', { body: { name, project, value }, repeat: 'always', signal });
  }

  async delete({ name, project }: SecretReference, { signal }: CallOptions = {}): Promise<void> {
    await this.#calls.call('DELETE /v1/secrets/:name', { params: { name }, query: { project }, signal });
  }
}
