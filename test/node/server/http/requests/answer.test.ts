import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { sendAnswer } from '../../../../../node/server/http/requests/answer.ts';

const BROWSER = { 'sec-fetch-site': 'same-origin' };

it.for([
  ['GET', BROWSER, 3000, 'gzip'],
  ['GET', { cookie: 'a=b' }, 3000, 'gzip'],
  ['GET', BROWSER, 100, null],
  ['GET', { ...BROWSER, 'accept-encoding': 'gzip;q=0' }, 3000, null],
  ['GET', {}, 3000, null],
  ['POST', BROWSER, 3000, null],
] as const)('%s with %o and %d characters is encoded as %s', async ([method, headers, length, encoding]) => {
  const body = { text: 'é'.repeat(length) };
  await using server = createServer((_, response) => {
    void sendAnswer(response, { kind: 'json', status: 200, body }, { index: 1, onLateError: () => {} });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, { method, headers });
  expect(response.headers.get('content-encoding')).toBe(encoding);
  expect(await response.json()).toEqual(body);
});
