import { globSync, readFileSync, utimesSync } from 'node:fs';
import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { openHistory } from '../../../../layers/test-runs/run/history/open-history.ts';
import type { TestRunEvent } from '../../../../layers/test-runs/run/results/run-report.ts';
import { Scheduler } from '../../../../src/testing/scheduler.ts';
import type { CaseResult, Test } from '../../../../src/testing/test.ts';
import { startHere } from '../../../support/command-line/command-here.ts';
import { projectFolder } from '../../../support/workloads/project-folder.ts';

const CASE: Test = { id: 'k.py::a', suite: 'K', name: 'a', group: 'k.py' };
const FILE: Test = { ...CASE, id: 'k.py', name: null };
const FAILED = '<failure/>';

const day = (number: number): string => `2020-01-0${number}T00:00:00.000Z`;
const junit = (number: number, a = '', ab = ''): string => `<testsuite name="K" timestamp="${day(number)}">
  <testcase name="a" time="${number}">${a}</testcase>
  <testcase name="ab" time="0.5">${ab}</testcase>
  <testcase name="c"><skipped/></testcase>
</testsuite>`;

async function setUp(files: Readonly<Record<string, string>> = {}) {
  const { path } = await projectFolder(files);
  const env = { XDG_CACHE_HOME: join(path, 'cache') };
  const events: TestRunEvent[] = [];
  const tests = (...args: readonly string[]) =>
    startHere(['tests', ...args, '--local', '--suite', 's', '--branch', 'main'], env).ended;
  const json = async (...args: readonly string[]) =>
    ((await tests(...args, '--json')).stdout.match(/.+/g) ?? []).map((line) => JSON.parse(line) as unknown);
  const open = (branch = 'main') =>
    openHistory({ client: null, env, onEvent: (event) => events.push(event) }, { suite: 's', branch });
  return { path, events, tests, json, open };
}

/** @param statuses of the attempts in each pool. The case takes 10 ms of the time of the test */
function reportOf(test: Test, ms: number, statuses: Readonly<Record<string, readonly CaseResult['status'][]>>) {
  const scheduler = new Scheduler({ tests: [test], pools: Object.keys(statuses) });
  for (const [pool, own] of Object.entries(statuses)) {
    const worker = { id: pool, machine: pool, pool };
    scheduler.join(worker);
    for (const status of own) {
      const results = new Map([[test.id, { ms, cases: [{ suite: 'K', name: 'a', status, ms: 10 }] }]]);
      scheduler.finish(scheduler.next(worker, 0) ?? expect.unreachable(), { end: 'exited', results }, ms);
    }
  }
  return { ...scheduler.report(), startedAt: day(9) };
}

describe('quorate tests import', () => {
  it('counts each file once, and skips other XML in a folder', async () => {
    const { path, json, tests } = await setUp({ '1.xml': junit(1), 'a/copy.xml': junit(1), 'pom.xml': '<project/>' });
    expect(await json('import', path)).toEqual([
      { suite: 's', branch: 'main', files: 1, cases: 2, duplicates: 1, problems: [expect.stringContaining('pom.xml')] },
    ]);
    expect((await tests('import', path)).stdout).toBe(
      '0 results of 0 files added to s (branch main) on this machine; 2 files imported before\n',
    );
    expect(await json('history', 'K#a')).toEqual([{ name: 'K#a', at: day(1), pool: '', passed: true, ms: 1000 }]);
  });

  it('skips a link to a missing file in a folder', async () => {
    const { path, json } = await setUp({ '1.xml': junit(1) });
    await symlink('gone', join(path, 'link.xml'));
    expect(await json('import', path)).toMatchObject([{ files: 1, problems: [expect.stringContaining('link.xml')] }]);
  });

  it('does not count results that are too old to be kept', async () => {
    const old = '<testsuite timestamp="2019-01-01T00:00:00Z"><testcase name="removed"/></testsuite>';
    const { path, json } = await setUp({ '1.xml': junit(1), '2.xml': junit(2, '<flakyFailure/>'), 'old.xml': old });
    expect(await json('import', path)).toMatchObject([{ files: 3, cases: 4 }]);
  });

  it.each([
    ['cut.xml', 2],
    ['missing.xml', 1],
  ])('imports nothing if %s is named', async (name, code) => {
    const { path, tests } = await setUp({ '1.xml': junit(1), 'cut.xml': junit(2).slice(0, -20) });
    const result = await tests('import', join(path, '1.xml'), join(path, name));
    expect(result).toMatchObject({ code, stderr: expect.stringContaining(name) });
    expect(await tests('flaky')).toMatchObject({ code: 5, stderr: expect.stringContaining('no history of s') });
  });
});

