import { z } from 'zod';
import { CLUSTER_ROLES, PROJECT_SCOPES, ROLES } from '../../access/grants.ts';
import { type IdentityProvider, LOGIN_FLOWS } from '../../access/identity-provider.ts';
import { shortText, textWithoutNul } from '../../base/fields.ts';
import { LIMITS } from '../../base/limits.ts';
import { formatDuration } from '../../base/units.ts';
import { lifetimeMs } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { grant, scope } from './token-view.ts';

const DEFAULT_TTL_MS = 60 * 60 * 1000;
const LOOPBACK = new Set(['127.0.0.1', '[::1]', 'localhost']);
const REDIRECT_URI = /^http:\/\/(127\.0\.0\.1|\[::1\]|localhost)(:[1-9]\d{3,4})?(\/[\w./~-]*)?$/;

const short = shortText.min(1);

/** The URL of an issuer of identity tokens. */
export const issuer = short.refine(isIssuer, 'must be an https URL without credentials or a query');

function isIssuer(given: string): boolean {
  const url = URL.parse(given);
  return url !== null && url.search + url.hash + url.username + url.password === '' && isSecureUrl(given);
}

/** Returns whether a URL uses TLS or stays on this machine. Otherwise keys could be forged and tokens could be read. */
export function isSecureUrl(given: string): boolean {
  const url = URL.parse(given);
  return url?.protocol === 'https:' || (url?.protocol === 'http:' && LOOPBACK.has(url.hostname));
}

const jwk = z
  .object({ kty: z.enum(['RSA', 'EC', 'OKP'], 'must be a public key: RSA, EC or OKP') })
  .catchall(z.union([textWithoutNul, z.array(textWithoutNul), z.boolean(), z.number()]))
  .refine(
    (key) => Object.keys(key).every((name) => textWithoutNul.safeParse(name).success),
    'must not have NUL or an unpaired surrogate in a name',
  )
  .refine((key) => !('d' in key), 'must be a public key, not a private key');

export const keySet = z.strictObject({ keys: z.array(jwk).min(1) });

const claims = z
  .record(short, short)
  .refine((given) => {
    const count = Object.keys(given).length;
    return count > 0 && count <= LIMITS.identityClaims;
  }, `must name 1 to ${LIMITS.identityClaims} claims`)
  .describe(
    'The claims that an identity token must all match. In a value, `*` stands for any text. The name `/a/b` means the member `b` of the claim `a`.',
  );

/** A grant as a client writes it. Its role is replaced by the scopes of that role. */
const givenGrant = z
  .strictObject({
    ...grant.shape,
    scopes: z.array(z.enum(PROJECT_SCOPES)).default([]),
    role: z.enum(['reader', 'submitter', 'maintainer']).optional(),
  })
  .transform(({ role, scopes, ...rest }) => ({ ...rest, scopes: [...new Set([...scopesOf(ROLES, role), ...scopes])] }))
  .refine(({ scopes }) => scopes.length > 0, 'needs a role or scopes');

const givenRule = z
  .strictObject({
    claims,
    scopes: z.array(scope).default([]).describe('Permissions in the whole cluster.'),
    role: z.enum(['operator', 'admin']).optional().describe('Adds the scopes of this role.'),
    grants: z.array(givenGrant).max(LIMITS.grants).default([]).describe('Permissions in specific projects.'),
  })
  .transform(({ role, scopes, ...rest }) => ({
    ...rest,
    scopes: [...new Set([...scopesOf(CLUSTER_ROLES, role), ...scopes])],
  }))
  .refine(({ scopes, grants }) => scopes.length > 0 || grants.length > 0, 'needs a role, scopes or grants');

function scopesOf<Role extends string, Name>(
  roles: Readonly<Record<Role, readonly Name[]>>,
  role: Role | undefined,
): readonly Name[] {
  return role === undefined ? [] : roles[role];
}

const login = z.strictObject({
  clientId: short.describe('The client id of `quorate` at the provider.'),
  scope: short.default('openid').describe('The OAuth scope to request, such as `openid groups`.'),
  clientSecret: z
    .exactOptional(short)
    .describe('The secret of an installed application, if the provider demands one. Anyone can read it.'),
  flow: z
    .exactOptional(z.enum(LOGIN_FLOWS))
    .describe('The OAuth flow of the login. Default: `device` if the provider offers it.'),
  redirectUri: z
    .exactOptional(
      short.refine(
        (given) => REDIRECT_URI.test(given) && URL.canParse(given),
        'must be an http URL on loopback without a query, such as http://localhost:8400/callback',
      ),
    )
    .describe(
      'The redirect URI for the flow `browser`. Without a port, a free one is used. Default: `http://127.0.0.1/callback`.',
    ),
});

export const loginView = z.object({
  clientId: z.string(),
  scope: z.string(),
  clientSecret: z.exactOptional(z.string()),
  flow: z.exactOptional(z.enum(LOGIN_FLOWS)),
  redirectUri: z.exactOptional(z.string()),
});

const common = {
  issuer: issuer.describe('The URL of the provider, exactly as in the `iss` claim of its tokens.'),
  audience: short.describe('The `aud` of the tokens that are meant for this cluster.'),
  keys: z
    .exactOptional(keySet)
    .describe('The public keys of the provider. Default: they are fetched from the provider.'),
  ca: z
    .exactOptional(
      textWithoutNul.max(LIMITS.identityKeysLength).regex(/-----BEGIN CERTIFICATE-----/, 'must be in PEM format'),
    )
    .describe('CA certificates that verify the server, in PEM format.'),
};

export const identityProviderSettings = z.strictObject({
  ...common,
  login: z.exactOptional(login).describe('Enables interactive logins with `quorate login`.'),
  ttl: lifetimeMs
    .pipe(z.number().max(LIMITS.exchangedTokenTtlMaxMs, 'must be at most 24 hours'))
    .default(DEFAULT_TTL_MS)
    .describe('The minimum lifetime of the tokens that the cluster issues in exchange. Default: 1h.'),
  rules: z.array(givenRule).max(LIMITS.identityRules).default([]),
});

export const identityProviderView = z
  .object({
    name: z.string(),
    ...common,
    login: z.exactOptional(loginView),
    ttl: z.string(),
    rules: z.array(
      z.object({ claims: z.record(z.string(), z.string()), scopes: z.array(scope), grants: z.array(grant) }),
    ),
  })
  .meta({ id: 'IdentityProvider' });
export type IdentityProviderView = Wire<typeof identityProviderView>;

export function toIdentityProviderView(provider: IdentityProvider): IdentityProviderView {
  const { name, issuer: url, audience, login: loginSettings, keys, ca, ttlMs, rules } = provider;
  return {
    name,
    issuer: url,
    audience,
    ...(loginSettings && { login: { ...loginSettings } }),
    ...(keys !== undefined && { keys: JSON.parse(keys) as z.output<typeof keySet> }),
    ...(ca !== undefined && { ca }),
    ttl: formatDuration(ttlMs),
    rules: rules.map(({ claims: wanted, scopes, grants }) => ({
      claims: { ...wanted },
      scopes: [...scopes],
      grants,
    })),
  };
}
