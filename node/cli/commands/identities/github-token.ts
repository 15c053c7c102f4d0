import { Fault } from '../../../../src/base/errors.ts';
import { failureOf } from '../../../../src/client/http/network-failure.ts';
import type { CommandContext } from '../../terminal/command-context.ts';

const TIMEOUT_MS = 30_000;

/** GitHub gives jobs with the permission `id-token: write` an address for identity tokens. Null outside such a job. */
export async function requestGitHubToken(env: CommandContext['env'], audience: string): Promise<string | null> {
  const { ACTIONS_ID_TOKEN_REQUEST_URL: address = '', ACTIONS_ID_TOKEN_REQUEST_TOKEN: bearer = '' } = env;
  if (address === '' || bearer === '') return null;
  const url = new URL(address);
  url.searchParams.set('audience', audience);
  try {
    const headers = { authorization: `Bearer ${bearer}` };
    const response = await fetch(url, { headers, redirect: 'error', signal: AbortSignal.timeout(TIMEOUT_MS) });
    const { value } = (await response.json()) as { readonly value?: unknown };
    if (response.ok && typeof value === 'string') return value;
    throw new Error(`it responded with status ${response.status}`);
  } catch (cause) {
    throw new Fault('providerUnreachable', `GitHub returned no identity token: ${failureOf(cause).reason}`, { cause });
  }
}
