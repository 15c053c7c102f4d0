import { createHash, randomBytes } from 'node:crypto';
import { decodeJwt } from 'jose';
import { z } from 'zod';
import type { LoginProvider } from '../../../src/api/endpoints/identity-providers.ts';
import { isSecureUrl } from '../../../src/api/views/identity-provider-view.ts';
import { parseProviderError, loginFailed, requestProvider, type SendToProvider } from './provider-request.ts';

const RANDOM_BYTES = 32;

const endpoint = z.string().refine(isSecureUrl);
const metadata = z.object({
  issuer: z.string(),
  token_endpoint: endpoint,
  authorization_endpoint: endpoint.nullish(),
  device_authorization_endpoint: endpoint.nullish(),
  pushed_authorization_request_endpoint: endpoint.nullish(),
  require_pushed_authorization_requests: z.boolean().nullish(),
  grant_types_supported: z.array(z.string()).nullish(),
  token_endpoint_auth_methods_supported: z.array(z.string()).nullish(),
});
type Metadata = z.output<typeof metadata>;

const token = z.string().min(1).optional().catch(undefined);
const tokens = z.object({ id_token: token, refresh_token: token });

export type Form = Readonly<Record<string, string>>;

/** What the user has to open in a browser. */
export interface Prompt {
  readonly url: string;
  /** The code to enter there. If it is absent, the browser has to be on this machine. */
  readonly code?: string;
  readonly expiresAt: string;
}

/**
 * The program as a client of one identity provider. It only obtains an identity token: the cluster verifies it, so the
 * clock of this machine does not matter.
 */
export class OAuthClient {
  readonly provider: LoginProvider;
  readonly metadata: Metadata;
  readonly #via: SendToProvider | undefined;

  private constructor(provider: LoginProvider, discovered: Metadata, via: SendToProvider | undefined) {
    this.#via = via;
    this.provider = provider;
    this.metadata = discovered;
  }

  /**
   * Creates a client from the provider's metadata (OpenID Connect Discovery).
   * @throws ProviderRefusal; Fault `providerUnreachable`
   */
  static async discover(provider: LoginProvider, via?: SendToProvider): Promise<OAuthClient> {
    const { name, issuer } = provider;
    const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
    const found = await requestProvider({ provider: name, url, expected: metadata, via });
    if (found.issuer === issuer) return new OAuthClient(provider, found, via);
    // Entra's multi-tenant endpoints report an issuer with a placeholder, which needs different advice.
    const advice = found.issuer.includes('{tenantid}') ? 'that with the id of one tenant' : 'exactly that';
    throw loginFailed(name, `it reports the issuer ${found.issuer}, and the cluster has ${issuer}: it needs ${advice}`);
  }

  /** The scopes to request. They always include `openid`, without which providers return no identity token. */
  get scope(): string {
    return [...new Set(['openid', ...(this.provider.scope.match(/\S+/g) ?? [])])].join(' ');
  }

  /** The URL at which the device flow begins, or null if the provider has none. */
  get deviceEndpoint(): string | null {
    const { device_authorization_endpoint: named, grant_types_supported: grants, token_endpoint: base } = this.metadata;
    // GitLab lists the grant as `device_code` and omits its endpoint, so we derive it from the token endpoint.
    const isGitLab = grants?.includes('device_code') === true && base.endsWith('/oauth/token');
    return named ?? (isGitLab ? new URL('authorize_device', base).href : null);
  }

