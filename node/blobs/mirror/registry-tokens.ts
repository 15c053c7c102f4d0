import { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { parseJson } from '../../../src/base/parse-json.ts';
import type { MirroredRepository } from '../../../src/content/images/image-name.ts';
import type { HttpAnswer } from '../../platform/http/http-answer.ts';
import { type HttpClient, resolveUrl } from '../../platform/http/http-client.ts';
import { createLru } from '../../platform/lru.ts';

export interface RegistryTokensDependencies {
  readonly http: Pick<HttpClient, 'follow'>;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

const ANSWER_BYTES = 64 * 1024;
const TOKENS_MAX = 1000;
/** The specification's lifetime of a token that comes without one. */
const DEFAULT_LIFETIME_S = 60;
/** The rest of its lifetime is left for the request to reach the registry. */
const USED_PART = 0.8;

/** It is sent in a header. */
const token = z.string().regex(/^[\x21-\x7e]+$/);
const granted = z.object({
  token: token.optional().catch(undefined),
  access_token: token.optional().catch(undefined),
  expires_in: z.number().positive().catch(DEFAULT_LIFETIME_S),
});

/** Anonymous tokens for repositories (https://distribution.github.io/distribution/spec/auth/token/). */
export class RegistryTokens {
  readonly #dependencies: RegistryTokensDependencies;
  readonly #tokens = createLru<string, { readonly token: string; readonly usedUntil: number }>(TOKENS_MAX);

  constructor(dependencies: RegistryTokensDependencies) {
    this.#dependencies = dependencies;
  }

  /** Null when there is none, or it is about to expire. */
  find(repository: MirroredRepository): string | null {
    const known = this.#tokens.get(keyOf(repository));
    return known !== undefined && this.#dependencies.clock() < known.usedUntil ? known.token : null;
  }

  forget(repository: MirroredRepository): void {
    this.#tokens.delete(keyOf(repository));
  }

  /**
   * @param challenge an answer of the registry with the status 401
   * @throws as `refusalOf`
   */
  async request(repository: MirroredRepository, challenge: HttpAnswer, signal: AbortSignal): Promise<string> {
    const { http, clock } = this.#dependencies;
    const requestedAt = clock();
    const url = tokenUrl(repository, challenge);
    const answer = await http.follow(url, { signal, headers: { accept: 'application/json' } });
    if (answer.status !== 200) throw refusalOf(answer, 'instead of a token');
    const grant = grantIn(await answer.bytes(ANSWER_BYTES));
    const given = grant?.token ?? grant?.access_token;
    if (grant === null || given === undefined)
      throw new Fault('peerUnreachable', `${url.host} answered without a token`);
    const usedUntil = requestedAt + USED_PART * grant.expires_in * 1000;
    this.#tokens.set(keyOf(repository), { token: given, usedUntil });
    return given;
  }
}

/**
 * Discards an answer and returns its error: Rejection `notFound` or `forbidden`, or Fault `peerUnreachable` only if
 * the registry has failed, because tags are then taken from memory.
 */
export function refusalOf(answer: HttpAnswer, subject: string): Error {
  answer.discard();
  const { status } = answer;
  const detail = `${answer.summary} ${subject}`;
  if (status === 404 || status === 410) return new Rejection('notFound', detail);
  // Registries answer with 401 also for what does not exist.
  if (status >= 400 && !answer.isTemporaryFailure) return new Rejection('forbidden', detail);
  return new Fault('peerUnreachable', detail);
}

function keyOf({ registry, path }: MirroredRepository): string {
  return `${registry}/${path}`;
}

function tokenUrl({ path }: MirroredRepository, { url: from, headers }: HttpAnswer): URL {
  const [, text = ''] = /(?:^|,\s*)Bearer\s+(.*)$/i.exec(headers['www-authenticate'] ?? '') ?? [];
  const fields = new Map<string, string>();
  for (const [, name = '', quoted, plain = ''] of text.matchAll(/\b([a-z_]+)=(?:"([^"]*)"|([^\s,]*))/gi)) {
    // Later ones belong to other challenges.
    fields.getOrInsert(name.toLowerCase(), quoted ?? plain);
  }
  const realm = fields.get('realm');
  if (realm === undefined) throw new Rejection('forbidden', `${from.host} requires credentials`);
  const url = resolveUrl(realm, from);
  const service = fields.get('service');
  if (service !== undefined) url.searchParams.set('service', service);
  url.searchParams.set('scope', fields.get('scope') ?? `repository:${path}:pull`);
  return url;
}

function grantIn(bytes: Buffer): z.output<typeof granted> | null {
  try {
    return granted.parse(parseJson(bytes.toString()));
  } catch {
    return null;
  }
}
