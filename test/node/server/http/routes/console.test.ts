import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { serve } from '../serving.ts';

const BROWSER = { headers: { accept: 'text/html,*/*;q=0.8', 'accept-encoding': 'gzip, deflate' } };
const FIRST_VIEW_BYTES = 100_000;

describe('the console', () => {
  it('has one page for all addresses, and assets that are cached, without a token', async () => {
    const { ask, core } = await serve();
    core.anonymous = null;
    const page = await ask('GET', '/ui/');
    expect(page.headers).toMatchObject({
      'content-type': 'text/html; charset=utf-8',
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
      'content-security-policy': expect.stringMatching(/^default-src 'none'; script-src 'self';.*ancestors 'none'$/),
    });
    expect(page.headers['content-security-policy']).not.toContain('unsafe');
    expect(page.headers['content-security-policy']).toContain("; connect-src 'self' 127.0.0.1:*;");
    expect(page.text).not.toMatch(/<style|<script[^>]*>[^<]/);

    const types = new Set<string | undefined>();
    let bytes = 0;
    for (const [path] of page.text.matchAll(/\/ui\/assets\/[^"]+/g)) {
      const asset = await ask('GET', path, BROWSER);
      expect(asset.headers).toMatchObject({
        'cache-control': expect.stringContaining('immutable'),
        'content-encoding': 'gzip',
      });
      expect(gunzipSync(asset.bytes).toString()).toBe((await ask('GET', path)).text);
      types.add(asset.headers['content-type']?.split(';')[0]);
      bytes += asset.bytes.length;
    }
    expect(types).toEqual(new Set(['image/svg+xml', 'text/css', 'text/javascript']));
    expect(bytes).toBeLessThan(FIRST_VIEW_BYTES);

    for (const path of ['jobs/1?tab=log&project=shop', 'queues/a%2Fb.js', '../package.json', 'constructor']) {
      expect((await ask('GET', `/ui/${path}`)).text).toMatch(/^<!doctype html>/);
    }
    const refusing = { headers: { 'accept-encoding': 'gzip;q=0' } };
    expect((await ask('GET', '/ui/', refusing)).text).toMatch(/^<!doctype html>/);
    expect(await ask('HEAD', '/ui/')).toMatchObject({ status: 200, text: '' });

    for (const name of ['main-00000000.js', '../index.html', '']) {
      const missing = await ask('GET', `/ui/assets/${name}`);
      expect(missing.status).toBe(404);
      expect(missing.headers['cache-control']).toBe('no-store');
    }
  });

  it('is where the address of the node leads browsers, but not other clients', async () => {
    const { ask } = await serve();
    for (const path of ['/', '/?from=mail', '/ui']) {
      expect(await ask('GET', path, BROWSER)).toMatchObject({ status: 302, headers: { location: './ui/' } });
    }
    const others = [await ask('GET', '/'), await ask('POST', '/', BROWSER), await ask('GET', '/v1/x', BROWSER)];
    expect(others.map((answer) => answer.problem().code)).toEqual(['notFound', 'notFound', 'notFound']);
    expect((await ask('GET', '/ci/ui/', BROWSER)).problem().detail).toContain('path prefix');
  });

  it.each(['/', '/ui/', '/ui/assets/main.js'])(
    'refuses %s for a host name that the node does not serve',
    async (path) => {
      const { ask } = await serve();
      expect((await ask('GET', path, { headers: { ...BROWSER.headers, host: 'other.example' } })).status).toBe(403);
    },
  );
});
