import { expect } from 'vitest';
import { type Area, HOSTILE } from '../../../support/console/area.ts';

const PAUSED = 'nightly-reports';

export const area: Area<void> = {
  async seed({ admin, team }) {
    await admin.call('PUT /v1/queues/:name', { params: { name: PAUSED }, body: { paused: true } });
    const small = { resources: { cpu: 0.1, memory: '32MiB' }, isolation: 'process' } as const;
    const [failing] = await Promise.all([
      team.jobs.submit({ ...small, name: 'check-prices', command: ['false'] }),
      team.jobs.submit({ ...small, name: HOSTILE, queue: PAUSED, command: ['true'] }),
      admin.jobs.submit({ ...small, name: 'payroll', project: 'finance', queue: PAUSED, command: ['true'] }),
    ]);
    await team.jobs.wait(failing.id);
  },
  pages: () => [{ name: 'overview', path: '', text: 'Jobs ended per minute' }],
  tests: {
    async 'counts only the jobs that the token may see, and reads a chart with the keyboard'({ page, open, role }) {
      await open('');
      const concern = page.locator('.concern').filter({ hasText: PAUSED });
      expect(await concern.textContent()).toContain(role === 'admin' ? 'holds 2 jobs' : 'holds 1 job');
      const time = page.getByRole('slider', { name: 'Jobs: time' });
      expect(await time.getAttribute('aria-valuetext')).toMatch(/running [\d.]+, queued [\d.]+$/);
      await time.press('Home');
      await page.getByText('running no data').waitFor();
      await page.getByRole('link', { name: 'Show the last day' }).click();
      await page.getByText('Jobs ended per 10 minutes').waitFor();
    },
  },
};
