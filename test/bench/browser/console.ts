import assert from 'node:assert/strict';
import type { Browser, CDPSession, Page } from 'playwright-core';
import { sleep } from '../../../src/async/sleep.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { launchBrowser, logIn, openTab } from '../../support/console/browser.ts';
import type { TestCluster } from '../../support/nodes/cluster.ts';
import { formatNumber } from '../support/figures.ts';
import { withCluster } from '../support/measured-cluster.ts';
import { median } from '../support/statistics.ts';
import type { BenchRun, Table } from '../support/table.ts';
import { SimulatedFleet, untilReady } from '../workers/simulated-fleet.ts';

const BATCH = 1_000;
const PATIENCE_MS = 600_000;
const SCROLLED_FRAMES = 240;
const EVENT_PAUSE_MS = 200;
const EVENT_JOBS = 10;
const ON_FLEET = { command: ['true'], constraints: ['fleet == console'] };

interface View {
  readonly title: string;
  readonly path: string;
  /** A selector that matches once its data is shown. */
  readonly shown: string;
  /** The time ends with the first frame that has `shown`, a CSS selector, although more is being loaded. */
  readonly isPartial?: true;
}

interface Scene {
  readonly browser: Browser;
  readonly url: string;
  readonly token: string;
}

/** One member with 100,000 jobs, 1,000 simulated workers and a long log, seen in Chromium with an empty cache. */
export const consolePages: Table = {
  name: 'console',
  heading: 'The console',
  columns: [
    'page',
    'transferred',
    'until its data is shown',
    'longest frame while scrolling',
    'heap while events arrive',
  ],
  measure: (run) =>
    withCluster(run, { size: 1, flags: [] }, async (cluster) => {
      const workers = run.size('simulated', 1_000);
      const client = await cluster.client(cluster.node(0));
      const log = await writeLog(client, run.scaled(1_000_000));
      using _fleet = await SimulatedFleet.start(cluster, { name: 'console', workers, cpu: 4, jobMs: 500 });
      await untilReady(cluster.node(0).api, 'console', workers);
      await runGroup(cluster, client, run.scaled(80_000));
      const group = await runGroup(cluster, client, run.scaled(20_000));
      const views: readonly View[] = [
        { title: 'overview', path: '', shown: 'main h2' },
        { title: 'jobs', path: 'jobs', shown: 'main tbody tr' },
        { title: 'machines', path: 'machines', shown: 'main tbody tr' },
        { title: 'group', path: `groups/${group}`, shown: 'main tbody tr' },
        {
          title: 'its timeline, first rows',
          path: `groups/${group}?tab=timeline`,
          shown: 'main .timeline a',
          isPartial: true,
        },
        { title: 'its timeline, complete', path: `groups/${group}?tab=timeline`, shown: 'main .timeline a' },
        { title: 'log', path: `jobs/${log}`, shown: 'main :text("of the long log")' },
      ];
      await using browser = await launchBrowser();
      const scene = { browser, url: (await cluster.urls())[0] ?? '', token: await cluster.adminToken() };
      const rows: string[][] = [];
      for (const view of views) rows.push(await measureView(run, scene, view));
      run.progress(rows.map((row) => row.join(' | ')).join('\n'));
      const heaps = await heapsUnderEvents(scene, views.slice(0, 3), client, run.size('minutes', 2));
      return rows.map((row, at) => [...row, heaps[at] ?? '']);
    }),
};

async function writeLog(client: QuorateClient, lines: number): Promise<string> {
  const { id } = await client.jobs.submit({ command: ['seq', '-f', 'line %.0f of the long log', String(lines)] });
  assert.equal((await client.jobs.wait(id)).state, 'succeeded');
  return id;
}

async function runGroup(cluster: TestCluster, client: QuorateClient, size: number): Promise<string> {
  const { id: group } = await client.groups.create({ name: 'shards' });
  for (let done = 0; done < size; done += BATCH) {
    const length = Math.min(BATCH, size - done);
    const specs = Array.from({ length }, (_, at) => ({ ...ON_FLEET, group, name: `shard ${done + at}` }));
    for (const line of await cluster.node(0).api.submitBatch(specs)) assert('id' in line, JSON.stringify(line));
  }
  await client.groups.close(group);
  await client.groups.wait(group, { signal: AbortSignal.timeout(PATIENCE_MS) });
  return group;
}

