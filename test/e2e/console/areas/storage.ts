import { expect } from 'vitest';
import type { Area } from '../../../support/console/area.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const ARCHIVE = 'archive';

export const area: Area<void> = {
  async seed({ admin, team }) {
    const small = { resources: { cpu: 0.1, memory: '32MiB' }, isolation: 'process' } as const;
    await admin.projects.set(ARCHIVE, { limits: { storage: '100KiB' } });
    const job = { ...small, command: ['sh', '-c', 'echo packed; head -c 90000 /dev/urandom > out'], outputs: ['out'] };
    const jobs = await Promise.all([admin.jobs.submit({ ...job, project: ARCHIVE }), team.jobs.submit(job)]);
    await Promise.all(jobs.map(({ id }) => admin.jobs.wait(id)));
    await waitUntil('the warning', async () => (await admin.storage.get()).limits[0]?.warning);
  },
  pages: () => [{ name: 'storage', path: 'storage', text: 'All other kinds give way' }],
  tests: {
    async 'shows the space and the warnings only of the projects that the token may see'({ page, open, role }) {
      await open('storage');
      await page.getByRole('link', { name: 'shop', exact: true }).waitFor();
      expect((await page.locator('main').textContent())?.includes(ARCHIVE)).toBe(role === 'admin');
    },
  },
  adminTests: {
    async 'leads from a warning in the overview to the command that makes room'({ page, open }) {
      await open('');
      // The overview may have folded the warning away among those of other areas.
      await page
        .locator('.concern a')
        .filter({ hasText: `Project ${ARCHIVE}` })
        .dispatchEvent('click');
      await page.getByText('How to make room').click();
      await page.getByText(`quorate project set ${ARCHIVE} --max-storage SIZE`).waitFor();
    },
  },
};
