import { expect, it, onTestFinished } from 'vitest';
import { faultsOf, launchBrowser, logIn, openTab } from '../../support/console/browser.ts';
import { Gitea } from '../../support/forges/gitea.ts';
import { needs } from '../../support/needs/needs.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { connectNew } from './connected.ts';

const cluster = useCluster({ size: 1 });

it(
  'shows a connected repository, its deployments, and which jobs were reused',
  { ...needs('gitea', 'sandboxes', 'chromium'), timeout: 240_000 },
  async () => {
    const [gitea, browser] = await Promise.all([Gitea.start(), launchBrowser(), cluster().untilOffered('sandbox')]);
    onTestFinished(async () => {
      await Promise.all([gitea.close(), browser.close()]);
    });
    const repo = await connectNew(cluster(), gitea, 'shop', {
      same: { variables: { QUORATE_INPUTS: 'result' }, script: 'grep pass result' },
      changed: { variables: { QUORATE_INPUTS: 'page' }, script: 'cat page' },
      deploy: { stage: 'deploy', script: 'true', environment: 'production' },
    });
    expect(await repo.verdictOf(repo.push('release', { page: 'old' }))).toBe('success');
    const commit = repo.push('release', { page: 'new' });
    expect(await repo.verdictOf(commit)).toBe('success');
    const [pipeline] = (await repo.client.pipelines.list({ commit })).items;
    const { items: jobs } = await repo.client.pipelines.jobs(pipeline!.id);
    const { page, errors } = await openTab(browser);
    await logIn(page, repo.client.url, await cluster().adminToken());

    const pages = {
      repositories: /production/,
      [`repositories/${repo.id}`]: /release/,
      pipelines: /dev\/shop/,
      [`pipelines/${pipeline!.id}`]: /reused 1 of 3 jobs/i,
      [`jobs/${jobs.find(({ name }) => name === 'changed')!.job}`]: /file page/,
    };
    for (const [path, text] of Object.entries(pages)) {
      await page.goto(`${repo.client.url}/ui/${path}`);
      await page.locator('main').getByText(text).filter({ visible: true }).first().waitFor();
      expect.soft(await faultsOf(page), path).toEqual([]);
    }
    expect(errors).toEqual([]);
  },
);
