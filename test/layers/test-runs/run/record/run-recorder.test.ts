import { describe, expect, it } from 'vitest';
import { RunSecrets } from '../../../../../layers/test-runs/run/project/run-secrets.ts';
import { recordJUnit } from '../../../../../layers/test-runs/run/record/record-junit.ts';
import { fileEntry } from '../../../../../layers/test-runs/run/record/results-builder.ts';
import { RunRecorder } from '../../../../../layers/test-runs/run/record/run-recorder.ts';
import type { TestCaseView } from '../../../../../layers/test-runs/api/test-run-view.ts';
import { Fault } from '../../../../../src/base/errors.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { QuorateClient } from '../../../../../src/client/client.ts';
import type { TestCaseQuery } from '../../../../../src/client/resources/result-clients.ts';
import { formatName } from '../../../../../src/content/cas/digest.ts';
import { buildTree } from '../../../../../src/content/cas/tree.ts';
import { NO_PROGRESS } from '../../../../../layers/test-runs/rules/test-run.ts';
import type { CaseReport, Verdict } from '../../../../../src/testing/report.ts';
import { setProject } from '../../../../src/builders.ts';
import { digestOf } from '../../../../support/digest-of.ts';
import { waitUntil } from '../../../../support/wait-until.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';
import { FakeBlobs } from '../../../../node/server/http/fake-blobs.ts';
import { FakeCore } from '../../../../node/server/http/fake-core.ts';
import { serve } from '../../../../node/server/http/serving.ts';

const TIMES = { pollMs: 5, updateMs: 5, giveUpMs: 0 };
const SECRET = 'hunter2hunter2';

function caseOf(name: string, verdict: Verdict = 'passed', output = 'wrong sum', attempts = 1): CaseReport {
  const attempt = verdict === 'passed' ? ({ status: 'passed' } as const) : ({ status: 'failed', output } as const);
  const all = Array.from({ length: attempts }, (_, batch) => ({ ...attempt, ms: 1, batch }));
  return { test: name, suite: 'cart', name, pool: '', verdict, attempts: all };
}

async function openCluster(level: 2 | 3 = 3) {
  const core = new FakeCore();
  const blobs = new FakeBlobs();
  core.replica.system({ kind: 'raiseLevel', level: 2 }, { kind: 'raiseLevel', level });
  const { port, ask } = await serve(core, { blobs });
  const client = new QuorateClient({ urls: [`http://127.0.0.1:${port}`] });
  const notices: string[] = [];
  const start = (): RunRecorder => {
    const secrets = new RunSecrets({ KEY: SECRET, QUORATE_MASKED_VARIABLES: 'KEY' }, null);
    return new RunRecorder(
      {
        client,
        secrets,
        onEvent: (event) => {
          if (event.kind === 'notice') notices.push(event.text);
        },
      },
      { suite: 'shop' },
      TIMES,
    );
  };
  const latest = async () => (await client.testRuns.list()).items[0];
  const record = async (cases: readonly CaseReport[], files: Readonly<Record<string, string>> = {}) => {
    const { path: folder } = await projectFolder(files);
    await start().finish({ result: 'failed', written: { report: { cases, batches: [] }, folder } });
    return (await latest())!;
  };
  const casesOf = async (id: string, query: TestCaseQuery = {}): Promise<readonly TestCaseView[]> => {
    const { items, nextCursor } = await client.testRuns.cases(id, query);
    return nextCursor === null ? items : [...items, ...(await casesOf(id, { ...query, cursor: nextCursor }))];
  };
  return { core, blobs, ask, client, notices, start, latest, record, casesOf };
}

