import { client } from './client.ts';
import { createKey, storeKey } from './session-key.ts';

/** Loads the page again, so that nothing of another user remains. */
export async function logIn(token: string): Promise<void> {
  const key = createKey();
  await client.call('POST /v1/session', { body: { key, token } });
  await client.call('DELETE /v1/session');
  storeKey(key);
  location.reload();
}

/** Without its key the cookie is useless, so this also works while no node answers. */
export async function logOut(): Promise<void> {
  storeKey(null);
  await client.call('DELETE /v1/session').catch(() => undefined);
  location.reload();
}
