import { spawn } from 'node:child_process';
import { decodeJwt } from 'jose';
import { z } from 'zod';
import type { LoginFlow } from '../../../../src/access/identity-provider.ts';
import type { LoginProvider } from '../../../../src/api/endpoints/identity-providers.ts';
import type { CreatedToken } from '../../../../src/api/views/views.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import { errorMessage, Rejection } from '../../../../src/base/errors.ts';
import { plainValue } from '../../../../src/base/plain-value.ts';
import { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { unencryptedToken } from '../../../../src/client/http/unencrypted-token.ts';
import { readText } from '../../../client/read-input.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { OAuthClient, type Prompt } from '../../../platform/oauth/oauth-client.ts';
import { requestProvider } from '../../../platform/oauth/provider-request.ts';
import { nodeAddresses, connect } from '../../flags/connect.ts';
import type { Action, OptionsOf } from '../../flags/define-command.ts';
import { deleteLogins, type Login, loginsAt, storeLogin } from '../../flags/logins.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { plain } from '../../terminal/plain-text.ts';
import type { ActionContext } from '../../terminal/result.ts';
import type { LOGIN, LOGOUT } from './access-commands.ts';
import { logInWithBrowser } from './browser-login.ts';
import { logInWithDevice } from './device-login.ts';

const LOGOUT_MS = 5000;

type LoginOptions = OptionsOf<typeof LOGIN>;

/** Exchanges an identity token for a token of the cluster, and stores that token for later commands. */
export const login: Action<typeof LOGIN> = async (context, _, options) => {
  const { env, print } = context;
  const urls = nodeAddresses(context, options);
  const client = connect(context, { ...options, token: '' });
  const token =
    (await findIdentityToken(context, options)) ??
    (await logInInteractively(context, await chooseProvider(client, options), options.flow));
  const warning = unencryptedToken({ urls, token });
  if (warning !== null) await print({ note: `quorate: warning: ${warning}` });
  const { token: secret, ...created } = await exchange(context, client, token);
  const { name, expiresAt } = created;
  if (expiresAt === null) throw new Rejection('invalidRequest', 'the node returned a token that does not expire');
  const file = await storeLogin(env, { urls, token: secret, expiresAt });
  if (file === null)
    throw new UsageError(
      'there is no home folder to store the token in',
      'set HOME, XDG_CONFIG_HOME or QUORATE_LOGIN_FILE',
    );
  const isOverridden = (env['QUORATE_TOKEN'] ?? '') !== '';
  return {
    value: created,
    text: `logged in as ${plain(name)} until ${expiresAt}`,
    note: isOverridden ? 'QUORATE_TOKEN is set, so commands use that token instead: unset QUORATE_TOKEN' : undefined,
  };
};

async function exchange({ print }: ActionContext, client: QuorateClient, token: string): Promise<CreatedToken> {
  try {
    return await client.call('POST /v1/tokens/exchange', { body: { token }, repeat: 'always' });
  } catch (error) {
    // No rule matches the token. Often the provider has omitted a claim such as `groups`, which the user cannot see, so
    // the claims are listed.
    if (error instanceof ApiError && error.code === 'forbidden') await print({ note: describeClaims(token) });
    throw error;
  }
}

function describeClaims(token: string): string | undefined {
  try {
    return `the identity token has the claims ${plain(Object.keys(decodeJwt(token)).toSorted().join(', '))}`;
  } catch {
    // The token is not a readable JWT. The caller still reports the refusal itself.
    return undefined;
  }
}

/** Returns the identity token of a pipeline or workload, or null if the user has to log in interactively. */
async function findIdentityToken(
  { env, stdin }: CommandContext,
  { identityTokenFile, audience, provider, flow }: LoginOptions,
): Promise<string | null> {
  if (identityTokenFile !== undefined) return plainValue(await readText(identityTokenFile, stdin, 'bodyBytes')).trim();
  if (provider !== undefined || flow !== undefined) return null;
  const given = plainValue(env['QUORATE_IDENTITY_TOKEN'] ?? '');
  return given === '' ? await requestGitHubToken(env, audience) : given;
}

/**
 * Requests an identity token from the address that GitHub gives to jobs with the permission `id-token: write`. Returns
 * null outside such a job.
 */
async function requestGitHubToken(env: CommandContext['env'], audience: string): Promise<string | null> {
  const { ACTIONS_ID_TOKEN_REQUEST_URL: address = '', ACTIONS_ID_TOKEN_REQUEST_TOKEN: bearer = '' } = env;
  if (address === '' || bearer === '') return null;
  const url = new URL(address);
  url.searchParams.set('audience', audience);
  const headers = { authorization: `Bearer ${bearer}` };
  const expected = z.object({ value: z.string() });
  return (await requestProvider({ provider: 'GitHub', url: url.href, headers, expected })).value;
}

async function chooseProvider(client: QuorateClient, options: LoginOptions): Promise<LoginProvider> {
  const { items } = await client.call('GET /v1/login', {});
  const names = items.map(({ name }) => name).join(', ');
  if (items.length === 0) {
    throw new UsageError(
      'the cluster has no identity provider for interactive login',
      'see docs/operations/identity.md, or use a token',
    );
  }
  const chosen = items.filter(({ name }) => options.provider === undefined || name === options.provider);
  const [provider] = chosen;
  if (provider === undefined) throw new UsageError(`there is no provider ${options.provider}`, `choose from ${names}`);
  if (chosen.length > 1)
    throw new UsageError('there are several identity providers', `set --provider to one of ${names}`);
  return provider;
}

/**
 * Lets the user log in at the provider. The device flow is the default, because it also works over SSH.
 * @returns the identity token
 * @throws Rejection; Fault `providerUnreachable`
 */
export async function logInInteractively(
  context: ActionContext,
  provider: LoginProvider,
  wanted: LoginFlow | undefined,
): Promise<string> {
  const client = await OAuthClient.discover(provider);
  const endpoints = { device: client.deviceEndpoint, browser: client.metadata.authorization_endpoint ?? null };
  const flow = wanted ?? provider.flow ?? (endpoints.device === null ? 'browser' : 'device');
  const endpoint = endpoints[flow];
  if (endpoint === null) {
    throw new Rejection('notSupported', `the identity provider ${provider.name} does not offer the ${flow} flow`);
  }
  const dependencies = { client, sleep, show: (prompt: Prompt) => showPrompt(context, prompt) };
  const logIn = flow === 'device' ? logInWithDevice : logInWithBrowser;
  return await logIn(dependencies, endpoint);
}

async function showPrompt(context: ActionContext, prompt: Prompt): Promise<void> {
  const { url, code } = prompt;
  const then = code === undefined ? 'in a browser on this machine' : `and enter the code ${plain(code)}`;
  await context.print({ value: prompt, note: `Open ${plain(url)}\n${then}` });
  if (code === undefined) openBrowser(context, url);
}

/** Tries to open the address in a browser. A failure is ignored, because the address has been printed. */
function openBrowser({ env, stderr }: ActionContext, url: string): void {
  const usual = process.platform === 'darwin' ? 'open' : 'xdg-open';
  const program = env['BROWSER'] ?? (stderr.isTerminal ? usual : '');
  if (program === '') return;
  spawn(program, [url], { env, stdio: 'ignore', detached: true })
    .on('error', () => undefined)
    .unref();
}

export const logout: Action<typeof LOGOUT> = async (context, _, options) => {
  const urls = nodeAddresses(context, options);
  const logins = loginsAt(context.env, urls);
  for (const stored of logins) {
    const problem = await revoke(stored);
    if (problem === null) continue;
    await context.print({ note: `quorate: warning: the token is valid until ${stored.expiresAt}: ${plain(problem)}` });
  }
  const loggedOut = logins.length > 0;
  if (loggedOut) await deleteLogins(context.env, urls);
  return { value: { loggedOut }, text: loggedOut ? 'logged out' : 'you were not logged in' };
};

/** Revokes the token of a login. Returns the reason if that fails, and null if the token is no longer valid. */
async function revoke({ urls, token }: Login): Promise<string | null> {
  // Logging out must not wait for an unreachable cluster.
  const timeouts = { unreachableMs: 0, busyMs: LOGOUT_MS, answerTimeoutMs: LOGOUT_MS };
  const client = new QuorateClient({ urls, token, onWarning: () => undefined, ...timeouts });
  try {
    await client.call('DELETE /v1/tokens/self', { repeat: 'always' });
    return null;
  } catch (error) {
    const isRevoked = error instanceof ApiError && error.status === 401;
    return isRevoked ? null : errorMessage(error);
  }
}
