import { readFile } from 'node:fs/promises';
import { expect } from 'vitest';
import type { Page } from 'playwright-core';
import { type Area, HOSTILE, type Site } from '../../../support/console/area.ts';
import { NARROW } from '../../../support/console/browser.ts';

/** The rows of this many lines exceed the greatest height that the viewer gives an element. */
const LONG_LINES = 400_000;

const FAILING = String.raw`
printf '\033[0Ksection_start:1700000000:install[collapsed=true]\r\033[0KInstall dependencies\n'
seq -f 'fetched package %g' 40
printf '\033[0Ksection_end:1700000042:install\r\033[0K\n'
printf '\033[0Ksection_start:1700000042:build\r\033[0KBuild the storefront\n'
printf 'bundling 10%%\rbundling 60%%\rbundling 100%%\n'
printf '\033[36mdist/checkout.js\033[0m  \033[2m84.2 kB\033[0m  \033[35mgzip\033[0m \033[33m27.9 kB\033[0m \033[34mcached\033[0m\n%s\n' "$HOSTILE"
printf '\033[0Ksection_end:1700000117:build\r\033[0K\n'
echo '::group::Unit tests'
for name in cart coupons inventory shipping; do printf '\033[32mPASS\033[0m src/%s.test.ts\n' $name; done
printf '\033[1;31mFAIL\033[0m src/checkout.test.ts > adds tax to the total\nAssertionError: expected 107.1 to be 119\n'
echo '::endgroup::'
seq -f 'uploaded report %g' 100
exit 1`;
/** One colour for several requests of lines, each of which is wider than the window. */
const WIDE_LINES = String.raw`printf '\033[31m'; seq -f "step %g: see https://shop.example/report. $(seq -s ' ' 150)" 900`;
/** Writes the lines that appear in a file, which the tests extend. */
const SERVING = 'seq -f "GET /products/%g 200" 300; touch requests; exec tail -f requests';

async function submit({ team }: Site, name: string, script: string): Promise<string> {
  const spec = { name, project: 'shop', command: ['sh', '-c', script], env: { HOSTILE }, resources: { cpu: 0.1 } };
  return (await team.jobs.submit(spec)).id;
}

function row(page: Page, line: number) {
  return page.locator(`[data-line="${line}"][aria-busy=false]`);
}

/** Waits until the line is in the visible part of the log. */
async function expectShown(page: Page, line: number, text: string): Promise<void> {
  await row(page, line).getByText(text).waitFor();
  await page.waitForFunction(`(() => {
    const [row, log] = ['[data-line="${line}"]', '.log-rows'].map((name) => document.querySelector(name)?.getBoundingClientRect());
    return row?.top >= log.top - 1 && row.bottom <= log.bottom + 1;
  })()`);
}

