import { once } from 'node:events';
import { createServer, request as forward } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { type Area, HOSTILE, type Site } from '../../../support/console/area.ts';
import { faultsOf, logIn, NARROW, openTab, type Tab } from '../../../support/console/browser.ts';
import { startIdentityProvider } from '../../../support/identity-provider.ts';

const NO_PAGE = 'nowhere?kept=1';
const CONNECTIONS_PER_HOST = 6;

/** A visitor who is not logged in. */
async function newVisitor(page: Page): Promise<Tab> {
  const browser = page.context().browser();
  if (browser === null) throw new Error('the page has no browser');
  const tab = await openTab(browser);
  onTestFinished(() => tab.page.close());
  return tab;
}

function heading(page: Page, name: string): Promise<void> {
  return page.getByRole('heading', { name, exact: true, level: 1 }).waitFor();
}

function submit({ admin }: Site, name: string): Promise<{ readonly id: string }> {
  return admin.jobs.submit({ name, project: 'shop', command: ['echo', name] });
}

/** Headless browsers hide no tabs. */
async function setHidden(page: Page, isHidden: boolean): Promise<void> {
  await page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'))`);
}

export const area: Area<{ readonly job: string }> = {
  async seed(site) {
    const { id } = await submit(site, 'check-links');
    await site.admin.jobs.wait(id);
    return { job: id };
  },
  pages: () => [{ name: 'no-page', path: NO_PAGE, text: 'This address has no page' }],
  tests: {
    async 'the keyboard reaches pages, rows and ids'({ page, open, data }) {
      await open(NO_PAGE);
      await heading(page, 'No such page');
      await page.keyboard.press('Tab');
      expect(await page.locator(':focus').textContent()).toBe('Skip to the content');
      await page.keyboard.type('gj');
      await page.locator('main:focus tbody tr').first().waitFor();
      await page.keyboard.type('jk');
      await page.locator('tbody tr:first-child a:focus').waitFor();
      await page.keyboard.press('/');
      await page.locator('input[type=search]:focus').waitFor();
      await page.getByRole('button', { name: 'Go to' }).click();
      await page.locator('dialog input').fill(data.job);
      await page.getByRole('link', { name: 'The job with this id' }).waitFor();
      await page.keyboard.press('Enter');
      await heading(page, 'check-links');
    },
  },
  adminTests: {
    async 'the menu, the theme and the dialogs of the shell work'({ page, open }) {
      await open(NO_PAGE);
      await page.getByLabel('Theme').selectOption('dark');
      await page.reload();
      await page.locator('html[data-theme=dark]').waitFor();
      await page.getByLabel('Theme').selectOption('system');
      await page.locator('main').focus();
      for (const [key, name] of Object.entries({ '?': 'Keyboard shortcuts', '/': 'Go to' })) {
        await page.keyboard.press(key);
        await page.getByRole('dialog', { name }).waitFor();
        expect(await faultsOf(page)).toEqual([]);
        await page.keyboard.press('Escape');
        await page.locator('dialog').waitFor({ state: 'detached' });
      }
      await page.setViewportSize(NARROW);
      await page.getByRole('button', { name: 'Menu' }).click();
      expect(await faultsOf(page)).toEqual([]);
      await page.getByRole('link', { name: 'Jobs', exact: true }).click();
      await heading(page, 'Jobs');
      expect(await page.locator('nav[aria-label=Main]').isVisible()).toBe(false);
    },

    async 'a page misses no change before its stream starts, or while it is hidden'({ site, page, open }) {
      const held = Promise.withResolvers<void>();
      await page.route('**/v1/events?*', (route) => held.promise.then(() => route.continue()), { times: 1 });
      await open('jobs?search=check-');
      await page.getByText('check-links').first().waitFor();
      await site.admin.jobs.wait((await submit(site, 'check-early')).id);
      held.resolve();
      await page.getByText('check-early').first().waitFor();

      const closed = page.waitForEvent('requestfailed', (request) => request.url().includes('/v1/events'));
      await setHidden(page, true);
      await closed;
      await site.admin.jobs.wait((await submit(site, 'check-hidden')).id);
      await setHidden(page, false);
      await page.getByText('check-hidden').first().waitFor();
    },

    async 'more visible tabs than connections stay current, also when the newest closes'({ site, page }) {
      const context = await page
        .context()
        .browser()
        ?.newContext({ storageState: await page.context().storageState() });
      if (context === undefined) throw new Error('the page has no browser');
      onTestFinished(() => context.close());
      await submit(site, 'tabs-first');
      for (let opened = 0; opened <= CONNECTIONS_PER_HOST; opened += 1) {
        const tab = await context.newPage();
        await tab.goto(`${site.url}/ui/jobs?search=tabs-`);
        await tab.getByText('tabs-first').first().waitFor();
      }
      for (const name of ['tabs-shared', 'tabs-taken-over']) {
        await submit(site, name);
        for (const tab of context.pages()) await tab.getByText(name).first().waitFor();
        await context.pages().at(-1)?.close();
      }
    },

    async 'a proxy with a path prefix or without the Host header is named as the cause'({ site, page: other }) {
      const { page } = await newVisitor(other);
      let prefix = '/ci/';
      const proxy = createServer((request, response) => {
        const {
          url = '',
          method,
          headers: { host: _, ...headers },
        } = request;
        if (!url.startsWith(prefix)) return void response.writeHead(404).end();
        const onward = forward(`${site.url}/${url.slice(prefix.length)}`, { method, headers }, (answer) =>
          answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
        );
        request.pipe(onward).on('error', () => response.destroy());
      }).listen(0, '127.0.0.1');
      onTestFinished(() => proxy.close().closeAllConnections());
      await once(proxy, 'listening');
      const origin = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
      await page.goto(origin + prefix);
      await page.getByText('below a path prefix').waitFor();
      prefix = '/';
      await page.goto(origin);
      await page.getByLabel('Token').fill(site.tokens.team);
      await page.getByRole('button', { name: 'Log in' }).click();
      await page.getByRole('alert').getByText('does not pass on the Host header').waitFor();
    },

    async 'a link to the API is downloaded with the login'({ page, open, data }) {
      await open(`jobs/${data.job}`);
      const link = page.locator('a[href*="/logs"][download]');
      const [download] = await Promise.all([page.waitForEvent('download'), link.click()]);
      expect(await text(await download.createReadStream())).toBe('check-links\n');
    },

    async 'a page whose code is gone is loaded again'({ page, open, allowErrors }) {
      allowErrors(/404/);
      await open(NO_PAGE);
      await heading(page, 'No such page');
      await page.route('**/ui/assets/*.js', (route) => route.fulfill({ status: 404 }), { times: 1 });
      await Promise.all([page.waitForEvent('load'), page.keyboard.type('gj')]);
      await heading(page, 'Jobs');
    },

    async 'a revoked token leads to the login, and then back to the page'({ site, page: other }) {
      const { page, errors } = await newVisitor(other);
      const { id, token } = await site.admin.tokens.create({ name: HOSTILE, scopes: ['jobs:read'] });
      const enter = async (value: string): Promise<void> => {
        await page.getByLabel('Token').fill(value);
        await page.getByRole('button', { name: 'Log in' }).click();
      };
      await page.goto(`${site.url}/ui/${NO_PAGE}`);
      await heading(page, 'Log in');
      expect(await faultsOf(page)).toEqual([]);
      expect(errors).toEqual([]);
      await enter('wrong');
      await page.getByRole('alert').getByText('the token is not known').waitFor();
      await enter(token);
      await page.getByRole('banner').getByText(HOSTILE).waitFor();
      await site.admin.tokens.revoke(id);
      await page.getByText('Your login has ended').waitFor();
      await enter(site.tokens.team);
      await heading(page, 'No such page');
      expect(page.url()).toBe(`${site.url}/ui/${NO_PAGE}`);
      await page.getByRole('button', { name: 'Log out' }).click();
      await heading(page, 'Log in');
      expect(await page.context().cookies()).toEqual([]);
    },

    async 'a site on another port gets the cookie, but cannot use it'({ site, page: other, data }) {
      const { page } = await newVisitor(other);
      await logIn(page, site.url, site.tokens.admin);
      let cookie = '';
      const server = createServer(({ headers }, response) => {
        cookie ||= headers.cookie ?? '';
        response.writeHead(200, { 'content-type': 'text/html' }).end('<title>Neighbour</title>');
      }).listen(0, '127.0.0.1');
      onTestFinished(() => server.close().closeAllConnections());
      await once(server, 'listening');
      await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/v1/`);
      expect(cookie).toMatch(/^quorate-/);
      expect(cookie).not.toContain(site.tokens.admin);
      expect((await fetch(`${site.url}/v1/jobs`, { headers: { cookie } })).status).toBe(401);

      const socket = `new WebSocket('${site.url.replace('http', 'ws')}/v1/jobs/${data.job}/exec')`;
      const [refusal] = await Promise.all([
        page.waitForEvent('console', (message) => message.text().includes('WebSocket')),
        page.evaluate(`void ${socket}`),
      ]);
      expect(refusal.text()).toContain('403');
      expect((await page.goto(`${site.url}/v1/jobs`))?.status()).toBe(401);
    },

    async 'single sign-on leads to the wanted page, and shows scripts no token'({ site, page: other }) {
      const { page, errors } = await newVisitor(other);
      const { issuer, clientId } = await startIdentityProvider({
        client: { redirect_uris: ['http://127.0.0.1/ui/login'] },
      });
      const rules = [{ claims: { groups: 'alice' }, grants: [{ projects: ['shop'], role: 'reader' as const }] }];
      const params = { name: 'company' };
      const body = { issuer, audience: clientId, login: { clientId }, rules };
      await site.admin.call('PUT /v1/identity-providers/:name', { params, body });
      onTestFinished(() => site.admin.call('DELETE /v1/identity-providers/:name', { params }));
      // The node that serves the page has then applied it too.
      const headers = { authorization: `Bearer ${site.tokens.admin}` };
      await fetch(`${site.url}/v1/identity-providers`, { headers });
      const urls: string[] = [];
      page.on('request', (request) => urls.push(request.url()));
      await page.setExtraHTTPHeaders({ 'x-user': 'alice' });
      await page.goto(`${site.url}/ui/${NO_PAGE}`);

      // The first answer of the provider belongs to another login.
      await page.route(
        '**/v1/session/sso/finish',
        (route) => route.continue({ postData: route.request().postData()?.replace('state=', 'state=x') ?? '' }),
        { times: 1 },
      );
      await page.getByRole('button', { name: 'Continue with company' }).click();
      await page.getByRole('alert').getByText('not started in this tab').waitFor();
      expect(errors.splice(0)).toEqual([expect.stringContaining('403')]);

      await page.getByRole('button', { name: 'Continue with company' }).click();
      await page.getByRole('banner').getByText('alice').waitFor();
      expect(page.url()).toBe(`${site.url}/ui/${NO_PAGE}`);
      const visible = await page.evaluate<string>('JSON.stringify([document.cookie, localStorage, sessionStorage])');
      expect([visible, ...urls].filter((one) => /qt_|eyJ|quorate-[0-9a-f]{16}/.test(one))).toEqual([]);
      expect(errors).toEqual([]);
    },
  },
};
