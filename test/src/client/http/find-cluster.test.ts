import { describe, expect, it } from 'vitest';
import { findCluster } from '../../../../src/client/http/find-cluster.ts';

describe('a client without an address', () => {
  it('uses the environment variables that jobs get', () => {
    const env = { QUORATE_URL: ' http://a:1, b:2,', QUORATE_TOKEN: 'secret' };
    expect(findCluster({ process: { env } })).toEqual({ urls: ['http://a:1', 'b:2'], token: 'secret' });
  });

  it('uses the origin of a web page, which has no environment', () => {
    const location = { origin: 'https://cluster.example' };
    expect(findCluster({ location })).toEqual({ urls: ['https://cluster.example'], token: null });
  });

  it('uses this machine otherwise, as in a page that was opened from a file', () => {
    const local = { urls: ['http://127.0.0.1:8750'], token: null };
    expect(findCluster({ process: { env: {} } })).toEqual(local);
    expect(findCluster({ location: { origin: 'null' } })).toEqual(local);
  });
});
