import { expect } from 'vitest';
import { type Area, HOSTILE } from '../../../support/console/area.ts';
import { beforeSave } from '../../../support/console/before-save.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const POOL = 'packaging';
/** Only the jobs of this project get its machines. */
const SETTINGS = {
  driver: { kind: 'local' as const },
  machine: { cpu: 1, memory: '1GiB', labels: { purpose: 'packaging' } },
  projects: ['shop/packaging', 'shop'],
  max: 4,
};

export const area: Area<{ readonly runner: string }> = {
  async seed({ admin, team }) {
    // The pool is paused before it may have machines, so that it starts none for the jobs of other areas.
    await admin.pools.set(POOL, { ...SETTINGS, projects: ['shop/packaging'] });
    await admin.pools.pause(POOL);
    await admin.pools.set(POOL, SETTINGS);
    const resources = { cpu: 0.5, memory: '64MiB' };
    const { id } = await team.jobs.submit({
      name: `index ${HOSTILE}`,
      command: ['sleep', '600'],
      resources,
      isolation: 'process',
    });
    const runner = await waitUntil('the runner of the job', async () => {
      const { items } = await admin.call('GET /v1/runners');
      return items.find(({ running }) => running.includes(id))?.id ?? null;
    });
    return { runner };
  },
  pages: ({ runner }) => [
    { name: 'machines', path: 'machines', text: 'Without a pool', isForAdmins: true },
    { name: 'machine', path: `machines/${runner}`, text: `index ${HOSTILE}`, isForAdmins: true },
    { name: 'pools', path: 'pools', text: POOL },
    { name: 'pool', path: `pools/${POOL}`, text: 'Paused: it starts no machines' },
  ],
  adminTests: {
    async 'drains a machine from the map, finds it by its state, and undrains it'({ site, data, page, open, act }) {
      const stateOf = async () =>
        (await site.admin.call('GET /v1/runners', { query: { id: data.runner } })).items[0]?.state;
      await open('machines');
      await page.locator(`[data-id="${data.runner}"]`).click();
      await act('Drain', { command: `quorate runner drain ${data.runner}` });
      expect(await stateOf()).toBe('draining');
      await open('machines?state=draining');
      await page.getByRole('region', { name: 'Machines' }).getByRole('link').click();
      await act('Undrain', { command: `quorate runner undrain ${data.runner}` });
      expect(await stateOf()).toBe('ready');
    },
    async 'creates, checks, edits, pauses, resumes and deletes a pool'({
      site: { admin },
      page,
      open,
      act,
      allowErrors,
    }) {
      const settingsWith = (max: number) => JSON.stringify({ ...SETTINGS, projects: ['archive'], max });
      const names = async () => (await admin.pools.list()).items.map(({ name }) => name);
      await open('pools');
      await act('Create pool', { fields: { Name: POOL }, staysOpen: true });
      const dialog = page.getByRole('dialog');
      await dialog.getByText('exists already').waitFor();
      await dialog.getByLabel('Name').first().fill('archive');
      await dialog.getByLabel('Settings').fill(settingsWith(2));
      await dialog.getByRole('button', { name: 'Dry run' }).click();
      await dialog.getByText('Nothing was changed').waitFor();
      expect(await names()).not.toContain('archive');
      await dialog.locator('[type=submit]').click();
      await page.getByRole('heading', { name: 'archive' }).waitFor();

      allowErrors(/409/);
      await page.getByRole('button', { name: 'Edit' }).click();
      expect(JSON.stringify(JSON.parse(await dialog.getByLabel('Settings').inputValue()))).toBe(settingsWith(2));
      await beforeSave(page, () => admin.pools.set('archive', JSON.parse(settingsWith(5))));
      await dialog.getByLabel('Settings').fill(settingsWith(3));
      await dialog.locator('[type=submit]').click();
      await dialog.getByText('Someone else').waitFor();
      expect(await dialog.getByLabel('Settings').inputValue()).toBe(settingsWith(3));
      expect((await admin.pools.get('archive')).settings.max).toBe(5);
      await dialog.getByRole('button', { name: 'Close' }).click();

      await act('Edit', { fields: { Settings: settingsWith(3) }, command: 'quorate pool set archive settings.json' });
      await act('Pause', { command: 'quorate pool pause archive' });
      expect(await admin.pools.get('archive')).toMatchObject({ state: 'paused', settings: { max: 3 } });
      await act('Resume', { command: 'quorate pool resume archive' });
      expect(await admin.pools.get('archive')).toMatchObject({ state: 'active' });
      allowErrors(/404.*\/v1\/pools\/archive/);
      await act('Delete', { command: 'quorate pool delete archive' });
      await expect.poll(names).not.toContain('archive');
    },
  },
};
