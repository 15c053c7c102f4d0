import { decodeJwt } from 'jose';
import { z } from 'zod';
import { createProofKey, type Form, type OAuthClient, randomText } from './oauth-client.ts';
import { errorIn, loginFailed } from './provider-request.ts';

/** The steps of the authorization code flow with PKCE that the command line and the console share. */

const pushedRequest = z.object({ request_uri: z.string() });

/** What is kept while the browser is at the provider. */
export interface PendingLogin {
  readonly redirectUri: string;
  readonly state: string;
  readonly nonce: string;
  readonly verifier: Form;
}

/** @returns `request`: the fields for the authorization endpoint */
export function beginCodeFlow(
  { scope }: OAuthClient,
  { redirectUri, state }: Pick<PendingLogin, 'redirectUri' | 'state'>,
): { readonly request: Form; readonly pending: PendingLogin } {
  const [nonce, { challenge, verifier }] = [randomText(), createProofKey()];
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

/** Sends the request ahead of the browser (RFC 9126). @returns the fields that replace it */
export function pushRequest(client: OAuthClient, pushTo: string, request: Form): Promise<Form> {
  return client.post(pushTo, request, pushedRequest);
}

/**
 * @param fields of the provider's redirect, whose `state` the caller has compared
 * @returns the identity token. @throws Rejection `forbidden`; Fault `providerUnreachable`
 */
export async function redeemCode(client: OAuthClient, pending: PendingLogin, fields: Form): Promise<string> {
  const { redirectUri, nonce, verifier } = pending;
  const grant = { redirect_uri: redirectUri, grant_type: 'authorization_code', code: codeOf(client, fields) };
  const granted = await client.requestTokens({ ...grant, ...verifier });
  if (granted.id_token !== undefined && nonceOf(granted.id_token) !== nonce) {
    throw loginFailed(client.provider.name, 'its identity token is not for this login (nonce), or is encrypted');
  }
  return await client.identityTokenOf(granted);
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
