import type { CreatedToken } from '../../../../src/api/views/views.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { QuorateClient } from '../../../../src/client/client.ts';
import { unencryptedToken } from '../../../../src/client/http/unencrypted-token.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { plainValue } from '../../../../src/base/plain-value.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { addressesOf, connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { requestGitHubToken } from './github-token.ts';
import { forgetLogins, type Login, loginsAt, storeLogin } from '../../flags/logins.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { plain } from '../../../client/plain-text.ts';
import { readText } from '../../../client/read-input.ts';
import { UsageError } from '../../../client/usage-error.ts';

const LOGOUT_MS = 5000;

export interface LoginOptions extends ConnectionOptions {
  readonly provider?: string;
  readonly identityTokenFile?: string;
  readonly audience?: string;
}

/** Exchanges an identity token and stores the result for the commands that follow. */
export async function login(context: CommandContext, _operands: readonly [], options: LoginOptions): Promise<number> {
  const { env, stdout, stderr } = context;
  const urls = addressesOf(context, options);
  const client = connect(context, { ...options, token: '' });
  const token = (await findIdentityToken(context, options)) ?? (await askProvider(context, client, options));
  const warning = unencryptedToken({ urls, token });
  if (warning !== null && options.json !== true) await stderr.line(`quorate: warning: ${warning}`);
  const { token: secret, ...created } = await exchange(client, token);
  const { name, expiresAt } = created;
  if (expiresAt === null) throw new Rejection('invalidRequest', 'the node answered with a token that does not expire');
  const file = await storeLogin(env, { urls, token: secret, expiresAt });
  if (file === null)
    throw new UsageError(
      'there is no home folder to keep the token in',
      'set HOME, XDG_CONFIG_HOME or QUORATE_LOGIN_FILE',
    );
  if (options.json === true) await stdout.json(created);
  else await stdout.line(`logged in as ${plain(name)} until ${expiresAt}`);
  if ((env['QUORATE_TOKEN'] ?? '') !== '' && options.json !== true) {
    await stderr.line('QUORATE_TOKEN is set, so commands use that token instead: unset QUORATE_TOKEN');
  }
  return EXIT.done;
}

function exchange(client: QuorateClient, token: string): Promise<CreatedToken> {
  return client.call('POST /v1/tokens/exchange', { body: { token }, repeat: 'always' });
}

/** What a pipeline or a workload was given; null: it has to be asked for. */
async function findIdentityToken(
  { env, stdin }: CommandContext,
  { identityTokenFile, audience = 'quorate', provider }: LoginOptions,
): Promise<string | null> {
  if (identityTokenFile !== undefined) return plainValue(await readText(identityTokenFile, stdin, 'bodyBytes')).trim();
  if (provider !== undefined) return null;
  const given = plainValue(env['QUORATE_IDENTITY_TOKEN'] ?? '');
  return given === '' ? await requestGitHubToken(env, audience) : given;
}

async function askProvider(context: CommandContext, client: QuorateClient, options: LoginOptions): Promise<string> {
  const { items } = await client.call('GET /v1/login', {});
  const names = items.map(({ name }) => name).join(', ');
  if (items.length === 0) {
    throw new UsageError(
      'the cluster has no identity provider for people',
      'see docs/operations/identity.md, or use a token',
    );
  }
  const chosen = items.filter(({ name }) => options.provider === undefined || name === options.provider);
  const [provider] = chosen;
  if (provider === undefined) throw new UsageError(`there is no provider ${options.provider}`, `choose from ${names}`);
  if (chosen.length > 1) throw new UsageError('there are several identity providers', `--provider is one of ${names}`);
  const { logInWithDevice } = await import('./device-login.ts');
  return await logInWithDevice(provider, async ({ url, code, expiresAt }) => {
    if (options.json === true) await context.stdout.json({ url, code, expiresAt });
    else await context.stderr.line(`Open ${plain(url)}\nand enter the code ${plain(code)}`);
  });
}

export async function logout(
  context: CommandContext,
  _operands: readonly [],
  options: ConnectionOptions,
): Promise<number> {
  const { env, stdout, stderr } = context;
  const urls = addressesOf(context, options);
  const logins = loginsAt(env, urls);
  for (const login of logins) {
    const problem = await revoke(login);
    if (problem === null || options.json === true) continue;
    await stderr.line(`quorate: warning: the token is valid until ${login.expiresAt}: ${plain(problem)}`);
  }
  if (logins.length > 0) await forgetLogins(env, urls);
  if (options.json === true) await stdout.json({ loggedOut: logins.length > 0 });
  else await stdout.line(logins.length > 0 ? 'logged out' : 'you were not logged in');
  return EXIT.done;
}

/** @returns why the token is still valid */
async function revoke({ urls, token }: Login): Promise<string | null> {
  // Nobody should have to wait for a cluster that is not there in order to log out.
  const patience = { unreachableMs: 0, busyMs: LOGOUT_MS, answerTimeoutMs: LOGOUT_MS };
  const client = new QuorateClient({ urls, token, onWarning: () => undefined, ...patience });
  try {
    await client.call('DELETE /v1/tokens/self', { repeat: 'always' });
    return null;
  } catch (error) {
    const isRevoked = error instanceof ApiError && error.status === 401;
    return isRevoked ? null : (error as Error).message;
  }
}
