import { readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { clearReports, jsonOf, writeReports } from '../../../../../layers/test-runs/run/reports/write-reports.ts';
import { readJunit } from '../../../../../layers/test-runs/run/results/read-junit.ts';
import type { CaseReport } from '../../../../../src/testing/report.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';
import { BATCH, caseOf, EACH_VERDICT, failure, PASS, runOf } from '../results/report-builders.ts';

async function written(cases: readonly CaseReport[]) {
  const { path: folder } = await projectFolder({ 'notes.txt': 'mine' });
  const targets = { folder, junit: join(folder, 'ci/all.xml'), allure: true };
  await clearReports(targets);
  const page = await writeReports(runOf(cases, [BATCH, { ...BATCH, startMs: 1500, endMs: 2000 }]), targets);
  return { ...targets, page, read: (name: string): string => readFileSync(join(folder, name), 'utf8') };
}

describe('JUnit XML', () => {
  it('has each case once, and only failed ones as failures', async () => {
    const { junit, read } = await written([...EACH_VERDICT, { ...caseOf('adds', 'passed', PASS), pool: 'arm' }]);
    expect((await readJunit(junit)).cases).toMatchObject([
      { suite: 'cart', name: 'adds', status: 'passed', ms: 20 },
      { status: 'failed', output: 'at first', earlier: [{ output: 'at second' }] },
      { status: 'passed', earlier: [{ output: 'at late' }] },
      { status: 'skipped', message: 'quarantined: known' },
      { status: 'skipped', message: 'no printer' },
      { status: 'skipped', message: 'not run: the run ended before this test had a result' },
      { suite: 'cart', name: 'adds [arm]' },
    ]);
    expect(read('junit.xml')).toContain('name="cart" tests="6" failures="1" errors="0" skipped="3" time="0.100"');
    expect(read('junit.xml')).toContain('<flakyFailure message="late" type="failure"><stackTrace>');
  });

  it('can hold any characters', async () => {
    const { junit } = await written([caseOf('<"名🙂&\n\0\ud800\uffff', 'failed', failure('no', '\x1b[31m]]>\x1b[0m'))]);
    expect((await readJunit(junit)).cases).toMatchObject([
      { name: '<"名🙂&\n\\u0000\\ud800\\uffff', output: 'no\n]]>' },
    ]);
  });
});

it.each([0, 500])('writes JSON with %i cases of each verdict', async (count) => {
  const { path: folder } = await projectFolder({});
  const run = runOf(Array.from({ length: count }, () => EACH_VERDICT).flat());
  expect(await writeReports(run, { folder, junit: null, allure: false })).toBe(join(folder, 'report.html'));
  expect(readdirSync(folder)).toEqual(['junit.xml', 'report.html', 'results.json']);
  expect(JSON.parse(readFileSync(join(folder, 'results.json'), 'utf8'))).toEqual(jsonOf(run));
  expect(jsonOf(run).counts).toMatchObject({ total: 6 * count, flaky: count, notRun: count });
});

it('gives Allure all attempts, and the deciding one as the latest', async () => {
  const failsLater = caseOf('ships', 'flaky', PASS, { ...failure('late'), batch: 1 });
  const { folder, read } = await written(EACH_VERDICT.with(2, failsLater));
  const results = readdirSync(join(folder, 'allure-results'))
    .map((name) => JSON.parse(read(`allure-results/${name}`)) as { start: number; historyId: string; status: string })
    .sort((a, b) => a.start - b.start);
  const tests = [...Map.groupBy(results, ({ historyId }) => historyId).values()];
  expect(tests.map((own) => own.map(({ status }) => status).join()).join(' ')).toBe(
    'passed failed,failed skipped skipped failed,passed skipped',
  );
  expect(tests[4]?.[1]).toMatchObject({
    fullName: 'cart#ships',
    statusDetails: { flaky: true },
    labels: expect.arrayContaining([
      { name: 'host', value: 'ash' },
      { name: 'thread', value: '1' },
    ]),
  });
});

describe('files and repeated executions', () => {
  const attachments = ['a.zip', 'a-diff.png', 'lost.txt', 'a|b', '../outside'].map((path) => ({ name: path, path }));
  const cases = [
    { ...caseOf('draws', 'failed', { ...failure('no'), attachments }), file: 'cart.py', selector: ['-k', 'a b'] },
    caseOf('adds', 'passed', PASS, { ...PASS }),
    caseOf('mails', 'quarantined', failure('known', '[[ATTACHMENT|notes.txt]]')),
  ];
  const run = runOf(cases, [{ ...BATCH, attachments: [{ name: 'page', path: 'b.html' }] }]);
  const write = async (inCheckout?: string) => {
    const { path } = await projectFolder({
      'out/a.zip': 'zip',
      'out/a-diff.png': 'png',
      'out/b.html': 'html',
      outside: '',
    });
    const folder = join(path, 'out');
    await writeReports(run, { folder, junit: null, allure: true, checkout: inCheckout && join(path, inCheckout) });
    return { folder, read: (name: string): string => readFileSync(join(folder, name), 'utf8') };
  };

  it('are in JUnit XML as GitLab and Jenkins read them', async () => {
    const gitlab = await write('.');
    const other = await write();
    expect(gitlab.read('junit.xml').match(/(?<=\[\[ATTACHMENT\|).*?(?=]])/g)).toEqual([
      'out/a-diff.png',
      'out/a.zip',
      'out/lost.txt',
    ]);
    expect(other.read('junit.xml')).toContain(`<system-out>[[ATTACHMENT|${other.folder}/a-diff.png]]\n`);
    expect(other.read('junit.xml')).toContain('<testcase classname="cart" name="draws" file="cart.py"');
  });

  it('are in the JSON', () => {
    expect(jsonOf(run).cases.slice(0, 2)).toEqual([
      cases[0],
      { ...cases[1], attempts: [PASS, { ...PASS, repeat: true }] },
    ]);
  });

  it('are copied for Allure, which gets no retry of a passed test', async () => {
    const { folder, read } = await write();
    const texts = (kind: string): readonly string[] =>
      readdirSync(join(folder, 'allure-results'))
        .filter((name) => name.includes(kind))
        .map((name) => read(`allure-results/${name}`))
        .sort();
    expect(texts('-result').length).toBe(3);
    expect(texts('-attachment')).toEqual(['html', 'png', 'zip']);
    expect(JSON.parse(texts('-result').find((text) => text.includes('draws')) ?? '')).toMatchObject({
      parameters: [{ name: 'selector', value: "-k 'a b'" }],
      attachments: [{ name: 'a.zip' }, { type: 'image/png' }],
    });
    expect(JSON.parse(texts('-container').join())).toMatchObject({
      children: { length: 3 },
      afters: [{ attachments: [{ name: 'page', type: 'application/octet-stream' }] }],
    });
  });
});

describe('clearReports', () => {
  it('removes the reports and nothing else', async () => {
    const targets = await written(EACH_VERDICT);
    await clearReports(targets);
    expect(readdirSync(targets.folder, { recursive: true })).toEqual(['ci', 'notes.txt']);
  });

  it('keeps a link, and empties its target', async () => {
    const targets = await written(EACH_VERDICT);
    const junit = join(targets.folder, 'link.xml');
    symlinkSync(targets.junit, junit);
    await clearReports({ ...targets, junit });
    expect(targets.read('link.xml')).toBe('');
  });

  it.each([
    ['ci', 'it is a folder'],
    ['notes.txt', 'is not a JUnit report'],
    ['notes.txt/a.xml', 'cannot be written'],
  ])('rejects --junit %s', async (name, why) => {
    const targets = await written([]);
    await expect(clearReports({ ...targets, junit: join(targets.folder, name) })).rejects.toThrow(why);
    expect(targets.read('notes.txt')).toBe('mine');
  });
});
