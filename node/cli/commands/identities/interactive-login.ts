import { spawn } from 'node:child_process';
import type { LoginFlow } from '../../../../src/access/identities/identity-provider.ts';
import type { LoginProvider } from '../../../../src/api/endpoints/identity-providers.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { plain } from '../../terminal/plain-text.ts';
import type { ActionContext } from '../../terminal/result.ts';
import { logInWithBrowser } from './browser-login.ts';
import { logInWithDevice } from './device-login.ts';
import { OAuthClient, type Prompt } from '../../../platform/oauth/oauth-client.ts';

/**
 * Lets the user log in at the provider. The device flow is the default, because it also works over SSH.
 * @returns the identity token. @throws Rejection; Fault `providerUnreachable`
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
  const dependencies = { client, sleep, show: (prompt: Prompt) => show(context, prompt) };
  return await (flow === 'device' ? logInWithDevice : logInWithBrowser)(dependencies, endpoint);
}

async function show(context: ActionContext, prompt: Prompt): Promise<void> {
  const { url, code } = prompt;
  const then = code === undefined ? 'in a browser on this machine' : `and enter the code ${plain(code)}`;
  await context.print({ value: prompt, note: `Open ${plain(url)}\n${then}` });
  if (code === undefined) openBrowser(context, url);
}

/** A failure is ignored, because the address was printed. */
function openBrowser({ env, stderr }: ActionContext, url: string): void {
  const usual = process.platform === 'darwin' ? 'open' : 'xdg-open';
  const program = env['BROWSER'] ?? (stderr.isTerminal ? usual : '');
  if (program === '') return;
  spawn(program, [url], { env, stdio: 'ignore', detached: true })
    .on('error', () => undefined)
    .unref();
}
