import * as openid from 'openid-client';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { failureOf } from '../../../../src/client/http/network-failure.ts';

interface Provider {
  readonly name: string;
  readonly issuer: string;
  readonly clientId: string;
  readonly scope: string;
}

/** What the user has to open and to enter, in any browser. */
interface Prompt {
  readonly url: string;
  readonly code: string;
  readonly expiresAt: string;
}

/**
 * Lets the user log in at the identity provider (RFC 8628).
 * @returns the identity token. @throws Rejection `forbidden` when the user did not; Fault `providerUnreachable`
 */
export async function logInWithDevice(
  { name, issuer, clientId, scope }: Provider,
  show: (prompt: Prompt) => Promise<void>,
): Promise<string> {
  // The cluster accepts such an issuer only on this machine.
  const execute = issuer.startsWith('http:') ? [openid.allowInsecureRequests] : [];
  try {
    const config = await openid.discovery(new URL(issuer), clientId, undefined, openid.None(), { execute });
    const device = await openid.initiateDeviceAuthorization(config, { scope });
    await show({
      url: device.verification_uri_complete ?? device.verification_uri,
      code: device.user_code,
      expiresAt: new Date(Date.now() + device.expires_in * 1000).toISOString(),
    });
    const { id_token: token } = await openid.pollDeviceAuthorizationGrant(config, device);
    if (token === undefined) throw new Error('it returned no identity token: the scope must contain openid');
    return token;
  } catch (cause) {
    if (cause instanceof openid.ResponseBodyError && REFUSALS.has(cause.error)) {
      throw new Rejection('forbidden', `the login at ${name} was refused or timed out (${cause.error})`);
    }
    throw new Fault('providerUnreachable', `the login at ${name} failed: ${failureOf(cause).reason}`, { cause });
  }
}

const REFUSALS: ReadonlySet<string> = new Set(['access_denied', 'expired_token']);
