import { mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { CoverageMerger } from '../../../../../layers/test-runs/run/coverage/coverage-merger.ts';
import { Dispatcher } from '../../../../../layers/test-runs/run/dispatch/dispatcher.ts';
import { Steps } from '../../../../../layers/test-runs/run/dispatch/steps.ts';
import type { Framework } from '../../../../../layers/test-runs/run/frameworks/common/framework.ts';
import { readList, readResults } from '../../../../../layers/test-runs/run/frameworks/common/plugin-events.ts';
import { locateProject } from '../../../../../layers/test-runs/run/project/locate-project.ts';
import { findProjectFiles } from '../../../../../layers/test-runs/run/project/project-files.ts';
import { RunSecrets } from '../../../../../layers/test-runs/run/project/run-secrets.ts';
import type { TestRunEvent } from '../../../../../layers/test-runs/run/results/run-report.ts';
import { CopyWorkspace, type WorkerHost } from '../../../../../layers/test-runs/run/workers/copy-workspace.ts';
import { scriptInWork } from '../../../../../layers/test-runs/run/workers/job-layout.ts';
import { startShell } from '../../../../../layers/test-runs/run/workers/run-step.ts';
import { Scheduler, type SchedulerOptions } from '../../../../../src/testing/scheduler.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

/** A framework with the tests a and b. A scenario replaces `before`, `each` or `after`. */
const FRAMEWORK = String.raw`echo >>$SHARED/starts
emit() { echo "$1" >>$QUORATE_TEST_OUT/events.jsonl; }
list() { emit '{"event":"list","tests":[{"id":"'$1'","suite":"","name":null,"group":""'$unit'}]}'; }
await() { until [ -e $SHARED/$1 ]; do sleep 0.01; done; }
before() { :; }; each() { :; }; after() { :; }
run() {
  code=0
  for id; do
    status=passed; each $id || status=failed code=1
    emit '{"event":"end","test":"'$id'","ms":1,"cases":[{"suite":"","name":"'$id'","status":"'$status'","ms":1,"output":"of '$id'"}]}'
  done
  after "$*" && exit $code
}`;

/** Each kind of event creates a file with its name, for which the scenario can wait. */
async function runScenario(scenario: string, workers: number, options: Partial<SchedulerOptions> = {}) {
  const folder = realpathSync((await projectFolder({ starts: '' })).path);
  const select: Framework['select'] = (tests) => tests.map(({ id }) => id).join(' ');
  const script = `${FRAMEWORK}\n${scenario}\n`;
  const framework: Framework = {
    name: 'shell',
    startupMs: 0,
    list: { script: `${script}before; list a; list b; run $(cat $QUORATE_TEST_IN/selection)` },
    run: (tests) => ({ script: `${script}run ${select(tests)}`, showsOutput: true }),
    select,
    readList,
    readResults,
  };
  const { signal } = new AbortController();
  const env = { PATH: process.env['PATH'], SHARED: folder };
  const location = await locateProject(folder, env, { command: ['sh'] });
  const files = await findProjectFiles({
    ...location,
    folder,
    site: 'local',
    framework,
    workers: {},
    results: join(folder, 'results'),
    signal,
  });
  const secrets = new RunSecrets({}, null);
  secrets.add(['very-secret']);
  const slots = Array.from({ length: workers }, (_, at) => {
    const work = join(folder, `worker-${at}`);
    mkdirSync(join(work, 'project'), { recursive: true });
    const host: WorkerHost = {
      machine: '',
      pool: '',
      work,
      mask: (text) => secrets.mask(text),
      scriptOf: (step, number) => scriptInWork(step, number, { ...files, exports: '' }),
      start: async (input, sink) => startShell(work, { ...env, WORKER: `${at}` }, input, sink),
    };
    return { pool: '', open: () => CopyWorkspace.open(host, files, '', signal) };
  });
  const events: TestRunEvent[] = [];
  const signalEvent = (name: string) => writeFileSync(join(folder, name), '');
  class ObservedScheduler extends Scheduler {
    override join(...[worker]: Parameters<Scheduler['join']>): void {
      super.join(worker);
      signalEvent(`joined-${worker.id}`);
    }
  }
  const scheduler = await new Dispatcher({
    site: { pools: [''], slots },
    steps: new Steps(framework, { coverage: new CoverageMerger(), setup: undefined, device: undefined, secrets }),
    schedule: (tests) => new ObservedScheduler({ tests, batching: (queue) => queue, ...options }),
    now: () => 0,
    onEvent(event) {
      events.push(event);
      signalEvent(event.kind);
    },
  }).run(signal);
  return {
    conclusion: scheduler.conclusion(),
    starts: readFileSync(join(folder, 'starts')).length,
    error: scheduler.report().cases.find(({ test }) => test === null)?.attempts[0]?.message,
    outputs: scheduler.report().cases.flatMap(({ attempts }) => attempts[0]?.output ?? []),
    losses: events.flatMap((event) => (event.kind === 'workerLost' ? event.reason : [])),
    shown: events.map((event) => (event.kind === 'output' ? event.text : '')).join(''),
  };
}

describe('steps in real shells', () => {
  const BOTH = 'each() { await joined-1; await joined-2; }\n';
  const FLAKY = 'each() { [ $1 = b ] || ! mkdir $SHARED/failed 2>/dev/null; }\n';
  const FAILS_AFTER_B = 'after() { case $1 in *b) false ;; esac; }';
  const ONE_UNIT = `unit=',"unit":"u"'\n`;
  const LATE = 'before() { [ $WORKER = 0 ] && await begun || { : >$SHARED/begun; await batchEnded; list c; }; }';
  const second = (script: string) => `${BOTH}before() { [ $WORKER = 0 ] || { await joined-1; ${script}; }; }`;

  it('start the framework once on each worker', async () => {
    expect(await runScenario(BOTH, 2)).toMatchObject({ conclusion: 'passed', starts: 2 });
  });

  it('keep the output of a skipped case, which may name a missing variable', async () => {
    expect(await runScenario('each() { [ $1 = a ] || status=skipped; }', 1)).toMatchObject({ outputs: ['of b'] });
  });

  it('report results while the batch runs', async () => {
    expect(await runScenario('each() { [ $1 = a ] || await testsEnded; }', 1)).toMatchObject({ conclusion: 'passed' });
  });

  it('show output as it is printed, without a secret that arrives in pieces', async () => {
    const scenario = 'before() { list a; exit; }; each() { printf "is very-"; await output; printf "secret, very"; }';
    const { shown } = await runScenario(scenario, 1);
    expect(shown).toMatch(/^is [^a-z]+, very$/);
  });

  it('give up a worker whose later listing fails, and run all tests on the other', async () => {
    const scenario = 'each() { await workerLost; }; before() { [ $WORKER = 0 ] || { await joined-1; exit 4; }; }';
    expect(await runScenario(scenario, 2)).toMatchObject({
      conclusion: 'passed',
      losses: [expect.stringContaining('exit code 4')],
    });
  });

  it.each([
    ['a process fails after its tests', FAILS_AFTER_B, 1, 'no failed test explains'],
    ['a flaky test hides that', FLAKY + FAILS_AFTER_B, 1, 'no failed test explains'],
    ['a process without tests fails', `${BOTH}after() { [ -n "$1" ]; }`, 2, 'no failed test explains'],
    ['a later listing has more units', second('list c'), 2, 'did not run: c'],
    ['that listing ends after the last test', LATE, 2, 'did not run: c'],
    ['it lists again, and ends late', 'after() { list c; await testsEnded; }', 1, 'started the framework again'],
    ['the command lists again', 'after() { list c; }', 1, 'started the framework again'],
  ])('fail the run if %s', async (_, scenario, workers, error) => {
    expect(await runScenario(scenario, workers)).toMatchObject({
      conclusion: 'failed',
      error: expect.stringContaining(error),
    });
  });

  it.each([
    ['failed', FAILS_AFTER_B],
    ['passed', ''],
    ['failed', ONE_UNIT + FAILS_AFTER_B],
    ['passed', ONE_UNIT],
  ])('run the neighbours of a quarantined test again, and end as %s', async (conclusion, after) => {
    const ran = await runScenario(`each() { [ $1 = b ]; }\n${after}`, 1, { isQuarantined: () => true });
    expect(ran).toMatchObject({ conclusion, starts: 2 });
  });
});
