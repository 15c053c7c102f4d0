import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { type ActOptions, type Area, type PageCase, type Role, ROLES, type Site } from '../../support/console/area.ts';
import {
  faultsOf,
  launchBrowser,
  logIn,
  NARROW,
  openTab,
  overflowOf,
  type Tab,
  WIDE,
} from '../../support/console/browser.ts';
import { MACHINE_FLAGS, openSite } from '../../support/console/site.ts';
import { STEADY_LEADER, TestCluster } from '../../support/nodes/cluster.ts';
import { unpackRelease } from '../../support/nodes/other-versions.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { needs } from '../../support/needs/needs.ts';

/** CONSOLE_SCREENSHOTS=FOLDER saves each view. */
const { CONSOLE_SCREENSHOTS } = process.env;

/**
 * Each role is seen at both widths, and each page in all four views. axe takes most of the time of these tests, so it
 * examines only the first view of each role. Together, these have both widths and both themes.
 */
const VIEWS = {
  admin: [
    [WIDE, 'light'],
    [NARROW, 'light'],
  ],
  team: [
    [NARROW, 'dark'],
    [WIDE, 'dark'],
  ],
} as const;

/**
 * Declares the tests of these files of the folder `areas`.
 * @param nodes with three, it also tests the console while members change
 */
export async function testConsole(names: readonly string[], nodes: 1 | 3): Promise<void> {
  const areas = await Promise.all(
    // oxlint-disable-next-line import/no-dynamic-require -- Every file of that folder is an area.
    names.map(async (name) => ({ name, area: ((await import(`./areas/${name}.ts`)) as { area: Area }).area })),
  );
  describe('the console', { meta: { hasStuckJobs: true }, ...needs('chromium') }, () => testAreas(areas, nodes));
}