describe('a recorded test run', () => {
  it('has its cases while it runs, and a cursor stays valid when they change', async () => {
    const { client, start, latest, casesOf } = await openCluster();
    const recorder = start();
    const cases = ['a', 'b', 'c'].map((name) => caseOf(name));
    recorder.noteResults({ decided: () => ({ cases, batches: [] }), open: () => 1 });
    const { id } = await waitUntil('the cases', async () => {
      const run = await latest();
      return run?.counts.passed === 3 ? run : null;
    });
    expect(await latest()).toMatchObject({ state: 'running', openTests: 1 });
    const { nextCursor } = await client.testRuns.cases(id, { limit: 2 });

    const report = { cases: [caseOf('d'), caseOf('a', 'flaky'), ...cases.slice(1)], batches: [] };
    await recorder.finish({ result: 'passed', written: { report, folder: (await projectFolder({})).path } });
    expect((await casesOf(id, { cursor: nextCursor! })).map(({ name }) => name)).toEqual(['c', 'd']);
    expect((await casesOf(id)).map(({ name }) => name)).toEqual(['a', 'b', 'c', 'd']);
  });

  it('lists each of many cases once, failed ones first, and finds their history', async () => {
    const { client, record, casesOf } = await openCluster();
    const many = Array.from({ length: 12_000 }, (_, at) =>
      caseOf(`case ${at}`, at % 1000 === 999 ? 'failed' : 'passed'),
    );
    const first = await record(many);
    const listed = await casesOf(first.id, { limit: 1000 });
    expect(listed.length).toEqual(many.length);
    expect(new Set(listed.map(({ name }) => name)).size).toEqual(many.length);
    expect(listed[0]).toMatchObject({ name: 'case 999', attempts: [{ output: 'wrong sum' }] });
    expect(await casesOf(first.id, { search: '#case 11998' })).toMatchObject([{ verdict: 'passed' }]);
    const failed = await casesOf(first.id, { verdict: 'failed', output: 'omit' });
    expect(failed.map(({ attempts }) => attempts)).toEqual(Array(12).fill([{ status: 'failed', ms: 1 }]));

    const second = await record([caseOf('case 999')]);
    expect((await client.testRuns.history({ suite: 'shop', case: 'cart#case 999' })).items).toMatchObject([
      { run: second.id, case: { verdict: 'passed' } },
      { run: first.id, case: { verdict: 'failed' } },
    ]);
  });

  it('is named as missing in the history of a case while no reachable member has its results', async () => {
    const { client, blobs, record } = await openCluster();
    const history = () => client.testRuns.history({ suite: 'shop', case: 'cart#a' });
    const first = await record([caseOf('a', 'failed')]);
    const lastCopies = new Map(blobs.stored);
    blobs.stored.clear();
    const second = await record([caseOf('a')]);
    expect(await history()).toMatchObject({ items: [{ run: second.id }], missingRuns: [first.id] });

    for (const bytes of lastCopies.values()) blobs.add(bytes);
    const complete = await history();
    expect(complete.items).toMatchObject([{ run: second.id }, { run: first.id }]);
    expect(complete).not.toHaveProperty('missingRuns');
  });

  it('fails the history of a case while all its copies may be on unreachable members', async () => {
    const { ask, blobs, record } = await openCluster();
    await record([caseOf('a')]);
    blobs.open = () => Promise.reject(new Fault('blobUnavailable', 'the members that have it are unreachable'));
    const answer = await ask('GET', '/v1/test-runs/history?suite=shop&case=cart%23a');
    expect(answer.json()).toMatchObject({ code: 'blobUnavailable' });
  });

  it('shortens a case that is too large, and masks secrets in its name', async () => {
    const { record, casesOf } = await openCluster();
    const { id } = await record([caseOf(`pays[${SECRET}]`, 'failed', '\u0001'.repeat(LIMITS.testOutputLength), 2000)]);
    const [one] = await casesOf(id);
    expect(one?.name).toBe('pays[***]');
    expect(one!.attempts.length + one!.omittedAttempts!).toBe(2000);
  });

  it('serves pages in an origin of their own, other active content as downloads, and no files of the user', async () => {
    const { ask, record } = await openCluster();
    const files = { 'report.html': '<p>', 'attachments/1/a.svg': '<svg/>', 'attachments/1/a.png': 'x', '.env': 'x' };
    const { id, reports } = await record([], files);
    const [page, svg, png, own] = await Promise.all(
      Object.keys(files).map((path) => ask('GET', `/v1/test-runs/${id}/files/${path}`)),
    );
    expect(page?.headers['content-security-policy']).toMatch(
      /^sandbox allow-scripts allow-downloads; default-src 'none'/,
    );
    expect(svg?.headers).toMatchObject({
      'content-type': 'application/octet-stream',
      'content-disposition': 'attachment',
    });
    expect(reports).toEqual(['report.html']);
    expect(png?.headers['content-type']).toBe('image/png');
    expect(own?.status).toBe(404);
  });

  it('keeps its cases without room for the reports, and its result without room for those', async () => {
    const { core, record, casesOf, notices } = await openCluster();
    core.replica.local(setProject('default', { limits: { storageBytes: 200 } }));
    const first = await record([caseOf('a', 'failed')], { 'report.html': 'x'.repeat(1000) });
    expect(first).toMatchObject({ reports: [], problem: expect.stringContaining('the reports are not recorded') });
    expect(await casesOf(first.id)).toHaveLength(1);
    const second = await record([caseOf('b', 'failed')]);
    expect(second).toMatchObject({ state: 'failed', counts: { failed: 1 }, bytes: 0 });
    expect(notices.at(-1)).toContain('some cases are not recorded');
  });

  it('is left out without a notice below level 3', async () => {
    const { record, notices } = await openCluster(2);
    expect(await record([caseOf('a')])).toBeUndefined();
    expect(notices).toEqual([]);
  });

  it.each(['{"suite":1}', 'null', JSON.stringify(caseOf('a', 'failed')), ' '.repeat(LIMITS.testRunChunkBytes + 1)])(
    'reports a chunk that another program has written wrongly (%#)',
    async (text) => {
      const { blobs, client } = await openCluster();
      const { root, directories } = buildTree(
        [fileEntry('cases/passed-000000', digestOf(Buffer.from(text)))],
        digestOf,
      );
      for (const bytes of [text, ...directories.values().map((one) => one.bytes)]) blobs.add(Buffer.from(bytes));
      const progress = { counts: NO_PROGRESS.counts, results: formatName(root) };
      const { id } = await client.testRuns.create({ key: 'k', suite: 's', progress });
      await expect(client.testRuns.cases(id)).rejects.toMatchObject({ code: 'invalidTree' });
    },
  );

  it('cannot pass with a failed case', async () => {
    const { client } = await openCluster();
    const progress = { result: 'passed', counts: { ...NO_PROGRESS.counts, failed: 1 } } as const;
    await expect(client.testRuns.create({ key: 'k', suite: 's', progress })).rejects.toThrow('cannot be `passed`');
  });
});

