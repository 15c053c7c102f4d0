import type { Timestamp } from '../base/time.ts';
import { type Grant, joinGrants, type Scope, SCOPES } from './grants.ts';

/** A service that signs identity tokens (OpenID Connect), which clients exchange for tokens of this cluster. */
export interface IdentityProvider {
  readonly name: string;
  /** The `iss` of its tokens. Its keys are found below this URL. */
  readonly issuer: string;
  /** The `aud` of the tokens that are meant for this cluster. */
  readonly audience: string;
  /** The settings with which people log in at the provider. If absent, they cannot log in. */
  readonly login?: LoginSettings;
  /** The provider's public keys, as a JSON Web Key Set. If absent, the keys are fetched. */
  readonly keys?: string;
  /** The certificates that its server is checked with, in PEM. Absent: those of the system. */
  readonly ca?: string;
  /** The lifetime of a token that the cluster issues in an exchange, unless the identity token expires later. */
  readonly ttlMs: number;
  readonly rules: readonly IdentityRule[];
  /** The log index of the entry that last changed it. */
  readonly index: number;
}

/**
 * The ways to log in. With `device`, the user enters a code in any browser. With `browser`, a browser on the same
 * machine is redirected to the program.
 */
export const LOGIN_FLOWS = ['device', 'browser'] as const;
export type LoginFlow = (typeof LOGIN_FLOWS)[number];

/** The public settings for logging in, which anyone can read. The optional fields exist from level 3 on. */
export interface LoginSettings {
  /** The id that the provider gave to the program `quorate`. */
  readonly clientId: string;
  /** The OAuth scopes to request from the provider, such as `openid groups`. */
  readonly scope: string;
  /** A client secret. Some providers demand one even from programs that cannot keep it secret (RFC 8252, 8.5). */
  readonly clientSecret?: string;
  /** Absent: `device` if the provider offers it. */
  readonly flow?: LoginFlow;
  /** The address on loopback that the browser is sent back to. */
  readonly redirectUri?: string;
}

/** A rule that gives its `scopes` and `grants` to every identity that matches its `claims`. */
export interface IdentityRule {
  /**
   * The claims that must all match. A key is the name of a claim or its JSON pointer. A value is a pattern, in which
   * `*` stands for any text.
   */
  readonly claims: Readonly<Record<string, string>>;
  readonly scopes: readonly Scope[];
  readonly grants: readonly Grant[];
}

/** The values of claims, under the names that rules use. */
export type Claims = Readonly<Record<string, readonly string[]>>;

/** Returns the combined rights of all rules that match the claims. */
export function rightsOf(rules: readonly IdentityRule[], claims: Claims): Pick<IdentityRule, 'scopes' | 'grants'> {
  const matching = rules.filter((rule) =>
    Object.entries(rule.claims).every(([name, pattern]) =>
      valuesOf(claims, name).some((value) => matchesPattern(pattern, value)),
    ),
  );
  return {
    scopes: SCOPES.filter((scope) => matching.some(({ scopes }) => scopes.includes(scope))),
    grants: joinGrants(matching.flatMap(({ grants }) => grants)),
  };
}

function valuesOf(claims: Claims, name: string): readonly string[] {
  return Object.hasOwn(claims, name) ? (claims[name] ?? []) : [];
}

/**
 * Reads the claims that rules name from an identity token. Values that no rule matches are left out, because the result
 * is stored in the log and a token can contain personal data.
 */
export function claimsOf(rules: readonly IdentityRule[], payload: object): Claims {
  const patterns = Map.groupBy(
    rules.flatMap(({ claims }) => Object.entries(claims)),
    ([name]) => name,
  );
  return Object.fromEntries(
    Array.from(patterns, ([name, wanted]) => [
      name,
      textsOf(findClaim(payload, name)).filter((value) => wanted.some(([, pattern]) => matchesPattern(pattern, value))),
    ]),
  );
}

/**
 * Returns the value of a claim. Names such as `https://example.com/roles` contain dots and slashes, so only a JSON
 * pointer can select a nested value.
 */
function findClaim(payload: object, name: string): unknown {
  const path = name.startsWith('/') ? name.slice(1).split('/').map(unescapePointer) : [name];
  return path.reduce<unknown>(
    (value, key) =>
      typeof value === 'object' && value !== null && Object.hasOwn(value, key)
        ? (value as Readonly<Record<string, unknown>>)[key]
        : undefined,
    payload,
  );
}

/** Decodes one part of a JSON pointer (RFC 6901). */
function unescapePointer(part: string): string {
  return part.replaceAll('~1', '/').replaceAll('~0', '~');
}

function textsOf(value: unknown): readonly string[] {
  const values: readonly unknown[] = Array.isArray(value) ? value : [value];
  return values.flatMap((one) =>
    typeof one === 'string' || typeof one === 'number' || typeof one === 'boolean' ? [String(one)] : [],
  );
}

/** Whether a value matches a pattern in which `*` stands for any text, including the empty one. */
export function matchesPattern(pattern: string, value: string): boolean {
  const [first = '', ...others] = pattern.split('*');
  const last = others.pop();
  if (last === undefined) return pattern === value;
  const end = value.length - last.length;
  if (!value.startsWith(first) || !value.endsWith(last) || end < first.length) return false;
  let at = first.length;
  for (const part of others) {
    const found = value.indexOf(part, at);
    if (found === -1 || found + part.length > end) return false;
    at = found + part.length;
  }
  return true;
}

/**
 * Records that an identity token was exchanged, so that the token cannot be replayed. The record is kept as long as the
 * provider's signature is accepted.
 */
export interface TokenExchange {
  /** The hash of the provider and the subject, which are the same for each login of a person or pipeline. */
  readonly identity: string;
  /** The project whose share of `exchangedTokens` the record uses. Absent if it was stored below level 3. */
  readonly project?: string;
  readonly until: Timestamp;
}