function testAreas(areas: readonly { readonly name: string; readonly area: Area }[], nodes: 1 | 3): void {
  const cluster = useCluster({
    size: nodes,
    flags: [...MACHINE_FLAGS, ...STEADY_LEADER, '--engine', 'local'],
  });
  const data = new Map<string, unknown>();
  const tabs = {} as Record<Role, Tab>;
  let browser: Browser;
  let site: Site;

  beforeAll(async () => {
    [browser, site] = await Promise.all([launchBrowser(), openSite(cluster())]);
    await Promise.all(areas.map(async ({ name, area }) => data.set(name, await area.seed(site))));
    for (const role of ROLES) {
      tabs[role] = await openTab(browser);
      await logIn(tabs[role].page, site.url, site.tokens[role]);
    }
  });
  afterAll(() => browser?.close());

  async function lookAt({ name, path, text, isForAdmins }: PageCase, role: Role): Promise<void> {
    const { page, errors } = tabs[role];
    await page.setViewportSize(WIDE);
    await page.goto(`${site.url}/ui/${path}`);
    await page.locator('main').getByText(text).filter({ visible: true }).first().waitFor();
    await page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
    for (const [at, [size, colorScheme]] of (isForAdmins ? [...VIEWS.admin, ...VIEWS.team] : VIEWS[role]).entries()) {
      const view = `${name}-${size.width}-${colorScheme}`;
      await Promise.all([page.setViewportSize(size), page.emulateMedia({ colorScheme })]);
      await page.evaluate('new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))');
      if (CONSOLE_SCREENSHOTS)
        await page.screenshot({ path: join(CONSOLE_SCREENSHOTS, `${view}.png`), fullPage: true });
      expect.soft(await (at % 2 === 0 ? faultsOf(page) : overflowOf(page)), view).toEqual([]);
    }
    expect.soft(await page.locator('body img[src=x], body script').count(), `markup in ${name}`).toBe(0);
    expect.soft(errors.splice(0), `errors in ${name}`).toEqual([]);
  }

  it.for(areas)('shows the pages of $name to an administrator and a team', async ({ name, area }) => {
    for (const one of area.pages(data.get(name))) {
      await Promise.all((one.isForAdmins ? (['admin'] as const) : ROLES).map((role) => lookAt(one, role)));
    }
  });

  for (const { name, area } of areas) {
    const cases = [
      ...Object.entries(area.tests ?? {}).flatMap((test) => ROLES.map((role) => [role, ...test] as const)),
      ...Object.entries(area.adminTests ?? {}).map((test) => ['admin', ...test] as const),
    ];
    for (const [role, title, run] of cases) {
      it(`${name}, as ${role}: ${title}`, async () => {
        const { page, errors } = tabs[role];
        const allowed: RegExp[] = [];
        await page.setViewportSize(WIDE);
        errors.length = 0;
        await run({
          site,
          data: data.get(name),
          role,
          page,
          open: async (path) => {
            await page.goto(`${site.url}/ui/${path}`);
          },
          act: (button, options) => act(page, button, options),
          allowErrors: (pattern) => void allowed.push(pattern),
        });
        await page.goto('about:blank');
        expect(errors.splice(0).filter((error) => !allowed.some((pattern) => pattern.test(error)))).toEqual([]);
      });
    }
  }

  if (nodes === 1) return;

  it('continues when the leader is killed, also where it has served the page', async () => {
    const leader = await cluster().leader();
    const [follower] = await cluster().followers();
    const [atLeader = '', atFollower = ''] = await Promise.all(
      [leader, follower].map(async (node) => (await node?.requireFile())?.http),
    );
    // Under another name of the host, the other members do not get the cookie.
    const hosts = [atFollower, atLeader, atLeader.replace('127.0.0.1', 'localhost')];
    const [staying, moving, waiting] = (await Promise.all(
      hosts.map(async (host) => {
        const { page } = await openTab(browser);
        await logIn(page, `http://${host}`, site.tokens.team, 'jobs?search=after-failover');
        return page;
      }),
    )) as [Page, Page, Page];

    await leader.killNode();
    await staying.getByText('The cluster has a new leader').waitFor();
    await moving.waitForURL(({ host, hash }) => host !== atLeader && hash === '');
    await moving.getByText('This page continues at').waitFor();
    await waiting.getByRole('status').getByRole('link', { name: atFollower }).waitFor();
    expect(await faultsOf(waiting)).toEqual([]);

    const job = { name: 'after-failover', project: 'shop', command: ['true'] };
    await Promise.all([site.admin.jobs.submit(job), cluster().restart(leader)]);
    for (const page of [staying, moving, waiting]) await page.getByRole('link', { name: job.name }).waitFor();
    await waiting.getByText('This page continues at').waitFor();
  });

  it('removes a member', async () => {
    const { nodeId, http } = await cluster().node(2).requireFile();
    const { page } = await openTab(browser);
    await logIn(page, site.url, site.tokens.admin, 'members');
    await act(page, 'Remove', { row: http, command: `quorate cluster remove ${nodeId}` });
    await page.getByRole('row').filter({ hasText: http }).waitFor({ state: 'detached' });
    expect((await cluster().node(0).api.cluster()).members.map(({ id }) => id)).not.toContain(nodeId);
  });

  it('shows a cluster of the previous level, and raises it', async () => {
    const program = await unpackRelease('71e57228', join(cluster().folder, 'release'));
    const old = await TestCluster.start({ size: 1, program });
    onTestFinished(() => old.close());
    await old.node(0).killNode();
    old.node(0).program = QUORATE;
    await old.restart(old.node(0));
    await old.node(0).ready();
    const { page, errors } = await openTab(browser);
    await logIn(page, (await old.urls())[0] ?? '', await old.adminToken());
    await page.getByRole('heading', { name: 'Overview' }).waitFor();
    await page.getByRole('link', { name: 'Queues', exact: true }).click();
    await act(page, 'Configure a queue', { fields: { Name: 'unconditional' } });
    await page.getByRole('link', { name: 'unconditional' }).waitFor();
    expect(errors.splice(0)).toEqual([expect.stringContaining('ifIndex=0')]);
    await page.getByRole('link', { name: 'Members', exact: true }).click();
    await act(page, 'Raise the level', { command: 'quorate cluster upgrade' });
    expect((await old.node(0).api.cluster()).level).toBe(LATEST_LEVEL);
    expect(errors).toEqual([]);
  });
}

async function act(page: Page, button: string, { row, fields = {}, command, staysOpen }: ActOptions = {}) {
  const scope = row === undefined ? page.locator('main') : page.getByRole('row').filter({ hasText: row });
  await scope.getByRole('button', { name: button, exact: true }).first().click();
  const dialog = page.getByRole('dialog');
  for (const [label, value] of Object.entries(fields)) {
    const field = dialog.getByLabel(label).first();
    if ((await field.evaluate(({ tagName }: { tagName: string }) => tagName)) === 'SELECT')
      await field.selectOption(value);
    else await field.fill(value);
  }
  await dialog
    .locator('.command code')
    .getByText(command ?? /quorate /)
    .first()
    .waitFor();
  expect.soft(await faultsOf(page, 'dialog[open]'), `the dialog of ${button}`).toEqual([]);
  await dialog.locator('[type=submit]').click();
  if (staysOpen) return;
  await page.locator('dialog:not(:has([role=alert]))').waitFor({ state: 'detached' });
  expect(await dialog.getByRole('alert').allTextContents()).toEqual([]);
}
