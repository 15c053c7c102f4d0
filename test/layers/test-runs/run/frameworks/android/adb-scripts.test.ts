import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { AndroidSettings } from '../../../../../../layers/test-runs/run/settings/android-settings.ts';
import { androidFramework } from '../../../../../../layers/test-runs/run/frameworks/android/android.ts';
import type { TestRunEvent } from '../../../../../../layers/test-runs/run/results/run-report.ts';
import type { TestRunSettings } from '../../../../../../layers/test-runs/run/settings/settings.ts';
import { openTestRun, runTests } from '../../../../../../layers/test-runs/run/test-run.ts';
import { startAdbServer } from '../../../../../support/android/adb-server.ts';
import { buildApk, RUNNER } from '../../../../../support/android/apk.ts';
import { instrumentation, type ScriptedTests } from '../../../../../support/android/instrumentation.ts';
import { type DeviceOptions, FILE_PROGRAMS, SCREENSHOT } from '../../../../../support/android/mock-device.ts';
import { needs } from '../../../../../support/needs/needs.ts';
import { projectFolder } from '../../../../../support/workloads/project-folder.ts';

const APP = { application: 'the app.apk', testApplication: 'test.apk' };

/** A local run without retries, in as few batches as possible. */
async function onDevice(tests: ScriptedTests, options: DeviceOptions = {}) {
  const adb = await startAdbServer();
  onTestFinished(() => adb.close());
  const device = adb.plug('one', { ...options, programs: { am: instrumentation(tests), ...options.programs } });
  const { path } = await projectFolder({
    'the app.apk': await buildApk({ package: 'app' }),
    'split.apk': await buildApk({ package: 'app' }),
    '-extra.apk': await buildApk({ package: 'extra' }),
    'test.apk': await buildApk({ package: 'app.test', instruments: 'app' }),
    'library.apk': await buildApk({ package: 'library', instruments: 'library' }),
    fixture: 'data',
  });
  const events: TestRunEvent[] = [];
  const stop = new AbortController();
  const run = async (android: Partial<AndroidSettings> = {}, changes: Partial<TestRunSettings> = {}) => {
    await using opened = await openTestRun(
      {
        client: null,
        env: { PATH: process.env['PATH'], HOME: path, ...adb.env },
        onEvent: (event) => void events.push(event),
      },
      {
        directory: path,
        command: ['true'],
        strategies: { batching: (queue) => queue, retries: 0 },
        history: 'ignore',
        workers: { count: 1, env: adb.env },
        ...changes,
      },
    );
    const framework = await androidFramework({ outputs: [APP], ...android }, path);
    const { cases } = await runTests({ ...opened, framework }, stop.signal);
    const attached = (test: string, name: string): Buffer => {
      const { attachments = [] } = cases.find((one) => one.test === test)!.attempts[0]!;
      return readFileSync(join(path, '.quorate-test', attachments.find((one) => one.name === name)!.path));
    };
    return { attached, verdicts: Object.fromEntries(cases.map(({ test, verdict }) => [test ?? '', verdict] as const)) };
  };
  return { adb, device, events, run, stop };
}

