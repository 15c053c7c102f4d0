import { QuorateClient } from '../../src/client/client.ts';

/** The browser adds the cookie of the login. */
export const client: QuorateClient = new QuorateClient({ urls: [location.origin], onWarning: () => {} });
