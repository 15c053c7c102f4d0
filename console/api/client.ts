import { QuorateClient } from '../../src/client/client.ts';
import { storedKey } from './session-key.ts';

/**
 * The console's API client. It sends the login key (see `storedKey`), and the browser adds the cookie. A plain `fetch`
 * lacks the key, and so is not logged in.
 */
export const client: QuorateClient = new QuorateClient({
  urls: [location.origin],
  token: storedKey(),
  onWarning: () => {},
});
