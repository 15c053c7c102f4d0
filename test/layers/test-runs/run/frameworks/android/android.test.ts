import { describe, expect, it } from 'vitest';
import type { AndroidSettings } from '../../../../../../layers/test-runs/run/settings/android-settings.ts';
import { androidFramework } from '../../../../../../layers/test-runs/run/frameworks/android/android.ts';
import { filteringSchema } from '../../../../../../layers/test-runs/run/marathon/filters.ts';
import { type ApkContents, buildApk } from '../../../../../support/android/apk.ts';
import { status } from '../../../../../support/android/instrumentation.ts';
import { projectFolder } from '../../../../../support/workloads/project-folder.ts';
import { casesOf, recorded } from '../open-suite.ts';

const DONE = 'INSTRUMENTATION_CODE: -1\n';
const CRASH = 'INSTRUMENTATION_RESULT: shortMsg=Process crashed.\nINSTRUMENTATION_CODE: 0\n';
const TEST = 'org.junit.Test';
const SUPPRESSED = [TEST, 'androidx.test.filters.SdkSuppress'];

const event = (test: string, code: number, suite = 'A') => status({ class: suite, test }, code);
const ran = (test: string, code = 0, suite = 'A') => event(test, 1, suite) + event(test, code, suite);
const summary = (text: string) => `INSTRUMENTATION_RESULT: stream=\n${text}\n${DONE}`;
const ended = (log: string) => recorded(0, { 'android-1.log': log, 'android-1.ended': '' });
const BOTH = ran('a') + ran('b');

async function open(listing: string, classes: ApkContents['classes'] = {}, settings: Partial<AndroidSettings> = {}) {
  const apk = await buildApk({ package: 'app.test', instruments: 'app.test', classes });
  const { path } = await projectFolder({
    'test.apk': apk,
    'copy.apk': apk,
    'other.apk': await buildApk({ package: 'other' }),
    'orphan.apk': await buildApk({ package: 'app.test', instruments: 'app' }),
    text: 'a',
  });
  const framework = await androidFramework({ outputs: [{ testApplication: 'test.apk' }], ...settings }, path);
  const tests = await framework.readList(await ended(listing));
  return { framework, tests, read: async (log: string) => framework.readResults(tests, await ended(log)) };
}

describe('the results of an instrumentation', () => {
  it.each([
    ['both kinds of failure', ran('a', -1) + ran('b', -2) + DONE, 'failed failed'],
    ['an ignored test and a failed assumption', ran('a', -3) + ran('b', -4) + DONE, 'skipped skipped'],
    ['an unknown status', ran('a') + ran('b', -9) + DONE, 'passed failed'],
    [
      'statuses of listeners',
      event('a', 1) + event('a', 2) + status({ ms: 1 }, -1) + event('a', 0) + ran('b') + DONE,
      'passed passed',
    ],
    ['a crash in a test', event('a', 1) + status({ ms: 1 }, 0) + CRASH, 'failed -'],
    ['a crash between tests', ran('a') + CRASH, 'failed -'],
    ['a crash before the tests', CRASH, 'failed failed'],
    ['a crash after the tests', BOTH + CRASH, 'passed failed'],
    ['no result code', BOTH, 'passed failed'],
    ['a crash of the system', `${BOTH}INSTRUMENTATION_ABORTED: System has crashed.\n${DONE}`, 'passed failed'],
    ['a fatal exception of the runner', BOTH + summary('Fatal exception when running tests'), 'passed failed'],
    ['a failure that only the summary has', BOTH + summary('FAILURES!!!'), 'passed failed'],
    ['a failure without a name', BOTH + status({ stack: 'e' }, -2) + DONE, 'passed failed'],
    ['a test that never appears', ran('b') + DONE, 'failed passed'],
    ['a test that never ends', event('a', 1) + ran('b') + DONE, 'failed passed'],
    ['overlapping tests', event('a', 1) + ran('b') + event('a', 0) + DONE, 'passed passed'],
    ['fewer tests than announced', status({ numtests: 3 }, 2) + BOTH + DONE, 'failed failed'],
    ['a repeated name', ran('a', -2) + BOTH + event('b', -2) + DONE, 'failed failed'],
    ['a failure of @AfterClass', BOTH + ran('null', -2) + DONE, 'failed failed'],
    ['an assumption in @BeforeClass', ran('null', -4) + DONE, 'skipped skipped'],
    ['parameters that were not listed', ran('a[0]', -2) + ran('a[1]') + ran('b[0]') + DONE, 'failed passed'],
  ])('with %s', async (_, log, expected) => {
    const { tests, read } = await open(BOTH + DONE);
    const { results } = await read(log);
    expect(tests.map(({ id }) => results.get(id)?.cases[0]?.status ?? '-').join(' ')).toBe(expected);
  });

  it('fail the run for a failure in an unknown class', async () => {
    const { read } = await open(BOTH + DONE);
    expect((await read(BOTH + ran('null', -2, 'Test mechanism') + DONE)).error).toContain('Test mechanism');
  });
});

