import { z } from 'zod';
import { Fault } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { createProofKey, type Form, type OAuthClient, type Prompt } from '../../../platform/oauth/oauth-client.ts';
import { isRefusal, loginFailed, loginTimedOut, ProviderRefusal } from '../../../platform/oauth/provider-request.ts';

const GRANT_TYPE = 'urn:ietf:params:oauth:grant-type:device_code';
/** The default time between polls, and the time that `slow_down` adds to it (RFC 8628, 3.5). */
const INTERVAL_MS = 5000;
/** The number of consecutive polls that may fail without failing the login. */
const FAILED_POLLS = 3;
/**
 * The errors with which providers refuse a client that may not use this flow. Google answers `invalid_client` to a
 * client of another type.
 */
const WRONG_CLIENT = new Set(['unauthorized_client', 'unsupported_grant_type', 'invalid_client']);

const milliseconds = z.coerce
  .number()
  .positive()
  .transform((seconds) => seconds * 1000);
const address = z.string().min(1).optional().catch(undefined);
const deviceAuthorization = z.object({
  device_code: z.string(),
  user_code: z.string(),
  verification_uri_complete: address,
  verification_uri: address,
  /** Google's name for `verification_uri`. */
  verification_url: address,
  expires_in: milliseconds,
  interval: milliseconds.catch(INTERVAL_MS),
});
type Device = z.output<typeof deviceAuthorization> & { readonly verifier: Form };

interface DeviceLoginDependencies {
  readonly client: OAuthClient;
  readonly show: (prompt: Prompt) => Promise<void>;
  readonly sleep: (ms: number) => Promise<void>;
}

/**
 * Lets the user log in by entering a code in a browser on any machine (RFC 8628).
 * @returns the identity token
 * @throws Rejection `forbidden`; Fault `providerUnreachable`
 */
export async function logInWithDevice(dependencies: DeviceLoginDependencies, endpoint: string): Promise<string> {
  const { client, show } = dependencies;
  const device = await authorizeDevice(client, endpoint).catch((error: unknown) => {
    if (!(error instanceof ProviderRefusal) || !WRONG_CLIENT.has(error.error)) throw error;
    if (typeof client.metadata.authorization_endpoint !== 'string') throw error;
    throw new ProviderRefusal(error.error, `${error.message}; if the client has no device flow, try --flow browser`);
  });
  const url = device.verification_uri_complete ?? device.verification_uri ?? device.verification_url;
  if (url === undefined) throw loginFailed(client.provider.name, `the response of ${endpoint} has no verification_uri`);
  const waitMs = Math.min(device.expires_in, LIMITS.loginWaitMs);
  await show({ url, code: device.user_code, expiresAt: new Date(Date.now() + waitMs).toISOString() });
  return await client.identityTokenOf(await pollForTokens(dependencies, device, waitMs));
}

/**
 * Requests a device code. PKCE is not part of this flow, so it is added only if the provider refuses the request
 * without it, as Keycloak does for a client that enforces PKCE.
 */
async function authorizeDevice(client: OAuthClient, endpoint: string): Promise<Device> {
  const { scope } = client;
  try {
    return { ...(await client.post(endpoint, { scope }, deviceAuthorization)), verifier: {} };
  } catch (error) {
    if (!isRefusal(error, 'invalid_request')) throw error;
    const { challenge, verifier } = createProofKey();
    return { ...(await client.post(endpoint, { scope, ...challenge }, deviceAuthorization)), verifier };
  }
}

async function pollForTokens({ client, sleep }: DeviceLoginDependencies, device: Device, waitMs: number) {
  const grant = { grant_type: GRANT_TYPE, device_code: device.device_code, ...device.verifier };
  let intervalMs = device.interval;
  let failures = 0;
  for (let leftMs = waitMs; leftMs > 0;) {
    const pauseMs = Math.min(intervalMs * 2 ** failures, leftMs);
    await sleep(pauseMs);
    leftMs -= pauseMs;
    try {
      return await client.requestTokens(grant);
    } catch (error) {
      const isFault = error instanceof Fault;
      failures = isFault ? failures + 1 : 0;
      const mayPollAgain = isFault ? failures <= FAILED_POLLS : isRefusal(error, 'authorization_pending');
      if (isRefusal(error, 'slow_down')) intervalMs += INTERVAL_MS;
      else if (!mayPollAgain) throw error;
    }
  }
  throw loginTimedOut(client.provider.name);
}
