import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { formatShortDuration } from '../../../../src/api/wording/format.ts';
import { startHere } from '../../../support/command-line/command-here.ts';
import { type Area, HOSTILE, type Site } from '../../../support/console/area.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const SHOP = `
workflow: { name: Add gift cards to the checkout }
stages: [build, test, deploy]
build-api: { stage: build, script: [echo Compiling 412 files, sleep 0.7] }
build-web:
  stage: build
  script: [echo Bundling the storefront, sleep 0.4, mkdir dist, echo app > dist/app.js]
  artifacts: { paths: [dist] }
lint: { stage: build, script: [sleep 0.2] }
docs: { stage: build, script: [sleep 0.3] }
unit: { stage: test, needs: [build-api], parallel: 3, script: ['sleep 0.$((CI_NODE_INDEX + 2))'] }
checkout-e2e:
  stage: test
  needs: [build-api, build-web]
  variables: { BROWSER: chromium, AUTHORIZATION: Bearer $PAYMENT_KEY }
  script: [sleep 0.9, 'echo "Error: expected a total of 42.50, got 47.50" >&2', exit 1]
  artifacts: { when: always, paths: [dist], reports: { junit: junit.xml } }
preview: { stage: deploy, needs: [build-web], environment: preview, script: [sleep 0.5] }
publish-docs: { stage: deploy, needs: [docs], when: manual, script: [echo Published] }
staging: { stage: deploy, environment: staging, script: [echo Deployed] }
`;

const FAILS_ONCE = 'sleep 0.1; test $QUORATE_ATTEMPT = 2';
const PAYMENT_KEY = 'a-private-payment-key';

const SHOP_FILES = {
  '.gitlab-ci.yml': SHOP,
  'junit.xml': `<testsuite name="checkout">
    <testcase classname="cart" name="adds an item"/>
    <testcase classname="cart" name="subtracts a gift card"><failure message="expected a total of 42.50, got 47.50"/></testcase>
  </testsuite>`,
};

const WITH_CHILD = {
  '.gitlab-ci.yml': JSON.stringify({
    workflow: { name: HOSTILE },
    [HOSTILE]: { stage: 'build', retry: 1, variables: { NOTE: HOSTILE }, script: [`echo '${HOSTILE}'`, FAILS_ONCE] },
    search: { stage: 'test', trigger: { include: 'search.yml', strategy: 'depend' } },
  }),
  'search.yml': 'index: { script: ["true"] }\nquery: { needs: [index], script: ["true"] }',
};

const WITH_GATE = `
migrate: { stage: build, when: manual, manual_confirmation: <b>Sure?</b>, allow_failure: false, script: ['exit $CODE'] }
release: { stage: deploy, script: ['true'] }
`;

export async function start(
  { url, tokens }: Site,
  files: Readonly<Record<string, string>>,
  token = tokens.team,
): Promise<string> {
  const folder = await makeTempFolder('pipeline');
  try {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder.path, name), text);
    const commit = 'git -c user.name=Ada -c user.email=ada@example.org commit -qm "Add gift cards"';
    const remote = 'git remote add origin https://git.example/shop/storefront.git';
    execFileSync('sh', ['-c', `git init -qb gift-cards && ${remote} && git add . && ${commit}`], { cwd: folder.path });
    const flags = ['-C', folder.path, '--project', 'shop', '--cpu', '0.1', '--isolation', 'process', '--detach'];
    const result = await startHere(['pipeline', 'run', ...flags], { QUORATE_URL: url, QUORATE_TOKEN: token }).ended;
    expect(result).toMatchObject({ code: 0 });
    return result.stdout.trim();
  } finally {
    await folder.remove();
  }
}

async function until({ admin }: Site, id: string, status: string): Promise<void> {
  await waitUntil(
    `the pipeline to be ${status}`,
    async () => (await admin.pipelines.get(id)).status === status || null,
  );
}

async function jobOf({ admin }: Site, pipeline: string, name: string): Promise<string> {
  const { items } = await admin.pipelines.jobs(pipeline);
  return items.find((job) => job.name === name)?.job ?? expect.fail(`${name} was not submitted`);
}

/** A job with the labels and outputs that those of a GitLab server have. */
async function submitAsServer({ team }: Site): Promise<string> {
  const { id } = await team.jobs.submit({
    name: 'package',
    project: 'shop',
    isolation: 'process',
    resources: { cpu: 0.1 },
    command: ['sh', '-c', 'mkdir -p artifacts/0; touch artifacts/0/shop.deb artifacts/0.attributes'],
    outputs: ['artifacts'],
    labels: {
      'gitlab.job': '4711',
      'gitlab.project': 'https://git.example/shop/storefront',
      'gitlab.commit': 'c0ffee42'.repeat(5),
      'gitlab.author': HOSTILE,
    },
  });
  return (await team.jobs.wait(id)).id;
}

type Data = Readonly<Record<'shop' | 'parent' | 'failed' | 'retried' | 'inChild' | 'ofServer', string>>;

export const area: Area<Data> = {
  async seed(site) {
    const key = { key: 'PAYMENT_KEY', value: PAYMENT_KEY, private: true };
    await site.team.pipelines.changeSettings({ project: 'shop', setVariables: [key] });
    const parent = await start(site, WITH_CHILD);
    // The first job of a pipeline on a new cluster waits longer, which would fill the timeline of the shop.
    await waitUntil('a first job', async () => (await site.admin.pipelines.get(parent)).counts.success > 0 || null);
    const shop = await start(site, SHOP_FILES);
    await Promise.all([until(site, shop, 'failed'), until(site, parent, 'success')]);
    return {
      shop,
      parent,
      failed: await jobOf(site, shop, 'checkout-e2e'),
      retried: await jobOf(site, parent, HOSTILE),
      inChild: await jobOf(site, parent, 'search > query'),
      ofServer: await submitAsServer(site),
    };
  },
  pages: ({ shop, parent, failed, retried, inChild, ofServer }) => [
    { name: 'pipelines', path: 'pipelines', text: 'Add gift cards to the checkout' },
    { name: 'pipeline', path: `pipelines/${shop}`, text: 'The critical path' },
    { name: 'pipeline-graph', path: `pipelines/${shop}?tab=graph`, text: 'staging' },
    { name: 'pipeline-tree', path: `pipelines/${shop}?tab=tree`, text: 'staging' },
    { name: 'pipeline-child', path: `pipelines/${parent}`, text: 'search > query' },
    { name: 'pipeline-job', path: `jobs/${failed}?tab=definition`, text: 'Bearer ${PAYMENT_KEY}' },
    { name: 'pipeline-job-artifacts', path: `jobs/${failed}?tab=artifacts`, text: 'Report: junit' },
    { name: 'pipeline-job-hostile', path: `jobs/${retried}?tab=definition`, text: 'NOTE' },
    { name: 'pipeline-job-in-child', path: `jobs/${inChild}?tab=definition`, text: 'search > index' },
    { name: 'server-job', path: `jobs/${ofServer}?tab=definition`, text: 'Job #4711' },
    { name: 'server-job-artifacts', path: `jobs/${ofServer}?tab=artifacts`, text: /^shop\.deb$/ },
  ],
  tests: {
    async 'leads from a failed test to its job as the author wrote it'({ data, page, open }) {
      await open(`pipelines/${data.shop}`);
      const failure = page.getByRole('row').filter({ hasText: 'subtracts a gift card' });
      await failure.getByText('expected a total of 42.50').waitFor();
      await failure.getByRole('link', { name: 'checkout-e2e' }).click();
      await page.getByRole('link', { name: 'Definition' }).click();
      await page.getByRole('row', { name: 'PAYMENT_KEY private' }).waitFor();
      await page.getByRole('link', { name: 'build-api' }).waitFor();
      await page.getByText('Ada', { exact: true }).waitFor();
      await page.locator('a[href^="https://git.example/shop/storefront/commit/"]').waitFor();
      expect(await page.innerText('main')).not.toContain('"stdin"');
      await page.getByText('Generated spec').click();
      expect(await page.innerText('main')).toContain('"stdin"');
      expect(await page.content()).not.toContain(PAYMENT_KEY);
    },

    async 'downloads the artifacts without the files of the cluster'({ data, page, open }) {
      await open(`jobs/${data.failed}?tab=artifacts`);
      const button = page.getByRole('link', { name: 'Download all: Artifacts' });
      const [download] = await Promise.all([page.waitForEvent('download'), button.click()]);
      const input = readFileSync(await download.path());
      expect(execFileSync('tar', ['-tf', '-'], { input, encoding: 'utf8' })).toBe('dist/\ndist/app.js\n');
      expect(await page.locator('td.cell-main').allInnerTexts()).toEqual(['dist/', 'dist/app.js', 'junit.xml']);
    },

    async 'shows the same times for a retried job on every page'({ site, data, page, open }) {
      const { submittedAt, attempts } = await site.team.jobs.get(data.retried);
      const between = (from?: string | null, to?: string | null) =>
        formatShortDuration(Date.parse(to!) - Date.parse(from!));
      const duration = between(attempts[1]?.startedAt, attempts[1]?.endedAt);
      const waited = between(submittedAt, attempts[0]?.startedAt);
      const textOf = (selector: string, hasText = HOSTILE) => page.locator(selector, { hasText }).first().innerText();
      await open(`jobs/${data.retried}`);
      expect(await textOf('.facts > div', 'Duration')).toContain(duration);
      expect(await textOf('.facts > div', 'Waited')).toContain(waited);
      await open(`pipelines/${data.parent}`);
      expect(await textOf('.stages .card')).toContain(duration);
      expect(await textOf('.timeline-row')).toContain(duration);
      expect(await textOf('.timeline-row')).toContain(waited);
      await open(`pipelines/${data.parent}?tab=graph`);
      expect(await textOf('.graph .card')).toContain(duration);
      await open(`pipelines/${data.parent}?tab=tree`);
      expect(await textOf('.tree ul .tree-row')).toContain(duration);
      await open(`jobs?group=${data.parent}`);
      expect(await textOf('tbody tr')).toContain(duration);
    },

    async 'plays, retries and cancels'({ site, page, open, act }) {
      const id = await start(site, { '.gitlab-ci.yml': WITH_GATE });
      const migrate = async () => (await site.admin.pipelines.jobs(id)).items[0];
      await open(`pipelines/${id}`);
      await act('Cancel', { command: `quorate pipeline cancel ${id}` });
      await until(site, id, 'canceled');
      await page.getByRole('button', { name: 'Retry', exact: true }).first().waitFor();
      await site.team.pipelines.resume(id, { reopen: true });
      const command = `quorate pipeline play migrate ${id} --detach --variable CODE=7`;
      await page.getByRole('button', { name: 'Play', exact: true }).click();
      await page.getByRole('dialog').getByText('<b>Sure?</b>').waitFor();
      await page.keyboard.press('Escape');
      await act('Play', { fields: { Variables: 'CODE=7' }, command });
      await page.getByText('failed with exit code 7').waitFor();
      const { finishedAt } = (await migrate()) ?? {};
      await act('Retry', { command: /quorate pipeline retry/ });
      await waitUntil(
        'the job to fail again',
        async () => ![null, finishedAt].includes((await migrate())?.finishedAt) || null,
      );
      // A page that still shows the first failure would close the next dialog when it learns of the retry.
      await until(site, id, 'failed');
      await open(`pipelines/${id}`);
      await act('Retry failed jobs', { command: /quorate pipeline retry/ });
      await until(site, id, 'manual');
      await page.getByRole('button', { name: 'Play', exact: true }).waitFor();
    },
  },
  adminTests: {
    async 'resumes a pipeline whose token was revoked'({ site, page, open, act }) {
      const { token, id: tokenId } = await site.admin.tokens.create({ name: 'leaver', scopes: ['admin'] });
      const id = await start(site, { '.gitlab-ci.yml': 'load-test: { script: [sleep 600] }' }, token);
      await waitUntil('the first job', async () => (await site.admin.jobs.list({ group: id })).items[0] ?? null);
      await site.admin.tokens.revoke(tokenId);
      await open(`pipelines/${id}`);
      await page.getByText('The pipeline cannot advance').waitFor();
      await act('Resume', { command: `quorate pipeline resume ${id}` });
      expect(await site.admin.pipelines.get(id)).toMatchObject({ status: 'running', problem: null });
      await site.admin.pipelines.cancel(id);
    },
  },
};
