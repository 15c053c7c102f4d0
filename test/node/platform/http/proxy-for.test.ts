import { expect, it } from 'vitest';
import { proxyFor } from '../../../../node/platform/http/proxy-for.ts';

it.each([
  ['http://a.example', { HTTP_PROXY: 'http://one:1', HTTPS_PROXY: 'http://two:2' }, 'http://one:1/'],
  ['https://a.example', { HTTP_PROXY: 'http://one:1', https_proxy: 'two:2' }, 'http://two:2/'],
  ['https://a.example', { HTTP_PROXY: 'http://one:1' }, null],
  ['http://localhost:5000', { HTTP_PROXY: 'one' }, null],
  ['http://[::1]:5000', { HTTP_PROXY: 'one' }, null],
])('the proxy for %s with %j is %s', (url, env, proxy) => {
  expect(proxyFor(new URL(url), env)?.href ?? null).toBe(proxy);
});

it.each([
  ['*', ['a.example', '192.0.2.1'], []],
  ['other, A.example', ['a.example', 'b.a.example:1'], ['ba.example']],
  ['.a.example,*.b.example', ['x.a.example', 'x.b.example'], ['a.example', 'b.example']],
  ['a.example:443,[2001:db8::1]:5', ['a.example', '[2001:db8::1]:5'], ['a.example:5000', '[2001:db8::1]']],
  ['192.0.2.0/25,2001:db8::/64', ['192.0.2.9', '[2001:db8::9]'], ['192.0.2.129', 'a.example']],
  ['192.0.2.1,2001:db8:0::1', ['192.0.2.1:5', '[2001:db8::1]'], ['192.0.2.10']],
  [',192.0.2.0/99,x/8,2.1', [], ['192.0.2.1', 'a.example']],
])('NO_PROXY=%s excepts %j, but not %j', (NO_PROXY, direct, proxied) => {
  const isDirect = (host: string) => proxyFor(new URL(`https://${host}`), { HTTPS_PROXY: 'one', NO_PROXY }) === null;
  expect([...direct, ...proxied].filter(isDirect)).toEqual(direct);
});

it('a proxy that cannot be used is not ignored, and its password is not shown', () => {
  expect(() => proxyFor(new URL('https://a.example'), { HTTPS_PROXY: 'ftp://ann:secret@one' })).toThrow(
    /^a.example cannot be reached: HTTPS_PROXY is not an HTTP or HTTPS URL$/,
  );
});