describe('the JUnit reports of a job', () => {
  const FAILED = '<testcase name="a"><failure/></testcase>';

  async function openJob(...texts: readonly string[]) {
    const cluster = await openCluster();
    const { core, blobs } = cluster;
    const job = core.addJob('succeeded');
    core.stored.set(job.id as never, { ...job, attempts: [{ attempt: 1 } as never] });
    const files = texts.map((text, at) => ({
      path: `out/${at}.xml`,
      hash: blobs.add(Buffer.from(text)),
      size: text.length,
    }));
    return { ...cluster, reports: { project: 'default', job: job.id, name: 'unit', files } };
  }

  it.each([
    ['passed', '<testsuite><testcase name="a"/></testsuite>'],
    ['failed', '<testsuite><testcase name="a"><failure/></testcase></testsuite>'],
    ['incomplete', '<testsuite><testcase name="a"/><testc'],
    ['incomplete', '<testsuite/>'],
    ['incomplete', ''],
  ])('are recorded once as %s (%#)', async (state, text) => {
    const { client, reports } = await openJob(text);
    await Promise.all([recordJUnit(client, reports), recordJUnit(client, reports)]);
    expect((await client.testRuns.list({ job: reports.job })).items).toMatchObject([{ state, reports: ['out_0.xml'] }]);
  });

  it.each([
    [500, 'the reports are not recorded', 1],
    [1, 'the cases are not recorded', 0],
  ])('keep their result if the project has room for only %d bytes', async (storageBytes, problem, cases) => {
    const { core, client, reports, casesOf } = await openJob(`<testsuite>${FAILED}</testsuite>${' '.repeat(1000)}`);
    core.replica.local(setProject('default', { limits: { storageBytes } }));
    const run = await recordJUnit(client, reports);
    expect(run).toMatchObject({ state: 'failed', counts: { failed: 1 }, problem: expect.stringContaining(problem) });
    expect(await casesOf(run!.id)).toHaveLength(cases);
  });

  it.each([
    ['escapes', '<failure message="p&lt;ss&amp;w&#111;rd!">is p&lt;ss&amp;w&#x6f;rd! &lt;é</failure>', ''],
    ['CDATA', '<failure message="p&lt;ss&amp;word!">is <![CDATA[p<ss&]]>word! &lt;é</failure>', '<!-- p<ss&word! -->'],
    ['damage', '<failure message="p&lt;ss&amp;word!">is p&lt;ss&amp;word! &lt;é</failure>', '</no>p&lt;ss&amp;word!'],
  ])('have secrets masked in cases and files despite %s', async (kind, failure, rest) => {
    const text = `<testsuite><testcase name="a p&lt;ss&amp;word!">${failure}</testcase>${rest}</testsuite>`;
    const { client, reports, casesOf } = await openJob(text);
    const files = reports.files.map((file) => ({ ...file, size: Buffer.byteLength(text) }));
    const run = (await recordJUnit(client, { ...reports, files, secrets: ['p<ss&word!'] }))!;
    expect(await casesOf(run.id)).toMatchObject([
      { name: 'a ***', attempts: [{ message: '***', output: 'is *** <é' }] },
    ]);
    const stored = Buffer.concat(await Array.fromAsync(await client.testRuns.file(run.id, 'out_0.xml'))).toString();
    expect(stored).toContain('is *** &lt;é');
    expect(stored).not.toContain('rd!');
    expect(run.problem).toEqual(kind === 'damage' ? expect.stringContaining('not valid XML') : null);
  });

  it('keep a file without secrets as it is, and take as long as their cases', async () => {
    const text = `<testsuite><!-- c --><testcase name='a' time="1.5"/><testcase name="b" time="0.25"/></testsuite>`;
    const { client, reports } = await openJob(text);
    const run = (await recordJUnit(client, { ...reports, secrets: [SECRET] }))!;
    expect(run.durationMs).toBe(1750);
    expect(Buffer.concat(await Array.fromAsync(await client.testRuns.file(run.id, 'out_0.xml'))).toString()).toBe(text);
  });

  it('are incomplete if the cluster has lost one of them, or their list', async () => {
    const { client, reports, casesOf } = await openJob('<testsuite><testcase name="a"/></testsuite>');
    const files = [...reports.files, { path: 'lost.xml', hash: 'a'.repeat(64), size: 10 }];
    const run = await recordJUnit(client, { ...reports, files });
    expect(run).toMatchObject({ state: 'incomplete', problem: expect.stringMatching(/^lost.xml cannot be read/) });
    expect(await casesOf(run!.id)).toHaveLength(1);

    const other = await openJob();
    const unlisted = await recordJUnit(other.client, { ...other.reports, problem: 'no list' });
    expect(unlisted).toMatchObject({ state: 'incomplete', problem: 'no list' });
  });

  it('are read only up to a number of cases, and of characters that suites add to their cases', async () => {
    const suite = `<testsuite>${FAILED.repeat(2)}<system-out>printed</system-out></testsuite>`;
    const { client, reports, casesOf } = await openJob(suite, suite);
    const run = await recordJUnit(client, reports, { cases: 3, suiteOutput: 'printed'.length });
    expect(run).toMatchObject({ counts: { failed: 3 }, problem: expect.stringContaining('(testJunitCases)') });
    expect((await casesOf(run!.id)).map(({ attempts }) => attempts[0]?.output)).toEqual([
      'printed',
      undefined,
      undefined,
    ]);
  });
});
