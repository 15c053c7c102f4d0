import { expect } from 'vitest';
import type { BatchJobSpec } from '../../../../src/api/fields/job-spec.ts';
import { type Area, HOSTILE } from '../../../support/console/area.ts';

const SMALL = { project: 'shop', resources: { cpu: 0.1 } } as const;

function step(name: string, script: string, needs: readonly string[] = []): BatchJobSpec {
  return { ...SMALL, name, ref: name, command: ['sh', '-c', script], dependsOn: needs.map((ref) => ({ ref })) };
}

const IMAGES = [1, 2, 3, 4].map((part) => step(`resize-images-${part}`, `sleep 0.${part + 1}`, ['fetch-catalog']));
const STEPS = [
  step('fetch-catalog', 'sleep 0.3'),
  ...IMAGES,
  {
    ...step('import-prices', 'sleep 0.1; exit 1', ['fetch-catalog']),
    retry: { max: 1, backoff: { initial: '200ms' } },
  },
  step(HOSTILE, 'true'),
  step(
    'build-search-index',
    'sleep 0.3',
    IMAGES.map(({ name }) => name ?? ''),
  ),
  step('publish-catalog', 'sleep 0.1', ['build-search-index', 'fetch-catalog']),
];

export const area: Area<string> = {
  async seed({ team }) {
    const { id } = await team.groups.create({
      name: 'nightly-catalog',
      project: 'shop',
      maxRunning: 4,
      labels: { note: HOSTILE },
    });
    for await (const line of team.jobs.submitAll(ReadableStream.from(STEPS.map((spec) => ({ ...spec, group: id }))))) {
      expect(line).not.toHaveProperty('error');
    }
    await team.groups.close(id);
    await team.groups.wait(id);
    return id;
  },
  pages: (id) => [
    { name: 'groups', path: 'groups', text: 'nightly-catalog' },
    { name: 'group', path: `groups/${id}`, text: 'publish-catalog' },
    { name: 'group-timeline', path: `groups/${id}?tab=timeline`, text: 'The critical path' },
    { name: 'group-graph', path: `groups/${id}?tab=graph`, text: 'publish-catalog' },
  ],
  adminTests: {
    async 'shows the newest jobs of a timeline first, without a critical path'({ data, page, open }) {
      const rest = Promise.withResolvers<void>();
      await page.route('**/v1/job-times?*', async (route) => {
        const url = new URL(route.request().url());
        if (url.searchParams.has('cursor')) await rest.promise;
        url.searchParams.set('limit', '5');
        await route.continue({ url: url.href });
      });
      await open(`groups/${data}?tab=timeline`);
      await page.getByText('These are the newest 5 jobs').waitFor();
      expect(await page.locator('.critical').count()).toBe(0);
      rest.resolve();
      await page.getByText(`of ${STEPS.length} steps`).waitFor();
      await page.unrouteAll();
    },

    async 'cuts no name while there is room'({ site: { team }, page, open }) {
      const name = 'integration tests of the checkout: [postgres-17, node-26, arm64]';
      const { id } = await team.groups.create({ project: 'shop' });
      await team.jobs.wait((await team.jobs.submit({ ...SMALL, name, command: ['true'], group: id })).id);
      for (const tab of ['jobs', 'timeline', 'graph']) {
        await open(`groups/${id}?tab=${tab}`);
        const label = page.getByText(name).last();
        expect(
          await label.evaluate(
            (one: { scrollWidth: number; clientWidth: number }) => one.scrollWidth - one.clientWidth,
          ),
          tab,
        ).toBe(0);
      }
    },
  },
  tests: {
    async 'follows new jobs in the timeline, closes and cancels'({ site: { team }, page, open, act }) {
      const { id } = await team.groups.create({ project: 'shop' });
      await open(`groups/${id}?tab=timeline`);
      await page.getByText('Nothing has started yet').waitFor();
      await team.jobs.submit({ ...SMALL, name: 'export-orders', command: ['sleep', '600'], group: id });
      const row = page.getByRole('listitem').filter({ hasText: 'export-orders' });
      await row.getByTitle('running', { exact: true }).waitFor();
      await act('Close group', { command: `quorate group close ${id}` });
      expect(await team.groups.get(id)).toMatchObject({ state: 'closed' });
      await act('Cancel', { command: `quorate group cancel ${id}` });
      await row.getByTitle('cancelled', { exact: true }).waitFor();
      expect(await team.groups.wait(id)).toMatchObject({ counts: { cancelled: 1 } });
    },
  },
};
