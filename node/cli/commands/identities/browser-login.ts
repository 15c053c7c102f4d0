import { LIMITS } from '../../../../src/base/limits.ts';
import { authorizationUrl, beginCodeFlow, pushRequest, redeemCode } from '../../../platform/oauth/code-flow.ts';
import { type Form, type OAuthClient, type Prompt, randomText } from '../../../platform/oauth/oauth-client.ts';
import { errorIn, isRefusal, loginTimedOut } from '../../../platform/oauth/provider-request.ts';
import { RedirectListener } from './redirect-listener.ts';

const DEFAULT_REDIRECT_URI = 'http://127.0.0.1/callback';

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
  const { redirectUri = DEFAULT_REDIRECT_URI } = client.provider;
  const state = randomText();
  const listener = await RedirectListener.open({ redirectUri, state, waitMs });
  try {
    const { request, pending } = beginCodeFlow(client, { redirectUri: listener.uri, state });
    return await redeemCode(client, pending, await authorize(dependencies, { listener, endpoint, request }));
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
  const { name } = client.provider;
  const { pushed_authorization_request_endpoint: pushTo, require_pushed_authorization_requests: mustPush } =
    client.metadata;
  const addressOf = (fields: Form): string => authorizationUrl(client, endpoint, fields);
  const nextRedirect = async (): Promise<Form> => {
    const fields = await listener.next();
    if (fields === null) throw loginTimedOut(name);
    return fields;
  };
  const push = typeof pushTo === 'string' ? () => pushRequest(client, pushTo, request) : null;
  const isPushed = push !== null && mustPush === true;
  await show({ url: addressOf(isPushed ? await push() : request), expiresAt: listener.expiresAt });
  const fields = await nextRedirect();
  if (isPushed || push === null || !isRefusal(errorIn(name, fields), 'invalid_request')) return fields;
  listener.forward(addressOf(await push()));
  return await nextRedirect();
}
