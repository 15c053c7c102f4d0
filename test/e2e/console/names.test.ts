import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { stripVTControlCharacters } from 'node:util';
import type { Argument, Command } from 'commander';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { kindOfFlag, kindOfOperand } from '../../../node/cli/commands/program/id-words.ts';
import { buildProgram, runCommand } from '../../../node/cli/run-program.ts';
import { OBJECT_KINDS, type ObjectKind } from '../../../src/base/object-names.ts';
import { targetEvent } from '../../layers/bazel/rules/result-events.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { answerProblem } from '../../support/command-line/fake-api.ts';
import { fakeContext, FakeTerminal } from '../../support/command-line/fake-terminal.ts';
import type { Role, Site } from '../../support/console/area.ts';
import { launchBrowser, logIn, openTab } from '../../support/console/browser.ts';
import { MACHINE_FLAGS, openSite } from '../../support/console/site.ts';
import { needs } from '../../support/needs/needs.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { publish } from './areas/builds.ts';
import { start } from './areas/pipelines.ts';

/** Who sees the objects of a kind, with which command, and in which area of the console. */
const PLACES: Readonly<Record<ObjectKind, readonly [Role, list: string, area: string]>> = {
  job: ['team', 'job list', 'jobs'],
  group: ['team', 'group list', 'groups'],
  pipeline: ['team', 'pipeline list', 'pipelines'],
  'test run': ['team', 'tests list', 'tests'],
  build: ['team', 'build list', 'builds'],
  runner: ['admin', 'runner list', 'machines'],
  member: ['admin', 'cluster status', 'members'],
  token: ['admin', 'token list', 'tokens'],
};
const SLOT = '{}';

function sampleFor(operand: Argument): string {
  return operand.name().includes('PORT') ? '8080' : 'x';
}

/** Each operand and flag that takes an id, in a command line that is otherwise complete. */
function* usesOf(command: Command, path: readonly string[]): Generator<[ObjectKind | undefined, string[]]> {
  for (const child of command.commands) yield* usesOf(child, [...path, child.name()]);
  const operands = command.registeredArguments;
  const needed = operands.filter((one) => one.required || one.name() === 'COMMAND');
  const words = [...path, ...(path.join(' ') === 'schedule create' ? ['--cron', '@daily'] : [])];
  const id = operands.find((one) => one.name() === 'ID');
  if (id)
    yield [
      kindOfOperand(id),
      [...words, ...operands.flatMap((one) => (one === id ? SLOT : needed.includes(one) ? sampleFor(one) : []))],
    ];
  for (const flag of command.options) {
    const kind = kindOfFlag(flag);
    if (kind) yield [kind, [...words, flag.long ?? '', SLOT, ...needed.map(sampleFor)]];
  }
}