export const area: Area<Record<'failed' | 'long' | 'running' | 'wide', string>> = {
  async seed(site) {
    const [failed, long, running, wide] = await Promise.all([
      submit(site, 'storefront-tests', FAILING),
      submit(site, 'import-catalogue', `seq -f 'imported product %.0f.' ${LONG_LINES}`),
      submit(site, 'preview-server', SERVING),
      submit(site, 'link-storefront', WIDE_LINES),
    ]);
    await Promise.all([failed, long, wide].map((id) => site.team.jobs.wait(id)));
    for await (const _ of site.team.jobs.logs(running, { follow: true })) break;
    return { failed, long, running, wide };
  },

  pages: ({ failed, running }) => [
    { name: 'log', path: `jobs/${failed}`, text: 'expected 107.1' },
    { name: 'terminal', path: `jobs/${running}?tab=terminal`, text: 'Open terminal' },
  ],

  tests: {
    async 'opens a failed job at its error, unfolds, searches and downloads'({ page, data, open }) {
      await open(`jobs/${data.failed}`);
      await expectShown(page, 53, 'adds tax');
      expect(await row(page, 53).locator('.ansi-red.ansi-bold').textContent()).toBe('FAIL');
      expect(await row(page, 44).textContent()).toBe('44bundling 100%');
      expect(await row(page, 1).textContent()).toBe('1Install dependencies42s');
      expect(await row(page, 2).count()).toBe(0);
      await page.keyboard.press('/');
      await page.keyboard.type('PACKAGE 4');
      await expectShown(page, 5, 'fetched package 4');
      await page.getByText('1 of 2').waitFor();
      await page.keyboard.press('Shift+Enter');
      await page.getByText('2 of 2').waitFor();
      await expectShown(page, 41, 'fetched package 40');
      await page.getByRole('button', { name: 'Timestamps' }).click();
      await row(page, 41).locator('time').waitFor();
      await row(page, 41).getByRole('link').click();
      expect(page.url()).toMatch(/attempt=1#L41$/);
      const [download] = await Promise.all([
        page.waitForEvent('download'),
        page.getByRole('link', { name: 'Download' }).click(),
      ]);
      expect(await readFile(await download.path(), 'utf8')).toContain('uploaded report 100\n');
    },

    async 'runs a shell of the size of its terminal'({ page, data, open }) {
      await open(`jobs/${data.running}?tab=terminal`);
      await page.getByRole('button', { name: 'Open terminal' }).click();
      await page.locator('.xterm-helper-textarea:focus').waitFor({ state: 'attached' });
      await page.keyboard.insertText(String.raw`printf '\033[38;2;255;128;0m%s\033[0m\n' $((6 * 7))nd`);
      await page.keyboard.press('Enter');
      const coloured = page.locator('.xterm-rows span', { hasText: '42nd' });
      await expect.poll(() => coloured.getAttribute('style')).toContain('rgb(255, 128, 0)');
      await page.setViewportSize(NARROW);
      await page.keyboard.insertText('until [ $(stty size | cut -d" " -f2) -lt 50 ]; do sleep 0.05; done; exit 3');
      await page.keyboard.press('Enter');
      await page.getByText('The shell exited with code 3.').waitFor();
    },

    async 'debugs a failed job in a copy'({ page, data, open }) {
      await open(`jobs/${data.failed}?tab=debug`);
      await page.getByRole('button', { name: 'Run and debug' }).click();
      await page.locator('.xterm-rows', { hasText: 'Leave this shell to end the job' }).waitFor();
      await page.keyboard.insertText('echo $((6 * 7))nd');
      await page.keyboard.press('Enter');
      await page.locator('.xterm-rows', { hasText: '42nd' }).waitFor();
      await page.keyboard.insertText('exit');
      await page.keyboard.press('Enter');
      await page.getByText(/The (shell exited with code 1|job has ended)/).waitFor();
    },
  },

  adminTests: {
    async 'keeps colours, links URLs, and wraps without losing the line'({ page, data, open }) {
      await open(`jobs/${data.wide}#L650`);
      const link = row(page, 650).locator('a:has(.ansi-red)');
      expect(await link.getAttribute('href')).toBe('https://shop.example/report');
      await page.getByRole('button', { name: 'Wrap' }).click();
      await expect.poll(async () => (await row(page, 650).boundingBox())?.height).toBeGreaterThan(24);
      await expectShown(page, 650, 'step 650:');
      await page.reload();
      await expectShown(page, 650, 'step 650:');
      await page.getByRole('region', { name: 'Log', exact: true }).press('End');
      await expectShown(page, 900, 'step 900:');
      await page.getByRole('button', { name: 'Wrap', pressed: true }).click();
      await expectShown(page, 890, 'step 890:');
    },

    async 'reaches every line of a long log'({ page, data, open }) {
      await open(`jobs/${data.long}#L234567`);
      await expectShown(page, 234_567, 'product 234567.');
      const log = page.getByRole('region', { name: 'Log', exact: true });
      await log.press('End');
      await expectShown(page, LONG_LINES, `product ${LONG_LINES}.`);
      await log.press('Home');
      await expectShown(page, 1, 'product 1.');
      expect(await page.locator('.log-row').count()).toBeLessThan(100);
    },

    async 'follows a running log until the user scrolls up'({ page, data, site, open }) {
      const write = async (text: string): Promise<void> => {
        const { output } = await site.admin.jobs.exec(data.running, {
          command: ['sh', '-c', `seq -f '${text} %g' 100 >> requests`],
        });
        await Array.fromAsync(output);
      };
      await open(`jobs/${data.running}`);
      await expectShown(page, 300, '/products/300');
      await write('first');
      await expectShown(page, 400, 'first 100');
      await page.getByRole('region', { name: 'Log', exact: true }).press('Home');
      await expectShown(page, 1, '/products/1 ');
      await write('second');
      await page.getByText('500 lines').waitFor();
      await expectShown(page, 1, '/products/1 ');
      await page.getByRole('button', { name: 'Follow', pressed: false }).click();
      await expectShown(page, 500, 'second 100');
    },
  },
};
