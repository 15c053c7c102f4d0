import { expect, onTestFinished } from 'vitest';
import type { Area } from '../../../support/console/area.ts';
import { openTab } from '../../../support/console/browser.ts';

export const area: Area<null> = {
  seed: async () => null,
  pages: () => [
    { name: 'manual', path: 'manual/guides/reuse', text: 'What is not in the key' },
    { name: 'manual-search', path: 'manual/?search=restore+a+backup', text: 'Backups' },
  ],
  adminTests: {
    async 'the manual opens from the console, and a result of its search leads to its heading'({ page, open }) {
      await open('jobs');
      await page.getByRole('link', { name: 'Manual' }).click();
      await page.getByRole('navigation', { name: 'Contents' }).getByRole('link', { name: 'The web console' }).click();
      await page.waitForFunction('document.querySelector("article img")?.naturalWidth > 0');
      await page.getByRole('searchbox').pressSequentially('quarantine');
      await page.getByRole('link', { name: 'Quarantine', exact: true }).first().click();
      await page.locator('#quarantine.linked').waitFor();
      expect(await page.evaluate('scrollY')).toBeGreaterThan(0);
      await page.goBack();
      await page.getByRole('heading', { name: 'Search', level: 1 }).waitFor();
      await page.getByRole('link', { name: 'Console', exact: true }).click();
      await page.getByRole('heading', { name: 'Overview', level: 1 }).waitFor();
    },
    async 'an error links to its row, which a visitor without a login can read'({ page, site }) {
      const { page: visitor } = await openTab(page.context().browser()!);
      onTestFinished(() => visitor.close());
      await visitor.goto(`${site.url}/ui/`);
      await visitor.getByLabel('Token').fill('wrong');
      await visitor.getByRole('button', { name: 'Log in' }).click();
      await visitor.getByRole('alert').getByRole('link', { name: 'unauthenticated' }).click();
      await visitor.locator('tr.linked').getByText('401').waitFor();
    },
  },
};