  /**
   * Sends a form with the credentials of the client.
   * @throws ProviderRefusal; Fault `providerUnreachable`
   */
  post<Body>(url: string, fields: Form, expected: z.ZodType<Body>): Promise<Body> {
    const { name: provider, clientId, clientSecret } = this.provider;
    const request = { provider, url, form: { ...fields, client_id: clientId }, expected, via: this.#via };
    if (clientSecret === undefined) return requestProvider(request);
    // The form is preferred, because the device endpoint of Dex ignores the header.
    if (this.metadata.token_endpoint_auth_methods_supported?.includes('client_secret_post') !== false) {
      return requestProvider({ ...request, form: { ...request.form, client_secret: clientSecret } });
    }
    const credentials = btoa([clientId, clientSecret].map(encodeURIComponent).join(':'));
    return requestProvider({ ...request, headers: { authorization: `Basic ${credentials}` } });
  }

  /** @throws ProviderRefusal; Fault `providerUnreachable` */
  requestTokens(grant: Form): Promise<z.output<typeof tokens>> {
    return this.post(this.metadata.token_endpoint, grant, tokens);
  }

  /**
   * Returns the identity token of a grant, refreshing the tokens once if it has none. OpenID Connect does not cover the
   * device flow, so some providers add the identity token only to a refresh.
   */
  async identityTokenOf(granted: z.output<typeof tokens>): Promise<string> {
    const { id_token: given, refresh_token: refresh } = granted;
    if (given !== undefined) return given;
    const grant = refresh === undefined ? null : { grant_type: 'refresh_token', refresh_token: refresh };
    const refreshed = grant && (await this.requestTokens(grant));
    if (refreshed?.id_token !== undefined) return refreshed.id_token;
    const advice = `allow the client ${this.provider.clientId} the scope openid there, or try another --flow`;
    throw loginFailed(this.provider.name, `it returned no identity token: ${advice}`);
  }
}

export function randomText(): string {
  return randomBytes(RANDOM_BYTES).toString('base64url');
}

/**
 * Creates a key for PKCE (RFC 7636), and returns the fields for the start of a login and those for its token request.
 */
export function createProofKey(): { readonly challenge: Form; readonly verifier: Form } {
  const key = randomText();
  const hash = createHash('sha256').update(key).digest('base64url');
  return { challenge: { code_challenge: hash, code_challenge_method: 'S256' }, verifier: { code_verifier: key } };
}

// The steps of the authorization code flow with PKCE that the command line and the console share.

const pushedRequest = z.object({ request_uri: z.string() });

/** The values that are kept while the browser is at the provider. */
export interface PendingLogin {
  readonly redirectUri: string;
  readonly state: string;
  readonly nonce: string;
  readonly verifier: Form;
}

/**
 * Begins a login. Returns the fields for the authorization endpoint as `request`, and what `redeemCode` needs as
 * `pending`.
 */
export function beginCodeFlow(
  { scope }: OAuthClient,
  { redirectUri, state }: Pick<PendingLogin, 'redirectUri' | 'state'>,
): { readonly request: Form; readonly pending: PendingLogin } {
  const nonce = randomText();
  const { challenge, verifier } = createProofKey();
  return {
    request: { redirect_uri: redirectUri, response_type: 'code', scope, state, nonce, ...challenge },
    pending: { redirectUri, state, nonce, verifier },
  };
}

export function authorizationUrl({ provider }: OAuthClient, endpoint: string, fields: Form): string {
  const url = new URL(endpoint);
  for (const [key, value] of Object.entries({ client_id: provider.clientId, ...fields }))
    url.searchParams.set(key, value);
  return url.href;
}

/** Sends the request to the provider ahead of the browser (RFC 9126), and returns the fields that replace it. */
export function pushRequest(client: OAuthClient, pushTo: string, request: Form): Promise<Form> {
  return client.post(pushTo, request, pushedRequest);
}

/**
 * Exchanges the code of a login for its identity token.
 * @param fields the fields of the provider's redirect, whose `state` the caller has compared
 * @throws Rejection `forbidden`; Fault `providerUnreachable`
 */
export async function redeemCode(client: OAuthClient, pending: PendingLogin, fields: Form): Promise<string> {
  const { redirectUri, nonce, verifier } = pending;
  const grant = { redirect_uri: redirectUri, grant_type: 'authorization_code', code: readCode(client, fields) };
  const granted = await client.requestTokens({ ...grant, ...verifier });
  if (granted.id_token !== undefined && readNonce(granted.id_token) !== nonce) {
    throw loginFailed(client.provider.name, 'its identity token is not for this login (nonce), or is encrypted');
  }
  return await client.identityTokenOf(granted);
}

function readCode({ provider: { name, issuer } }: OAuthClient, fields: Form): string {
  const { code, iss = issuer } = fields;
  // The issuer is checked so that a code is never sent to a provider that did not issue it (RFC 9207).
  if (iss !== issuer) throw loginFailed(name, `the browser came back from another issuer: ${iss}`);
  const error = parseProviderError(name, fields);
  if (error !== null) throw error;
  if (code === undefined) throw loginFailed(name, 'the browser came back without a code');
  return code;
}

/** Returns the nonce of an identity token, or null if the token is malformed or encrypted. */
function readNonce(identityToken: string): unknown {
  try {
    return decodeJwt(identityToken)['nonce'];
  } catch {
    // The caller refuses a token whose nonce cannot be read, like one with a wrong nonce.
    return null;
  }
}