describe('Android tests through adb', needs('adb'), () => {
  it('get verdicts and attachments, also from a device without exit codes', async () => {
    const { run } = await onDevice(
      { 'A#a': 'fail', 'A#b': 'crash', 'A#c': 'ignore', 'A#d': 'cut', 'A#e': 'pass' },
      { features: ['cmd'] },
    );
    const { verdicts, attached } = await run();
    expect(verdicts).toEqual({ 'A#a': 'failed', 'A#b': 'failed', 'A#c': 'skipped', 'A#d': 'failed', 'A#e': 'passed' });
    expect(attached('A#a', 'screenshot.png')).toEqual(SCREENSHOT);
    expect(String(attached('A#b', 'logcat.txt'))).toContain('FATAL EXCEPTION');
    expect(String(attached('A#d', 'logcat.txt'))).not.toContain('FATAL EXCEPTION');
  });

  it('replace the packages of all outputs, and get their options as text', async () => {
    const { device, run } = await onDevice({ 'A$B#c d': 'pass' });
    const text = `it's "$(echo a)"; \\ *`;
    const { verdicts } = await run({
      outputs: [
        { ...APP, splitApks: ['split.apk'], extraApplications: ['-extra.apk'] },
        { testApplication: 'library.apk' },
      ],
      pushedFiles: [{ path: 'fixture', root: 'LOCAL_TMP' }],
      autoGrantPermission: true,
      installOptions: ['-d'],
      applicationPmClear: true,
      instrumentationArgs: { text },
    });
    expect(verdicts).toEqual({ 'app.test/A$B#c d': 'passed', 'library/A$B#c d': 'passed' });
    expect(device.calls.filter(([name]) => name === 'pm').map((call) => call.slice(1).join(' '))).toEqual([
      ...['app', 'extra', 'app.test', 'library'].map((name) => `uninstall ${name}`),
      'clear app',
      'clear library',
    ]);
    expect(device.installs.map(({ apks }) => apks.length)).toEqual([2, 1, 1, 1]);
    for (const { options } of device.installs) expect(options).toEqual(expect.arrayContaining(['-g', '-d', '-t']));
    expect(String(device.files.get('/data/local/tmp/fixture'))).toBe('data');
    expect(device.calls).toContainEqual([
      'am',
      'instrument',
      '-w',
      '-r',
      '-e',
      'text',
      text,
      '-e',
      'class',
      'A$B#c d',
      `library/${RUNNER}`,
    ]);
  });

  it.each([
    ['odd', ['A#a[0: [1], #2]', "A#it's `é`, \\n ", 'B#b[x\ny]', 'B#c']],
    ['long', ['a', 'b', 'c'].map((letter) => `A#${letter.repeat(2000)}`)],
  ])('with %s names run in one instrumentation', async (_, names) => {
    const { adb, device, run } = await onDevice(Object.fromEntries(names.map((name) => [name, 'pass'] as const)));
    expect((await run()).verdicts).toEqual(Object.fromEntries(names.map((name) => [name, 'passed'])));
    expect(device.calls.filter(([name]) => name === 'am')).toHaveLength(2);
    expect(Math.max(...adb.requests.map(({ length }) => length))).toBeLessThan(4096);
  });

  it.each([
    [
      'INSTALL_FAILED_NO_MATCHING_ABIS',
      { name: 'WorkerLost', message: expect.stringMatching(/installation failed.*ABIS/) },
    ],
    ['INSTALL_FAILED_DEXOPT', { name: 'StepFailed', output: expect.stringMatching(/the app.apk.*DEXOPT/) }],
  ])('do not run after %s', async (code, error) => {
    const { device, run } = await onDevice({ 'A#a': 'pass' });
    device.installFailure = code;
    await expect(run()).rejects.toMatchObject(error);
  });

  it('find nothing of an earlier run, even if the device was booting in between', async () => {
    const { device, run } = await onDevice({ 'A#a': 'pass' }, { programs: FILE_PROGRAMS });
    await run({ pushedFiles: [{ path: 'fixture', root: 'LOCAL_TMP' }] });
    const pm = device.programs['pm']!;
    const next = { outputs: [{ testApplication: 'library.apk' }] };
    device.programs['pm'] = ({ writeError }) => writeError("cmd: Can't find service: package\n");
    await expect(run(next)).rejects.toThrow('cannot be removed');
    device.programs['pm'] = pm;
    device.calls.length = 0;
    await run(next);
    expect(device.calls.map((call) => call.join(' '))).toEqual(
      expect.arrayContaining(['pm uninstall app', 'pm uninstall app.test', 'logcat -b all -c']),
    );
    expect([...device.files.keys()]).toEqual(['/data/local/tmp/quorate-clean-up']);
  });

  it('are reported as they end, and a lost connection neither costs a retry nor excuses a failure', async () => {
    let hasRestarted = false;
    const { adb, events, run } = await onDevice({
      'A#a': () => (hasRestarted ? 'pass' : 'fail'),
      'A#b': () => (hasRestarted ? 'pass' : 'hang'),
    });
    const running = run();
    await expect.poll(() => events.some((event) => event.kind === 'testsEnded' && event.results.has('A#a'))).toBe(true);
    hasRestarted = true;
    adb.restart();
    expect((await running).verdicts).toEqual({ 'A#a': 'failed', 'A#b': 'passed' });
  });

  it('have no verdict if their device is unplugged for good', async () => {
    const { adb, events, run, stop } = await onDevice({ 'A#a': () => (adb.unplug('one'), 'hang') });
    const running = run();
    const losses = () => events.flatMap((event) => (event.kind === 'workerLost' ? event.reason : []));
    await expect.poll(() => losses()[1]).toMatch(/its device is gone: .*no devices/);
    stop.abort();
    expect((await running).verdicts).toEqual({ 'A#a': 'notRun' });
  });

  it('run again after Android has crashed and restarted, without a retry', async () => {
    let runs = 0;
    const { events, run } = await onDevice(
      { 'A#a': () => (runs++ === 0 ? 'systemCrash' : 'pass'), 'A#b': 'pass' },
      { programs: { sleep: ({ device }) => void (device.isDown = false) } },
    );
    const { verdicts } = await run({}, { strategies: { retries: 0, uncompletedRetries: 1 } });
    expect(verdicts).toEqual({ 'A#a': 'passed', 'A#b': 'passed' });
    expect(events).toContainEqual(
      expect.objectContaining({ kind: 'workerLost', reason: expect.stringContaining('Android has crashed') }),
    );
    expect(events).toContainEqual({ kind: 'notice', text: expect.stringMatching(/^A#a had no result .* runs again/) });
  });

  it('get no verdict from a device on which Android stays down', async () => {
    const { run } = await onDevice({ 'A#a': 'systemCrash', 'A#b': 'pass' }, { programs: { sleep: () => 1 } });
    const { verdicts } = await run({}, { strategies: { retries: 0, uncompletedRetries: 1 } });
    expect(verdicts).toEqual({ 'A#a': 'notRun', 'A#b': 'notRun' });
  });

  it('run with their class if their names select nothing', async () => {
    const { run } = await onDevice({ 'A#a(1) [0]': 'pass', 'A#a(2) [1]': 'fail', 'B#b': 'silent' });
    expect((await run()).verdicts).toEqual({ 'A#a(1) [0]': 'passed', 'A#a(2) [1]': 'failed', 'B#b': 'failed' });
  });

  it('get a notice if none of them has run', async () => {
    const { events, run } = await onDevice({ 'A#a': 'ignore' });
    await run({}, { android: { outputs: [APP] } });
    expect(events).toContainEqual({ kind: 'notice', text: expect.stringContaining('no test has run') });
  });

  it('that hang fail with a screenshot', async () => {
    const { run } = await onDevice({ 'A#a': 'hang' });
    const { verdicts, attached } = await run({}, { batchTimeoutMs: 300 });
    expect(verdicts).toEqual({ 'A#a': 'failed' });
    expect(attached('A#a', 'screenshot.png')).toEqual(SCREENSHOT);
  });
});