/** A tab that has logged in, and has nothing in its cache. */
async function coldTab({ browser, url, token }: Scene): Promise<{ page: Page; tools: CDPSession }> {
  const { page } = await openTab(browser);
  await logIn(page, url, token);
  await page.goto('about:blank');
  const tools = await page.context().newCDPSession(page);
  await tools.send('Network.enable');
  await tools.send('Network.clearBrowserCache');
  return { page, tools };
}

async function measureView(run: BenchRun, scene: Scene, { title, path, shown, isPartial }: View): Promise<string[]> {
  const rounds: { bytes: number; ms: number; frameMs: number }[] = [];
  while (rounds.length < run.rounds) {
    const { page, tools } = await coldTab(scene);
    let bytes = 0;
    tools.on('Network.loadingFinished', ({ encodedDataLength }) => (bytes += encodedDataLength));
    // The page notes the time of its own last change, so that the delays of the driver do not count.
    await page.addInitScript(`new MutationObserver(() => { window.changedAt = performance.now(); })
      .observe(document, { childList: true, subtree: true })`);
    if (isPartial) {
      await page.addInitScript(`new MutationObserver(() => {
        if (document.querySelector('${shown}')) requestAnimationFrame(() => setTimeout(() => { window.shownAt ??= performance.now(); }));
      }).observe(document, { childList: true, subtree: true })`);
    }
    await page.goto(`${scene.url}/ui/${path}`, { waitUntil: 'commit' });
    await page.locator(shown).first().waitFor();
    await page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
    const ms = Number(
      await (await page.waitForFunction(isPartial ? 'window.shownAt' : 'window.changedAt')).jsonValue(),
    );
    rounds.push({ bytes, ms, frameMs: await page.evaluate<number>(LONGEST_FRAME) });
    await page.close();
  }
  return [
    title,
    `${formatNumber(median(rounds.map(({ bytes }) => bytes)) / 1000)} kB`,
    `${formatNumber(median(rounds.map(({ ms }) => ms)))} ms`,
    `${formatNumber(Math.max(...rounds.map(({ frameMs }) => frameMs)))} ms`,
  ];
}

/** Scrolls the tallest element by 100 px in each frame, with a jump to another place in every 40th. */
const LONGEST_FRAME = `(async () => {
  const scrollable = [...document.querySelectorAll('main *')].filter((one) => /auto|scroll/.test(getComputedStyle(one).overflowY));
  const [target] = [document.scrollingElement, ...scrollable].sort((a, b) => b.scrollHeight - a.scrollHeight);
  let [longest, before] = [0, await new Promise(requestAnimationFrame)];
  for (let frame = 0; frame < ${SCROLLED_FRAMES}; frame += 1) {
    target.scrollTop = frame % 40 === 0 ? (target.scrollHeight * frame) / ${SCROLLED_FRAMES} : target.scrollTop + 100;
    const now = await new Promise(requestAnimationFrame);
    [longest, before] = [Math.max(longest, now - before), now];
  }
  return longest;
})()`;

/** The heap of each page after a garbage collection: after a tenth of the time, and at its end. */
async function heapsUnderEvents(scene: Scene, views: readonly View[], client: QuorateClient, minutes: number) {
  if (minutes === 0) return [];
  const tabs: CDPSession[] = [];
  for (const { path } of views) {
    const { page, tools } = await coldTab(scene);
    await tools.send('Network.disable');
    await page.goto(`${scene.url}/ui/${path}`);
    tabs.push(tools);
  }
  const heapsAfter = async (ms: number): Promise<string[]> => {
    for (const end = performance.now() + ms; performance.now() < end; await sleep(EVENT_PAUSE_MS)) {
      await Promise.all(Array.from({ length: EVENT_JOBS }, () => client.jobs.submit(ON_FLEET)));
    }
    return await Promise.all(
      tabs.map(async (tools) => {
        await tools.send('HeapProfiler.collectGarbage');
        return formatNumber((await tools.send('Runtime.getHeapUsage')).usedSize / 1e6, 1);
      }),
    );
  };
  const early = await heapsAfter(minutes * 6_000);
  return (await heapsAfter(minutes * 54_000)).map((late, at) => `${early[at]} → ${late} MB`);
}
