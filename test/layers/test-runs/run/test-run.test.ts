import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { TestRunEvent } from '../../../../layers/test-runs/run/results/run-report.ts';
import type { TestRunSettings } from '../../../../layers/test-runs/run/settings/settings.ts';
import { openTestRun, runTests } from '../../../../layers/test-runs/run/test-run.ts';
import { isolate } from '../../../../src/testing/batching.ts';
import { projectFolder } from '../../../support/workloads/project-folder.ts';

/** A local run of one shell script for each test, on one worker. */
async function suiteOf(scripts: Readonly<Record<string, string>>, changes: Partial<TestRunSettings> = {}) {
  const { path } = await projectFolder({ ...scripts, 'not-a-folder': '' });
  const events: TestRunEvent[] = [];
  const run = async (cache = 'cache', abortOn?: TestRunEvent['kind']) => {
    const abort = new AbortController();
    const env = { PATH: process.env['PATH'], XDG_CACHE_HOME: join(path, cache) };
    const onEvent = (event: TestRunEvent): void => {
      events.push(event);
      if (event.kind === abortOn) abort.abort();
    };
    await using opened = await openTestRun(
      { client: null, env, onEvent },
      {
        directory: path,
        command: ['sh'],
        list: 'ls *.sh',
        strategies: { batching: isolate(), retries: 0 },
        history: 'use',
        workers: { count: 1 },
        ...changes,
      },
    );
    return await runTests(opened, abort.signal);
  };
  return { path, events, run };
}

describe('runTests', () => {
  const byFile = { marathonFilters: '{}', filter: () => [] };

  it.each<[string, Record<string, string>, Partial<TestRunSettings>, boolean]>([
    ['the filters of a Marathonfile leave none', { 'a.sh': '' }, byFile, true],
    ['--filter may be the reason', { 'a.sh': '' }, { ...byFile, patterns: { filter: ['b'], exclude: [] } }, false],
    ['the suite has none', {}, { ...byFile, list: 'true' }, false],
  ])('decides whether a run without tests passes if %s', async (_, scripts, changes, allowsEmpty) => {
    const { events, run } = await suiteOf(scripts, changes);
    expect(await run()).toMatchObject({ cases: [], allowsEmpty });
    expect(events.some((event) => event.kind === 'notice' && event.text.includes('leave none'))).toBe(allowsEmpty);
  });

  it('reports each step and batch, and ends with the report', async () => {
    const prepare = { script: 'touch prepared', lockFiles: [], cache: 'use' } as const;
    const { path, events, run } = await suiteOf(
      { 'a.sh': 'test -e prepared', 'b.sh': 'echo "wrong $WHAT"; exit 1' },
      { workers: { count: 1, prepare, env: { WHAT: 'sum' } } },
    );
    const { allowsEmpty: _, ...report } = await run();
    const page = join(path, '.quorate-test/report.html');
    expect(events.filter(({ kind }) => kind !== 'testsEnded')).toMatchObject([
      { kind: 'preparing', job: null },
      { kind: 'listed', framework: 'generic', tests: [{ id: 'a.sh' }, { id: 'b.sh' }], workers: 1 },
      { kind: 'batchEnded', batch: { tests: [{ id: 'a.sh' }] }, failures: [], open: 1 },
      { kind: 'batchEnded', failures: [{ name: 'b.sh', output: 'wrong sum\n' }], open: 0 },
      { kind: 'finished', report, page },
    ]);
    expect(report.result).toBe('failed');
    expect(existsSync(page)).toBe(true);
  });

  it('returns the results so far when the signal aborts', async () => {
    const { events, run } = await suiteOf({ 'a.sh': ':', 'b.sh': 'sleep 600' });
    const { result, cases } = await run('cache', 'batchEnded');
    expect([result, ...cases.map(({ verdict }) => verdict)]).toEqual(['interrupted', 'passed', 'notRun']);
    expect(events.at(-1)?.kind).toBe('finished');
  });

  it('passes although the history is unavailable', async () => {
    const { events, run } = await suiteOf({ 'a.sh': ':' });
    expect((await run('not-a-folder')).result).toBe('passed');
    expect(events.filter(({ kind }) => kind === 'historyFailed')).toMatchObject([
      { operation: 'read' },
      { operation: 'write' },
    ]);
  });

  it('reports a lost worker, and throws if none is left to list the tests', async () => {
    const { events, run } = await suiteOf({ 'a.sh': ':' }, { workers: { count: 1, setup: 'echo no device; exit 1' } });
    await expect(run()).rejects.toThrow('no worker could list the tests');
    expect(events).toMatchObject([{ kind: 'workerLost', worker: '1', reason: expect.stringContaining('no device') }]);
  });
});
