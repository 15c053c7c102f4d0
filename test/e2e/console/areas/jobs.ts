import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import { type Area, HOSTILE, type Site } from '../../../support/console/area.ts';

type Data = Readonly<Record<'failed' | 'parent' | 'large' | 'hostile', string>>;

const SMALL = { project: 'shop', isolation: 'process', resources: { cpu: 0.1 } } as const;
const TOO_LARGE = { cpu: 512, memory: '2GiB' };
const TEST_SCRIPT = `mkdir reports; echo '<testsuite/>' > reports/junit.xml; echo '${HOSTILE}' > 'reports/a #1.html'
echo 'PASS cart/totals.test.ts'; echo 'FAIL checkout/payment.test.ts'; echo 'Error: expected 402 to be 200' >&2; exit 1`;

async function submit({ team }: Site, name: string, script: string, more: Partial<JobSpec> = {}): Promise<string> {
  return (await team.jobs.submit({ ...SMALL, name, command: ['sh', '-c', script], ...more })).id;
}

/** The job whose page an action has opened. */
async function openedAfter(page: Page, before: string): Promise<string> {
  await page.waitForURL(({ pathname }) => /jobs\/./.test(pathname) && !pathname.endsWith(before));
  return new URL(page.url()).pathname.split('/').at(-1) ?? '';
}

export const area: Area<Data> = {
  async seed(site) {
    const labels = { branch: 'main', service: 'checkout' };
    // Only a job that has not ended can get children.
    const gate = join(site.cluster.folder, 'release-may-end');
    const script = 'until [ -e "$GATE" ]; do sleep 0.05; done; echo released';
    const parent = await submit(site, 'release 4.12', script, { labels, env: { GATE: gate } });
    const [hostile, large, failed] = await Promise.all([
      submit(site, HOSTILE, 'true', { labels: { note: HOSTILE }, env: { NOTE: HOSTILE } }),
      submit(site, 'train recommendations', 'true', { resources: TOO_LARGE }),
      submit(site, 'checkout tests', TEST_SCRIPT, {
        labels,
        parent,
        outputs: ['reports'],
        retry: { max: 1, backoff: { initial: '1ms' } },
      }),
      submit(site, 'build storefront', 'sleep 0.2', { labels, parent }),
    ]);
    await site.team.jobs.wait(failed);
    await writeFile(gate, '');
    return { failed, parent, large, hostile };
  },

  pages: ({ failed, parent, large, hostile }) => [
    { name: 'jobs', path: 'jobs', text: 'Submitted' },
    { name: 'job', path: `jobs/${failed}`, text: 'expected 402 to be 200' },
    { name: 'job-attempts', path: `jobs/${failed}?tab=attempts`, text: 'Log of attempt 2' },
    { name: 'job-artifacts', path: `jobs/${failed}?tab=artifacts`, text: 'reports/junit.xml' },
    { name: 'job-children', path: `jobs/${parent}?tab=children`, text: 'build storefront' },
    { name: 'job-waiting', path: `jobs/${large}`, text: 'add a machine with 512 CPUs' },
    { name: 'job-definition', path: `jobs/${hostile}?tab=definition`, text: '"NOTE"' },
  ],

  tests: {
    async 'searches, and shows new jobs as they come'({ site, role, page, open }) {
      await open('jobs?state=succeeded');
      await page.getByLabel('Search name').fill(`INVOICES ${role}`);
      await page.keyboard.press('Enter');
      await page.getByText('No job matches').waitFor();
      await submit(site, `send invoices as ${role}`, 'true');
      await page.getByRole('link', { name: `send invoices as ${role}` }).waitFor();
      expect(await page.locator('tbody tr').count()).toBe(1);
    },

    async 'submits, cancels and retries a job'({ site, page, open, act }) {
      await open('jobs');
      await act('Submit job', {
        fields: { Command: 'make report', Project: 'shop', CPUs: '512', Environment: 'MONTH=May' },
        command: 'quorate submit --project shop --cpu 512 --env MONTH=May -- make report',
      });
      const id = await openedAfter(page, 'jobs');
      const spec = { command: ['make', 'report'], env: { MONTH: 'May' }, resources: { cpu: 512 } };
      expect(await site.team.jobs.get(id)).toMatchObject({ spec });
      await act('Cancel', { command: `quorate job cancel ${id}` });
      expect(await site.team.jobs.get(id)).toMatchObject({ state: 'cancelled' });
      await act('Retry', { command: `quorate job retry ${id}` });
      expect(await site.team.jobs.get(id)).toMatchObject({ state: 'queued' });
      await site.team.jobs.cancel(id);
    },

    async 'downloads an artifact, runs the job again and deletes the copy'({
      site,
      data,
      page,
      open,
      act,
      allowErrors,
    }) {
      await open(`jobs/${data.failed}?tab=artifacts`);
      const [download] = await Promise.all([page.waitForEvent('download'), page.getByText('a #1.html').click()]);
      expect(await readFile(await download.path(), 'utf8')).toBe(`${HOSTILE}\n`);
      await act('Run again', { fields: { Name: 'checkout tests again' }, command: 'quorate submit --file -' });
      const id = await openedAfter(page, data.failed);
      const { parent: _, ...spec } = (await site.team.jobs.get(data.failed)).spec;
      expect((await site.team.jobs.wait(id)).spec).toEqual({ ...spec, name: 'checkout tests again' });
      await page.getByText('expected 402 to be 200').first().waitFor();
      // A request of the page may still be under way when the job is deleted.
      allowErrors(new RegExp(`404.*/v1/jobs/${id}`));
      await act('Delete', { command: `quorate job delete ${id}` });
      await expect(site.team.jobs.get(id)).rejects.toMatchObject({ code: 'notFound' });
    },
  },
};