describe('the tests of an APK', () => {
  it.each([BOTH, BOTH + CRASH, ran('null', -2) + DONE, status({ numtests: 3 }, 2) + BOTH + DONE])(
    'are not read from an incomplete list (%#)',
    async (log) => {
      await expect(open(log)).rejects.toThrow('listing the tests of app.test failed');
    },
  );

  it('have the annotations of their methods, classes and parents', async () => {
    const { tests } = await open(ran('ä[0: x]') + ran('b') + DONE, {
      Kept: { annotations: ['java.lang.annotation.Inherited'] },
      Base: { isAbstract: true, methods: { ä: [TEST, 'Slow'], b: [TEST, 'Slow', 'Kept'] } },
      A: { parent: 'Base', annotations: ['Large'], methods: { b: [TEST] } },
    });
    expect(tests.map(({ tags }) => tags)).toEqual([
      [TEST, 'Slow', 'Large'],
      ['Kept', TEST, 'Large'],
    ]);
  });

  it('include those that the device does not list, which are skipped only for a known reason', async () => {
    const classes = {
      A: { methods: { a: [TEST], b: [TEST, 'androidx.test.filters.SdkSuppress'] } },
      B: { methods: { c: [TEST] } },
    };
    const cases = async (settings: Partial<AndroidSettings>, log = '') =>
      casesOf(await (await open(ran('a') + DONE, classes, settings)).read(ran('a') + log + DONE)).slice(1);
    const filtered = { instrumentationArgs: { size: 'small' } };
    expect(await cases({})).toEqual(['A#b skipped', 'B#c failed']);
    expect(await cases(filtered)).toEqual(['A#b skipped', 'B#c skipped']);
    expect(await cases(filtered, ran('b', -2) + ran('initializationError', -2, 'B'))).toEqual([
      'A#b failed',
      'B#c failed',
    ]);
    expect(await cases({ listingArgs: {} })).toEqual(['A#b skipped']);
    expect(await cases({ listingArgs: { package: 'a' } })).toEqual([]);
  });

  it('are not skipped for lack of the access that the file asks for', async () => {
    const log = ran('a', -3) + event('b', 1) + status({ class: 'A', test: 'b', stack: 'no adb' }, -4) + DONE;
    const cases = async (wantsHostAccess: boolean) =>
      casesOf(await (await open(BOTH + DONE, {}, { wantsHostAccess })).read(log));
    expect(await cases(false)).toEqual(['A#a skipped', 'A#b skipped']);
    expect(await cases(true)).toEqual(['A#a skipped', 'A#b failed']);
  });

  it('are not unsuited to the device that has listed them', async () => {
    const { framework, tests, read } = await open(ran('a[Random@1f]') + DONE, { A: { methods: { a: SUPPRESSED } } });
    expect(casesOf(await read(DONE))).toEqual(['A#a[Random@1f] failed']);
    const other = await recorded(0, { 'android-1.log': DONE, 'android-1.ended': '', 'android-1.device': '21' });
    expect([...(await framework.readResults(tests, other)).results.values()]).toMatchObject([{ isUnsuited: true }]);
  });

  it('do not pass if a crash may have kept further parameters from running', async () => {
    const { read } = await open(DONE, { A: { methods: { a: SUPPRESSED, b: SUPPRESSED } } });
    expect(casesOf(await read(ran('a[0]') + event('b[0]', 1) + CRASH))).toEqual(['A#b failed']);
    expect(casesOf(await read(ran('a[0]') + ran('b[0]') + event('a[1]', 1) + CRASH))).toEqual(['A#a failed']);
  });

  it('match filters without their parameters, unless the parser is remote', async () => {
    const { filter } = await filteringSchema('.').parseAsync({
      allowlist: [{ type: 'method', values: ['a', 'b[0]'] }],
    });
    const kept = async (settings: Partial<AndroidSettings>) =>
      filter!((await open(ran('a[0]') + ran('b[0]') + DONE, {}, settings)).tests).map(({ name }) => name);
    expect(await kept({})).toEqual(['a[0]']);
    expect(await kept({ listingArgs: {} })).toEqual(['b[0]']);
  });

  it('run with their class if only another device knows their parameters', async () => {
    const methods = { a: [TEST, 'androidx.test.filters.SdkSuppress'] };
    const runWith = (runner: string) => ({
      methods,
      annotations: [`org.junit.runner.RunWith=org.junit.runners.${runner}`],
    });
    const { framework, tests } = await open(DONE, { A: runWith('Parameterized'), B: runWith('JUnit4') });
    expect(framework.run(tests).script).toContain("'A,B#a'");
  });

  it.each<[Partial<AndroidSettings>, string]>([
    [{ instrumentationArgs: { log: 'true' } }, 'cannot set log'],
    [{ outputs: [{ testApplication: 'missing.apk' }] }, 'cannot read the APK'],
    [{ outputs: [{ testApplication: 'text' }] }, 'cannot read the APK'],
    [{ outputs: [{ testApplication: 'other.apk' }] }, 'has no instrumentation'],
    [{ outputs: [{ application: 'other.apk', testApplication: 'orphan.apk' }] }, 'tests app, but no APK'],
    [{ outputs: [{ testApplication: 'orphan.apk' }] }, 'tests app, but no APK'],
    [
      {
        pushedFiles: [
          { path: 'a/data', root: 'LOCAL_TMP' },
          { path: 'b/data', root: 'LOCAL_TMP' },
        ],
      },
      'the same name',
    ],
    [{ outputs: [{ testApplication: 'test.apk' }, { testApplication: 'copy.apk' }] }, 'would replace each other'],
  ])('are refused with %j', async (settings, message) => {
    await expect(open(DONE, {}, settings)).rejects.toThrow(message);
  });
});
