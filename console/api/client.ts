import { QuorateClient } from '../../src/client/client.ts';
import { storedKey } from './session-key.ts';

/** It sends the key of the login, and the browser adds the cookie. A plain `fetch` is not logged in. */
export const client: QuorateClient = new QuorateClient({
  urls: [location.origin],
  token: storedKey(),
  onWarning: () => {},
});
