import { createHash } from 'node:crypto';
import { z } from 'zod';
import { Fault } from '../../../src/base/errors.ts';
import { parseJsonOrNull } from '../../../src/base/parse-json.ts';
import { type GitlabConnection, runnerTokenName } from '../rules/connection.ts';
import type { ConnectorContext } from './connector-context.ts';
import type { GitlabAnswer, GitlabClient } from './gitlab-client.ts';

/** The runner token of a connection, which the state stores encrypted. */
export interface ConnectionToken {
  readonly value: string;
  /** The hash of the token that the server was connected with. It stays when the token is renewed. */
  readonly origin: string;
  /** When to ask for the next token, in milliseconds since 1970, or null if no expiry is known. */
  readonly renewAt: number | null;
}

type Sealer = ConnectorContext['sealer'];

/** The fraction of a token's lifetime after which it is renewed. gitlab-runner uses the same. */
const RENEWAL_SHARE = 0.75;

const expiry = z.object({ token_expires_at: z.string() });
const apiError = z.object({ message: z.string().startsWith('403') });

/** Returns the record of a token that a user has supplied, whose expiry is not known yet. */
export function givenToken(value: string): ConnectionToken {
  return { value, origin: sha256(value), renewAt: null };
}

/** Decrypts the token of a connection. Returns null if it was encrypted for another cluster. */
export function openToken(sealer: Sealer, { name, sealed }: GitlabConnection): ConnectionToken | null {
  try {
    // Spaces separate the fields, since a token has none. Until its expiry is known, only the token is stored.
    const [value = '', origin, renewAt] = sealer.open(runnerTokenName(name), sealed).split(' ');
    return origin === undefined ? givenToken(value) : { value, origin, renewAt: renewAt ? Number(renewAt) : null };
  } catch (error) {
    if (error instanceof Fault) return null;
    throw error;
  }
}

/**
 * Encrypts a token with its origin and renewal time. Only a cluster with the feature `gitlabTokenRenewal` can read it.
 */
export function sealToken(sealer: Sealer, name: string, { value, origin, renewAt }: ConnectionToken): string {
  return sealer.seal(runnerTokenName(name), `${value} ${origin} ${renewAt ?? ''}`);
}

/**
 * Calls an endpoint of the server that needs only the token.
 * @throws GitlabUnavailable
 */
export async function sendToken(
  client: GitlabClient,
  action: 'verify' | 'reset_authentication_token',
  { token, self, signal }: { readonly token: string; readonly self: string; readonly signal: AbortSignal },
): Promise<GitlabAnswer> {
  const request = { method: 'POST', path: `runners/${action}`, headers: { 'runner-token': token }, signal } as const;
  return await client.sendJson(request, { token, system_id: systemIdOf(self) });
}

/** Returns the id by which GitLab lists a node among the machines that use a token. */
export function systemIdOf(node: string): string {
  return `s_${sha256(node).slice(0, 12)}`;
}

/**
 * Returns whether GitLab itself refuses the token. A proxy may answer with 403 too, but not in GitLab's error format.
 */
export function refusesToken({ status, body }: GitlabAnswer): boolean {
  return status === 403 && apiError.safeParse(parseJsonOrNull(body.toString('utf8'))).success;
}

/** Returns when to renew a token, or null if the answer names no expiry, as is the case with older servers. */
export function renewalTimeOf({ body }: Pick<GitlabAnswer, 'body'>, now: number): number | null {
  const expiresAt = Date.parse(expiry.safeParse(parseJsonOrNull(body.toString('utf8'))).data?.token_expires_at ?? '');
  return Number.isNaN(expiresAt) ? null : Math.floor(now + RENEWAL_SHARE * (expiresAt - now));
}

function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
