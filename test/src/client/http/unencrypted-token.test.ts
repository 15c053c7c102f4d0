import { describe, expect, it } from 'vitest';
import { QuorateClient } from '../../../../src/client/client.ts';
import { unencryptedToken } from '../../../../src/client/http/unencrypted-token.ts';

const token = 'qt_test';

describe('a client with a token', () => {
  it.each(['http://10.0.0.1:8750', 'node-1:8750', 'http://127.example:8750'])('warns before it uses %s', (url) => {
    const warnings: string[] = [];
    new QuorateClient({ urls: ['https://10.0.0.1:8750', url], token, onWarning: (text) => void warnings.push(text) });
    expect(warnings).toEqual([expect.stringContaining('unencrypted')]);
    expect(warnings[0]).toContain(new URL(url.replace(/^node/, 'http://node')).origin);
  });

  it.each([
    'https://10.0.0.1:8750',
    'http://127.0.0.1:8750',
    'http://127.1.2.3',
    'http://localhost:1',
    'http://[::1]:1',
    'http://0.0.0.0:8750',
  ])('does not warn about %s', (url) => {
    expect(unencryptedToken({ urls: [url], token }, {})).toBeNull();
  });

  it('does not warn in a job about the node that started it, but about others', () => {
    const process = { env: { QUORATE_JOB_ID: 'id', QUORATE_URL: 'http://10.0.0.1:8750' } };
    expect(unencryptedToken({ urls: ['http://10.0.0.1:8750'], token }, { process })).toBeNull();
    expect(unencryptedToken({ urls: ['http://10.0.0.2:8750'], token }, { process })).not.toBeNull();
  });
});

it('a client without a token does not warn', () => {
  expect(unencryptedToken({ urls: ['http://10.0.0.1:8750'] }, {})).toBeNull();
});
