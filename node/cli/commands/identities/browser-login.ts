import { decodeJwt } from 'jose';
import { z } from 'zod';
import { LIMITS } from '../../../../src/base/limits.ts';
import { createProofKey, type Form, type OAuthClient, type Prompt, randomText } from './oauth-client.ts';
import { errorIn, isRefusal, loginFailed, loginTimedOut } from './provider-request.ts';
import { RedirectListener } from './redirect-listener.ts';

const DEFAULT_REDIRECT_URI = 'http://127.0.0.1/callback';

const pushedRequest = z.object({ request_uri: z.string() });

interface BrowserLoginDependencies {
  readonly client: OAuthClient;
  readonly show: (prompt: Prompt) => Promise<void>;
}

/**
 * Lets the user log in with a browser on this machine: the authorization code flow with PKCE (RFC 8252).
 * @returns the identity token. @throws Rejection `forbidden`, `conflict`; Fault `providerUnreachable`
 */
export async function logInWithBrowser(
  dependencies: BrowserLoginDependencies,
  endpoint: string,
  waitMs: number = LIMITS.loginWaitMs,
): Promise<string> {
  const { client } = dependencies;
  const { name, redirectUri = DEFAULT_REDIRECT_URI } = client.provider;
  const [state, nonce, { challenge, verifier }] = [randomText(), randomText(), createProofKey()];
  const listener = await RedirectListener.open({ redirectUri, state, waitMs });
  try {
    const common = { redirect_uri: listener.uri };
    const request = { ...common, response_type: 'code', scope: client.scope, state, nonce, ...challenge };
    const code = codeOf(client, await authorize(dependencies, { listener, endpoint, request }));
    const granted = await client.requestTokens({ ...common, grant_type: 'authorization_code', code, ...verifier });
    if (granted.id_token !== undefined && nonceOf(granted.id_token) !== nonce) {
      throw loginFailed(name, 'its identity token is not for this login (nonce), or is encrypted');
    }
    return await client.identityTokenOf(granted);
  } finally {
    await listener.close();
  }
}

interface Authorization {
  readonly listener: RedirectListener;
  readonly endpoint: string;
  readonly request: Form;
}

/**
 * A pushed request (RFC 9126) expires within a minute or so, which is short for an address that is copied by hand. So it
 * is used only where it is demanded. Keycloak does that for single clients, which only its refusal shows.
 * @returns the fields of the provider's redirect
 */
async function authorize(
  { client, show }: BrowserLoginDependencies,
  { listener, endpoint, request }: Authorization,
): Promise<Form> {
  const { name, clientId } = client.provider;
  const { pushed_authorization_request_endpoint: pushTo, require_pushed_authorization_requests: mustPush } =
    client.metadata;
  const addressOf = (fields: Form): string => {
    const url = new URL(endpoint);
    for (const [key, value] of Object.entries({ client_id: clientId, ...fields })) url.searchParams.set(key, value);
    return url.href;
  };
  const nextRedirect = async (): Promise<Form> => {
    const fields = await listener.next();
    if (fields === null) throw loginTimedOut(name);
    return fields;
  };
  const push = typeof pushTo === 'string' ? () => client.post(pushTo, request, pushedRequest) : null;
  const isPushed = push !== null && mustPush === true;
  await show({ url: addressOf(isPushed ? await push() : request), expiresAt: listener.expiresAt });
  const fields = await nextRedirect();
  if (isPushed || push === null || !isRefusal(errorIn(name, fields), 'invalid_request')) return fields;
  listener.forward(addressOf(await push()));
  return await nextRedirect();
}

function codeOf({ provider: { name, issuer } }: OAuthClient, fields: Form): string {
  const { code, iss = issuer } = fields;
  // The code of another provider must not be sent to this one (RFC 9207).
  if (iss !== issuer) throw loginFailed(name, `the browser came back from another issuer: ${iss}`);
  const error = errorIn(name, fields);
  if (error !== null) throw error;
  if (code === undefined) throw loginFailed(name, 'the browser came back without a code');
  return code;
}

function nonceOf(identityToken: string): unknown {
  try {
    return decodeJwt(identityToken)['nonce'];
  } catch {
    return null;
  }
}
