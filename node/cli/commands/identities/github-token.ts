import { failureOf } from '../../../../src/client/http/network-failure.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { CommandContext } from '../../terminal/command-context.ts';

const ANSWER_MS = 30_000;

/** GitHub gives jobs with the permission `id-token: write` an address for identity tokens. Null: this is no such job. */
export async function requestGitHubToken(env: CommandContext['env'], audience: string): Promise<string | null> {
  const { ACTIONS_ID_TOKEN_REQUEST_URL: address = '', ACTIONS_ID_TOKEN_REQUEST_TOKEN: bearer = '' } = env;
  if (address === '' || bearer === '') return null;
  const url = new URL(address);
  url.searchParams.set('audience', audience);
  try {
    const headers = { authorization: `Bearer ${bearer}` };
    const answer = await fetch(url, { headers, redirect: 'error', signal: AbortSignal.timeout(ANSWER_MS) });
    const { value } = (await answer.json()) as { readonly value?: unknown };
    if (answer.ok && typeof value === 'string') return value;
    throw new Error(`it answered with ${answer.status}`);
  } catch (cause) {
    throw new Fault('providerUnreachable', `GitHub gives no identity token: ${failureOf(cause).reason}`, { cause });
  }
}
