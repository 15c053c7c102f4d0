import { expect } from 'vitest';
import { ROLES } from '../../../../src/access/grants.ts';
import { QuorateClient } from '../../../../src/client/client.ts';
import { type Area, HOSTILE, type Site, type Visit } from '../../../support/console/area.ts';
import { beforeSave } from '../../../support/console/before-save.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const project = 'shop';
const YEARLY = '0 2 1 1 *';

export const area: Area<void> = {
  async seed({ admin, team, url }) {
    await Promise.all([
      admin.queues.set('releases', { paused: true, weight: 3, limits: { running: 4, memory: '32GiB' } }),
      admin.queues.set('reports', { limits: { cpu: 16 }, projectLimits: { running: 2 } }),
      admin.projects.set('warehouse', { weight: 2, limits: { queued: 10, cpu: 32, storage: '200GiB', requests: 100 } }),
      ...['NPM_TOKEN', 'PAYMENT_API_KEY'].map((name) => team.secrets.set({ name, project }, `value of ${name}`)),
      admin.secrets.set({ name: 'SCANNER_KEY', project: 'warehouse' }, 'value of the scanner'),
      admin.tokens.create({ name: HOSTILE, scopes: ['metrics:read'], ttl: '90d' }),
      admin.tokens.create({ name: 'office-machines', workers: { pool: 'office', projects: [project], uses: 20 } }),
      team.schedules.create({ name: 'sitemap', cron: '@hourly', paused: true, spec: { command: ['true'], project } }),
      team.schedules.create({
        name: 'annual-report',
        cron: YEARLY,
        timeZone: 'Europe/Stockholm',
        spec: { name: HOSTILE, command: ['./report.sh', '--all'], project, queue: 'releases' },
      }),
    ]);
    const { token: readerToken } = await reader(admin);
    await Promise.all([
      team.schedules.trigger('annual-report'),
      ...['scanner', 'labels', 'inventory'].map((name) =>
        admin.jobs.submit({ name: `release ${name}`, command: ['true'], project: 'warehouse', queue: 'releases' }),
      ),
      expect(new QuorateClient({ urls: [url], token: readerToken }).queues.reset('reports')).rejects.toThrow('scope'),
    ]);
  },
  pages: () => [
    { name: 'queues', path: 'queues', text: 'releases', isForAdmins: true },
    { name: 'queue', path: 'queues/releases', text: 'release scanner', isForAdmins: true },
    { name: 'schedules', path: 'schedules', text: 'annual-report' },
    { name: 'schedule', path: 'schedules/annual-report?project=shop', text: 'Past firings' },
    { name: 'projects', path: 'projects', text: 'Waiting jobs' },
    { name: 'secrets', path: 'secrets', text: 'NPM_TOKEN' },
    { name: 'tokens', path: 'tokens', text: 'maintainer in shop', isForAdmins: true },
    { name: 'members', path: 'members', text: 'serves this page', isForAdmins: true },
    { name: 'audit', path: 'audit', text: 'allowed', isForAdmins: true },
  ],
  tests: {
    async 'creates, edits, pauses, runs and deletes a schedule'({
      site: { admin },
      role,
      page,
      open,
      act,
      allowErrors,
    }) {
      // The page may read the schedule just after its deletion.
      allowErrors(/404.*schedules/);
      const name = `backup-${role}`;
      const read = () => admin.schedules.get(name, { project });
      await open('schedules');
      await act('Create schedule', {
        fields: { Name: name, Project: project, 'Shell command': 'echo "a b"', 'Cron expression': YEARLY },
        command: `-- sh -c 'echo "a b"'`,
      });
      const { spec } = await read();
      expect(spec).toMatchObject({ command: ['sh', '-c', 'echo "a b"'], project });
      await act('Edit', { fields: { Overlap: 'allowAll' }, command: `set ${name} --project shop --overlap allowAll` });
      await act('Run now');
      await act('Pause');
      expect(await read()).toMatchObject({ spec, cron: YEARLY, overlap: 'allowAll', paused: true, fired: 1 });
      await page.locator(`a[href="/ui/jobs/${(await read()).firings[0]?.job}"]`).waitFor();
      await act('Resume');
      expect((await read()).paused).toBe(false);
      await act('Delete');
      await expect(read()).rejects.toMatchObject({ status: 404 });
    },
    async 'sets and deletes a secret without showing its value'({ site: { admin }, role, page, open, act }) {
      const name = `DEPLOY_${role}`;
      const names = async () => (await admin.secrets.list({ project })).map((secret) => secret.name);
      await open('secrets');
      await act('Set secret', {
        fields: { Name: name, Project: project, Value: 'correct horse' },
        command: new RegExp(`^quorate secret set ${name} --project shop$`),
      });
      expect(await names()).toContain(name);
      const read = async () => (await admin.secrets.list({ project })).find((secret) => secret.name === name);
      const first = await read();
      await act('Replace', { row: name, fields: { Value: 'another horse' } });
      expect(await read()).not.toEqual(first);
      expect(page.url() + (await page.content())).not.toContain('horse');
      await act('Delete', { row: name });
      expect(await names()).not.toContain(name);
      const links = await page.getByRole('navigation', { name: 'Main' }).getByRole('link').allTextContents();
      expect(links.includes('Queues')).toBe(role === 'admin');
    },
  },
  adminTests: {
    async 'keeps the changes of others while a schedule is edited'({ site: { team }, page, open, allowErrors }) {
      allowErrors(/409/);
      await open('schedules/sitemap?project=shop');
      await page.getByRole('button', { name: 'Edit' }).click();
      await team.schedules.set('sitemap', { cron: '@daily', catchUp: '5m' });
      await page.getByText('@daily').waitFor({ state: 'attached' });
      const save = page.getByRole('button', { name: 'Save schedule' });
      await page.getByLabel('Cron expression').fill('@weekly');
      await save.click();
      await page.getByRole('alert').getByText('Someone else').waitFor();
      await page.getByLabel('Cron expression').fill('@hourly');
      await page.getByLabel('Job in JSON').fill('{"command": ["false"]}');
      await page.getByLabel('Time zone').fill('Europe/Oslo');
      await beforeSave(page, () => team.schedules.set('sitemap', { timeZone: 'Asia/Tokyo' }));
      await save.click();
      await page.getByRole('alert').getByText('has changed "Time zone"').waitFor();
      await page.getByLabel('Time zone').fill('Asia/Tokyo');
      await beforeSave(page, () => team.schedules.set('sitemap', { overlap: 'allowAll' }));
      await save.click();
      await save.waitFor({ state: 'detached' });
      const kept = { overlap: 'allowAll', cron: '@daily', catchUp: '5m', project, spec: { command: ['false'] } };
      expect(await team.schedules.get('sitemap')).toMatchObject(kept);
    },
    async 'changes queues and projects'({ site: { admin }, page, open, act, allowErrors }) {
      await open('queues/reports');
      await act('Edit', { fields: { 'Maximum CPUs': 'many' }, staysOpen: true });
      await page.getByRole('alert').getByText('is not a number').waitFor();
      await close(page);
      await act('Edit', {
        fields: { 'Maximum CPUs': '', 'Maximum memory': '2G' },
        command: 'quorate queue set reports --max-cpu none --max-memory 2G',
      });
      await act('Pause');
      const limits = { limits: { cpu: null, memory: 2e9 }, projectLimits: { running: 2 } };
      expect(await admin.queues.get('reports')).toMatchObject({ ...limits, paused: true });
      await act('Resume');
      expect((await admin.queues.get('reports')).paused).toBe(false);
      await act('Reset');
      expect((await admin.queues.get('reports')).index).toBeNull();

      await open('queues');
      await act('Configure a queue', { fields: { Name: 'exports', 'Maximum running jobs': '0' } });
      expect((await admin.queues.get('exports')).limits.running).toBe(0);

      await open('projects/warehouse');
      await act('Edit', { fields: { 'Maximum size of logs': '1GiB' }, command: 'set warehouse --max-logs 1GiB' });
      expect(await admin.projects.get('warehouse')).toMatchObject({ weight: 2, limits: { logs: 2 ** 30, cpu: 32 } });
      await act('Delete settings');
      expect((await admin.projects.get('warehouse')).index).toBeNull();

      await open('projects');
      await act('Configure a project', { fields: { Name: 'research', 'Maximum CPUs': '3' } });
      expect((await admin.projects.get('research')).limits.cpu).toBe(3);

      allowErrors(/409/);
      for (const [kind, Name] of Object.entries({ queue: 'exports', project: 'research' })) {
        await open(`${kind}s`);
        await act(`Configure a ${kind}`, { fields: { Name }, staysOpen: true });
        await page.getByRole('alert').getByText('exists already').waitFor();
      }
    },
    async 'creates, rotates and revokes tokens'({ site, page, open, act }) {
      const shown = (text: string) => page.locator(`:text("${text}") + .command code`).innerText();
      await open('tokens');
      await act('Create token', {
        fields: { Name: 'deploy-bot', 'Valid for': '1d', Projects: project },
        command: 'token create --name deploy-bot --ttl 1d --role submitter --project shop',
        staysOpen: true,
      });
      const first = clientOf(site, await shown('Copy the token now'));
      await close(page);
      await first.schedules.create({ name: 'deploy', cron: YEARLY, spec: { command: ['true'] } });
      await act('Rotate', { row: 'deploy-bot' });
      const second = clientOf(site, await shown('Copy the token now'));
      await expect(first.schedules.list()).rejects.toMatchObject({ status: 401 });
      expect(await second.tokens.can('jobs:write', { project })).toBe(true);
      const { id } = await second.call('GET /v1/tokens/self');
      await page
        .getByRole('row', { name: id ?? '' })
        .getByRole('button', { name: 'Revoke' })
        .click();
      await page.getByText('1 schedule: deploy (shop)').waitFor();
      await page.getByRole('button', { name: 'Revoke token' }).click();
      await expect.poll(() => second.schedules.list().catch((error: unknown) => error)).toMatchObject({ status: 401 });

      await act('Worker token', { fields: { Name: 'lab', Pool: 'lab' }, staysOpen: true });
      await page.getByText(`quorate worker --url ${site.url} --token`).waitFor();
      await close(page);
      await act('GitLab runner token', { fields: { Name: 'lab-runner', Labels: 'linux zone=a' }, staysOpen: true });
      await page.getByText('gitlab-runner register').waitFor();
      await close(page);
      const tokens = await site.admin.tokens.list();
      expect(tokens.find(({ name }) => name === 'lab')?.workers?.pool).toBe('lab');
      expect(tokens.find(({ name }) => name === 'lab-runner')?.runners?.labels).toEqual({ linux: 'yes', zone: 'a' });
      await act('Join token', { staysOpen: true });
      await page.getByText('quorate up --join').waitFor();
    },
    async 'does what a dialog showed, although the page behind it has changed'({ site: { admin }, page, open }) {
      const dialog = page.getByRole('dialog');
      const cluster = await admin.cluster.get();
      let wish: string | null = null;
      await page.route(/v1\/cluster(\?|$)/, (route) =>
        route.fulfill({ json: { ...cluster, members: cluster.members.map((one) => ({ ...one, wish })) } }),
      );
      await open('members');
      await page.getByRole('button', { name: 'Change role' }).first().click();
      await dialog.getByLabel('Role').selectOption('automatic');
      wish = 'learner';
      await page.getByText('pinned as learner').first().waitFor();
      await page.unrouteAll({ behavior: 'wait' });
      expect.soft(await dialog.getByLabel('Role').inputValue()).toBe('automatic');

      await admin.queues.set('imports', { weight: 2 });
      await open('queues/imports');
      await page.getByRole('button', { name: 'Pause' }).click();
      await admin.queues.set('imports', { paused: true });
      await page.getByText('Resume', { exact: true }).waitFor();
      await dialog.locator('[type=submit]').click();
      await dialog.waitFor({ state: 'detached' });
      expect((await admin.queues.get('imports')).paused).toBe(true);
    },
    async 'keeps a setting of the cluster that is saved at the same moment'({ site: { admin }, page, open, act }) {
      await open('members');
      await beforeSave(page, () => admin.cluster.set({ replaceDeadAfter: 'never' }), /cluster\/settings/);
      await act('Settings', { fields: { 'Raise the level after': '3d' } });
      expect((await admin.cluster.get()).settings).toMatchObject({ replaceDeadAfter: 'never', upgradeAfter: '3d' });
    },
    async 'changes the cluster and invites a member'({ site: { admin }, page, open, act, allowErrors }) {
      // For a moment there is no leader.
      allowErrors(/503/);
      await open('members');
      await act('Settings', { fields: { 'Raise the level after': '2d' }, command: 'cluster set --upgrade-after 2d' });
      const { settings, members, leader } = await admin.cluster.get();
      expect(settings.upgradeAfter).toBe('2d');
      const { id } = members.find((one) => one.role === 'voter' && one.id !== leader) ?? {};
      if (id !== undefined) {
        const row = id.slice(-8);
        const member = async () => (await admin.cluster.get()).members.find((one) => one.id === id);
        await act('Change role', { row, fields: { Role: 'learner' }, command: `quorate cluster demote ${id}` });
        expect((await member())?.role).toBe('learner');
        await waitUntil('the change of the role', () => admin.cluster.setRole({ id, role: 'voter' }));
        await act('Change role', { row, fields: { Role: 'automatic' }, command: `quorate cluster release ${id}` });
        expect(await member()).toMatchObject({ role: 'voter', wish: null });
        await act('Make leader', { row, command: `quorate cluster transfer ${id}` });
        expect((await admin.cluster.get()).leader).toBe(id);
        await admin.cluster.transferLeadership(leader ?? '');
      }

      await act('Add member', { staysOpen: true });
      await page.getByText('--join').waitFor();
    },
    async 'filters and verifies the audit log'({ page, open, act }) {
      await open('audit?principal=dashboard&since=1h');
      await page.getByLabel('Outcome').selectOption('refused');
      await page.getByText('quorate audit list --principal dashboard --since 1h --outcome refused').waitFor();
      await page.getByRole('cell', { name: 'refused: forbidden' }).waitFor();
      expect(await page.getByRole('row').count()).toBe(2);
      await act('Verify', { staysOpen: true });
      await page.getByText('None was altered or removed.').waitFor();
    },
  },
};

function reader(admin: QuorateClient) {
  return admin.tokens.create({ name: 'dashboard', grants: [{ projects: [project], scopes: [...ROLES.reader] }] });
}

function clientOf({ url }: Site, token: string): QuorateClient {
  return new QuorateClient({ urls: [url], token });
}

function close(page: Visit<void>['page']): Promise<void> {
  return page.getByRole('dialog').getByRole('button', { name: 'Close' }).click();
}