describe('whatever is shown can be typed', needs('chromium'), () => {
  const cluster = useCluster({ size: 1, flags: [...MACHINE_FLAGS, '--label', 'host=anvil'] });
  const uses = [
    ...usesOf(
      buildProgram(fakeContext(), () => undefined),
      [],
    ),
  ];
  const pages = {} as Record<Role, Page>;
  let objects: Readonly<Record<ObjectKind, readonly [id: string, name?: string]>>;
  let browser: Browser;
  let site: Site;

  beforeAll(async () => {
    [browser, site] = await Promise.all([launchBrowser(), openSite(cluster())]);
    const { admin, team } = site;
    const project = 'shop';
    const build = randomUUID();
    await publish(site, build, [targetEvent('//cart')]);
    const worker = (await admin.runners.list()).find((one) => one.worker !== undefined);
    objects = {
      job: [(await team.jobs.submit({ project, name: 'compile', command: ['true'] })).id, 'compile'],
      group: [(await team.groups.create({ project, name: 'nightly' })).id, 'nightly'],
      pipeline: [await start(site, { '.gitlab-ci.yml': 'x: { script: ["true"] }' }), 'shop#1'],
      'test run': [(await team.testRuns.create({ project, key: 'one', suite: 'unit' })).id],
      build: [build],
      runner: [worker?.id ?? '', worker?.worker?.name ?? ''],
      member: [(await admin.cluster.get()).node, 'anvil'],
      token: [(await admin.tokens.create({ name: 'deployer', scopes: ['jobs:read'] })).id, 'deployer'],
    };
    for (const role of ['admin', 'team'] as const) {
      pages[role] = (await openTab(browser)).page;
      await logIn(pages[role], site.url, site.tokens[role]);
    }
  });
  afterAll(() => browser?.close());

  /** Forwards reads, and refuses the first request that has the full id. So no command waits or changes anything. */
  async function stopAt(id: string): Promise<{ readonly url: string; readonly reached: string[] }> {
    const reached: string[] = [];
    const server = createServer((request, response) => {
      const { url = '', method, headers } = request;
      void readText(request).then(async (body) => {
        const hasId = (url + body).includes(id);
        if (hasId) reached.push(url);
        if (hasId || method !== 'GET') return answerProblem(response, 409, 'wrongState');
        const answer = await fetch(site.url + url, { headers: { authorization: headers.authorization ?? '' } });
        return response
          .writeHead(answer.status, { 'content-type': answer.headers.get('content-type') ?? '' })
          .end(await answer.text());
      });
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, reached };
  }

  it('knows the kind of each operand', () => {
    expect(new Set(uses.map(([kind]) => kind))).toEqual(new Set(OBJECT_KINDS));
  });

  it.for(OBJECT_KINDS)('the name and the id of a %s', async (kind) => {
    const [role, list, area] = PLACES[kind];
    const [id, name] = objects[kind];
    const env = { QUORATE_URL: site.url, QUORATE_TOKEN: site.tokens[role] };
    const page = pages[role];
    const path = `/ui/${area}${kind === 'member' || kind === 'token' ? '' : `/${id}`}`;
    const wordsIn = (text: string): string[] =>
      text
        .split(/[\s(),:=]+/)
        .filter((word) => word === name || (word.includes(id.slice(-6)) && !word.startsWith('/ip4/')));

    const context = fakeContext(env, new FakeTerminal({ columns: 1000, rows: 1000 }));
    await runCommand(context, list.split(' '));
    const inTerminal = wordsIn(stripVTControlCharacters(context.terminal.written));
    const short = kind === 'token' ? id : id.slice(-8);
    const both = new Set([short, name ?? short]);
    // The name of a pipeline is unique.
    expect(new Set(kind === 'pipeline' ? [short, ...inTerminal] : inTerminal)).toEqual(both);
    expect((await startHere(list.split(' '), env).ended).stdout).toContain(id);
    const offered = wordsIn((await startHere(['completion', 'bash', '--ids', kind], env).ended).stdout);
    expect(new Set(offered)).toEqual(both);

    await page.goto(site.url + path);
    for (const word of both) await page.locator('main').getByText(word).first().waitFor({ state: 'attached' });
    const shown = new Set([...both, ...wordsIn(await page.locator('main').innerText())]);

    const lines = uses.flatMap(([taken, words]) => (taken === kind ? [words] : []));
    if (role === 'team') lines.push(['status', '--tree', SLOT]);
    const { url, reached } = await stopAt(id);
    await page.getByRole('button', { name: 'Go to' }).click();
    for (const word of shown) {
      await page.locator('dialog input').fill(word);
      for (const line of lines) {
        const args = line.map((one) => (one === SLOT ? word : one));
        const { stderr } = await startHere(args, { ...env, QUORATE_URL: url }).ended;
        expect.soft(reached.splice(0), `${args.join(' ')}: ${stderr}`).not.toEqual([]);
      }
      const href = kind === 'job' && word === name ? `/ui/jobs?search=${name}` : path;
      await page.locator(`dialog a[href^="${href}"]`).first().waitFor();
    }
  });

  it('opens an address with a short id, and keeps its parameters', async () => {
    const [id] = objects.job;
    await pages.team.goto(`${site.url}/ui/jobs/${id.slice(-8)}?tab=definition`);
    await pages.team.waitForURL(`${site.url}/ui/jobs/${id}?tab=definition`);
    await pages.team.goto(`${site.url}/ui/groups/${id.slice(-8)}`);
    await pages.team.getByText('No group has this ID').waitFor();
  });

  it('shows the number of a pipeline on the overview', async () => {
    await pages.team.goto(`${site.url}/ui/`);
    await pages.team.getByRole('link', { name: /^shop#1/ }).waitFor();
  });

  it('opens a short id also if Enter comes before the result', async () => {
    const [id] = objects.group;
    await pages.team.goto(`${site.url}/ui/`);
    await pages.team.getByRole('button', { name: 'Go to' }).click();
    await pages.team.keyboard.type(`${id.slice(-8)}\n`);
    await pages.team.waitForURL(`**/groups/${id}`);
  });

  it('filters the jobs of the console by the name and the short id of a group', async () => {
    const [group] = objects.group;
    await site.team.jobs.submit({ project: 'shop', group, name: 'in-the-group', command: ['true'] });
    for (const text of ['nightly', group.slice(-8)]) {
      await pages.team.goto(`${site.url}/ui/jobs?group=${text}`);
      await pages.team.getByText('in-the-group').waitFor();
      expect(await pages.team.getByText('compile').count()).toBe(0);
    }
  });

  it('finds nothing of other projects, and filters by a runner that the team cannot list', async () => {
    const env = { QUORATE_URL: site.url, QUORATE_TOKEN: site.tokens.team };
    const { id } = await site.admin.jobs.submit({ project: 'other', name: 'compile', command: ['true'] });
    expect(await startHere(['status', id.slice(-8)], env).ended).toMatchObject({ code: 4 });
    expect(await startHere(['wait', 'compile'], env).ended).toMatchObject({ code: 0 });
    const job = await site.team.jobs.get(objects.job[0]);
    const listed = await startHere(['jobs', '--runner', job.attempts[0]?.runner.slice(-8) ?? ''], env).ended;
    expect(listed.stdout).toContain(job.id);
    expect((await startHere(['jobs', '--runner', 'anvil'], env).ended).stderr).toContain('--runner takes an ID');
    expect((await site.admin.audit.list({ object: objects.runner[0].slice(-8) })).items).not.toEqual([]);
  });
});
