import { client } from './client.ts';
import { createKey, storeKey } from './session-key.ts';

const PENDING = 'quorate.pendingLogin';
const RETURN_PATH = '/ui/login';

interface PendingLogin {
  readonly key: string;
  /** The page that the user wanted to see. */
  readonly href: string;
}

/** Logs in with a token and reloads the page, so that no data of the previous user remains. */
export async function logIn(token: string): Promise<void> {
  const key = createKey();
  await client.call('POST /v1/session', { body: { key, token } });
  await replaceLogin(key);
}

/** Sends the browser to an identity provider. */
export async function startSingleSignOn(provider: string): Promise<void> {
  const pending: PendingLogin = { key: createKey(), href: location.href };
  const { url } = await client.call('POST /v1/session/sso', { body: { key: pending.key, provider } });
  sessionStorage.setItem(PENDING, JSON.stringify(pending));
  location.assign(url);
}

export function isBackFromProvider(): boolean {
  return location.pathname === RETURN_PATH;
}

export async function finishSingleSignOn(): Promise<void> {
  const query = location.search;
  const pending = JSON.parse(sessionStorage.getItem(PENDING) ?? 'null') as PendingLogin | null;
  sessionStorage.removeItem(PENDING);
  history.replaceState(null, '', pending?.href ?? '/ui/');
  if (pending === null) return location.reload();
  await client.call('POST /v1/session/sso/finish', { body: { key: pending.key, query } });
  await replaceLogin(pending.key);
}

/** Logs out. The cookie is useless without its key, so this also works while no node answers. */
export function logOut(): Promise<void> {
  return replaceLogin(null);
}

async function replaceLogin(key: string | null): Promise<void> {
  storeKey(key);
  // The client still has the previous key, so this request removes the previous cookie. If the request fails, the
  // cookie that remains is useless without that key.
  await client.call('DELETE /v1/session').catch(() => undefined);
  location.reload();
}