describe('quorate tests', () => {
  it('shows durations and attempts', async () => {
    const { path, tests, json } = await setUp({ '1.xml': junit(1), '2.xml': junit(2, '<flakyFailure time="9"/>') });
    await tests('import', path);
    const slowest = await tests('slowest', '--limit', '1');
    expect(slowest.stdout.replaceAll(/ +/g, ' ')).toBe(`MEDIAN P90 RUNS LAST RUN TEST\n1s 2s 2 ${day(2)} K#a\n`);
    expect(await json('slowest')).toMatchObject([{ medianMs: 1000 }, { medianMs: 500 }]);
    expect(await json('flaky')).toMatchObject([{ name: 'K#a', runs: 2, flakyRuns: 1, attempts: 3, failures: 1 }]);
    expect(await json('history', 'K#a')).toMatchObject([{ ms: 2000 }, { ms: 9000, passed: false }, { ms: 1000 }]);
    expect(await json('history', 'ab')).toMatchObject([{ name: 'K#ab' }, { name: 'K#ab' }]);
    expect((await tests('history', 'other')).code).toBe(5);
  });

  it('distinguishes a flaky test from one that was repaired', async () => {
    const runs = [junit(1, FAILED, FAILED), junit(2, FAILED), junit(3, '', FAILED), junit(4)];
    const { path, tests, json } = await setUp(Object.fromEntries(runs.map((xml, at) => [`${at}.xml`, xml])));
    await tests('import', path);
    expect(await json('flaky')).toMatchObject([{ name: 'K#ab', flakyRuns: 0, failures: 2 }]);
  });

  it('does not call a test flaky that always fails in one pool', async () => {
    const { open, json } = await setUp();
    const history = await open();
    const report = reportOf(CASE, 10, { x: ['failed'], y: ['passed'] });
    for (const number of [1, 2, 3, 4]) await history.record({ ...report, startedAt: day(number) });
    expect(await json('slowest')).toMatchObject([{ attempts: 8, failures: 4 }]);
    expect(await json('flaky')).toEqual([]);
  });
});

describe('openHistory', () => {
  it.each([
    [CASE, 10],
    [CASE, 30],
    [FILE, 30],
  ])('returns each attempt of %j once, with its %i ms', async (test, ms) => {
    const { open } = await setUp();
    await (await open()).record(reportOf(test, ms, { '': ['failed', 'passed'] }));
    const at = Date.parse(day(9));
    expect((await open()).samplesOf(test)).toMatchObject([false, true].map((passed) => ({ at, ms, passed })));
  });

  it('uses imported cases of the default branch until the branch has run the test', async () => {
    const { path, tests, open } = await setUp({ '1.xml': junit(1, '', FAILED) });
    await tests('import', path);
    const history = await open('new');
    expect(history.samplesOf(CASE)).toMatchObject([{ ms: 1000, passed: true }]);
    expect(history.samplesOf(FILE)).toMatchObject([{ ms: 1500, passed: false }]);
    await history.record(reportOf(CASE, 10, { '': ['passed'] }));
    const { samplesOf } = await open('new');
    expect(samplesOf(CASE)).toMatchObject([{ ms: 10 }]);
    expect(samplesOf({ ...CASE, name: 'ab' })).toMatchObject([{ ms: 500 }]);
  });

  it('removes expired files, but not those of a newer format', async () => {
    const newer = 'cache/quorate/test-history/v2/a/b';
    const { path, tests, open } = await setUp({ '1.xml': junit(1), [newer]: 'new' });
    const stored = () => globSync(join(path, 'cache/quorate/test-history/*/*/*'));
    await tests('import', path);
    for (const file of stored()) utimesSync(file, 0, 0);
    const history = await open();
    expect(history.samplesOf(CASE)).toEqual([]);
    await history.record(reportOf(CASE, 10, { '': ['passed'] }));
    expect(stored().length).toBe(2);
    expect(readFileSync(join(path, newer), 'utf8')).toBe('new');
  });

  it('reports an event and continues if the history cannot be read', async () => {
    const { open, events } = await setUp({ cache: 'not a folder' });
    expect((await open()).samplesOf(CASE)).toEqual([]);
    expect(events).toEqual([{ kind: 'historyFailed', operation: 'read', reason: expect.stringContaining('ENOTDIR') }]);
  });
});
