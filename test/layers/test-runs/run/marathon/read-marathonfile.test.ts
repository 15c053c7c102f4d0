import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { testOfLine } from '../../../../../layers/test-runs/run/frameworks/generic/generic.ts';
import { readMarathonfile } from '../../../../../layers/test-runs/run/marathon/read-marathonfile.ts';
import type { BaseTestSettings } from '../../../../../layers/test-runs/run/settings/settings.ts';
import type { Sample, Test } from '../../../../../src/testing/test.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

const NOW = Date.parse('2026-03-14T12:00:00Z');
const TESTS: readonly Test[] = ['a.Cart#add', 'a.Cart#pay', 'a.b.Login#open', 'ab.Cart#list'].map((id) => ({
  ...testOfLine(id),
  tags: id.endsWith('pay') ? ['slow'] : [],
}));
const SAMPLES: readonly Sample[] = [
  { at: NOW - 7_200_000, ms: 900, passed: true },
  { at: NOW, ms: 10, passed: true },
  { at: NOW, ms: 30, passed: true },
  { at: NOW, ms: 1, passed: false },
  { at: NOW, ms: 1, passed: false },
];

const ANDROID = 'vendorConfiguration: {type: Android, testApplicationApk: a.apk}';

async function read(text: string): Promise<BaseTestSettings> {
  const { path } = await projectFolder({ 'ci/Marathonfile': text, 'ci/names': '# slow\r\na.Cart#pay #why\r\n' });
  return await readMarathonfile(join(path, 'ci/Marathonfile'), { env: { SEVEN: '7' }, now: NOW });
}

describe('strategies', () => {
  it.each(['', '---\n', 'retryStrategy:\nfilteringConfiguration:\n  allowlist: null'])(
    '%j has the defaults of Marathon',
    async (text) => {
      expect(await read(text)).toMatchObject({
        strategies: { retries: 0, lostRetries: 10_000, passes: 'any', dropsUnneeded: true },
        poolBy: [],
        batchTimeoutMs: 1_800_000,
        outputTimeoutMs: 300_000,
        ignoreFailures: false,
      });
    },
  );

  it.each([
    ['retryStrategy: {type: fixed-quota}', { strategies: { retries: 3, totalRetries: 200 } }],
    ['uncompletedTestRetryQuota: "${SEVEN}" # ${UNSET}', { strategies: { lostRetries: 7 } }],
    [ANDROID, { strategies: { uncompletedRetries: 3 } }],
    [`${ANDROID}\nuncompletedTestRetryQuota: 0`, { strategies: { uncompletedRetries: 0 } }],
    ['name: ${UNSET:-app} $${SEVEN}', { suite: 'app ${SEVEN}' }],
    ['poolingStrategy: [{type: omni}, {type: abi}]', { poolBy: ['abi'] }],
    ['strictMode: yes', { strategies: { passes: 'all' } }],
    ['executionStrategy: {mode: ALL_SUCCESS, fast: False}', { strategies: { passes: 'all', dropsUnneeded: false } }],
    [
      'poolingStrategy: {type: combo, list: [type: omni, type: abi, type: os-version]}',
      { poolBy: ['abi', 'os-version'] },
    ],
    ['outputDir: ./out', { outputFolder: expect.stringMatching(/^\/.*\/ci\/out$/) as string }],
    ['testOutputTimeoutMillis: 60_000', { outputTimeoutMs: 60_000 }],
  ])('reads %s', async (text, expected) => {
    expect(await read(text)).toMatchObject(expected);
  });

  it.each([
    ['', 1],
    ['{type: class-name}', 2],
    ['{type: fixed-size, size: 9, lastMileLength: 1}', 3],
    ['{type: fixed-size, size: 9, durationMillis: 50, percentile: 90.0, timeLimit: -PT1H}', 2],
  ])('the batching %j selects %i tests', async (text, size) => {
    const { strategies } = await read(`batchingStrategy: ${text}`);
    const queue = TESTS.map((test) => ({ test, samples: SAMPLES, expectedMs: 1 }));
    expect(strategies.batching?.(queue, { workers: 1, queuedMs: 4, runningMs: [], startupMs: 0 })).toEqual(
      queue.slice(0, size),
    );
  });

  it.each([
    ['', 0],
    ['{type: execution-time, percentile: 90, timeLimit: -P1D}', -900],
    ['{type: execution-time, percentile: 90, timeLimit: 2026-03-14T11:00:00.5Z}', -30],
    ['{type: success-rate}', -0.6],
    ['{type: success-rate, ascending: true, timeLimit: -PT1H}', 0.5],
  ])('the sorting %j gives the rank %d', async (text, rank) => {
    expect((await read(`sortingStrategy: ${text}`)).strategies.sorting?.(testOfLine('a'), SAMPLES)).toBe(rank);
  });

  it.each([
    ['', 1],
    ['shardingStrategy: {type: count, count: 5}', 5],
    ['flakinessStrategy: {type: probability, minSuccessRate: 0.9, maxCount: 9, timeLimit: -PT1H}', 4],
  ])('%j queues a test %i times', async (text, count) => {
    expect((await read(text)).strategies.repetition?.(SAMPLES)).toBe(count);
  });
});

describe('filters', () => {
  const BOTH = '{type: simple-class-name, values: [Cart]}, {type: method, regex: pay|open}';

  async function kept(lists: string, tests = TESTS): Promise<string> {
    const { filter } = await read(`filteringConfiguration: {${lists}}`);
    return (filter?.(tests) ?? tests).map(({ id }) => id.split('#')[1]).join(' ');
  }

  it.each([
    ['{type: fully-qualified-test-name, file: names}', 'pay'],
    ['{type: fully-qualified-class-name, values: [a.Cart]}', 'add pay'],
    ['{type: simple-test-name, values: [Cart#list]}', 'list'],
    ['{type: simple-class-name, regex: "(?i)login|car"}', 'open'],
    ['{type: simple-class-name, regex: "^((?!Cart).)*$"}', 'open'],
    ['{type: package, values: [a]}', 'add pay'],
    ['{type: package, values: [a], subpackages: true}', 'add pay open'],
    ['{type: annotation, values: [slow]}', 'pay'],
    ['{type: method, file: missing, enabled: false}', 'add pay open list'],
    [BOTH, 'pay'],
    [`{type: composition, op: UNION, filters: [${BOTH}]}`, 'add pay open list'],
    [`{type: composition, op: SUBTRACT, filters: [${BOTH}]}`, 'add list'],
  ])('%s allows %s', async (filters, expected) => {
    expect(await kept(`allowlist: [${filters}]`)).toBe(expected);
  });

  it('blocks what any enabled filter matches', async () => {
    const filters = '&m {type: method, regex: add}, {<<: *m, regex: pay}, {<<: *m, regex: .*, enabled: false}';
    expect(await kept(`blocklist: [${filters}]`)).toBe('open list');
  });

  it.each([
    ['allowlist: [{type: simple-class-name, values: [Cart]}]', 1],
    ['allowlist: [{type: annotation, values: [slow]}]', 1],
    ['blocklist: [{type: package, values: [old]}]', 0],
  ])('with %s, %i file that cannot be loaded stays', async (lists, count) => {
    const { filter } = await read(`filteringConfiguration: {${lists}}`);
    expect(filter?.([{ ...testOfLine('old.test_cart'), isBroken: true }])).toHaveLength(count);
  });

  it('forms fragments by the signed MD5 hash of the name', async () => {
    const fragments = [0, 1, 2].map((index) => kept(`allowlist: [{type: fragmentation, index: ${index}, count: 3}]`));
    expect(await Promise.all(fragments)).toEqual(['', 'list', 'add pay open']);
  });

  it.each(['method', 'annotation'])('requires single tests, and rejects those whose %s is not listed', async (type) => {
    const { split, filter } = await read(`filteringConfiguration: {blocklist: [{type: ${type}, regex: x}]}`);
    expect(split).toBe('test');
    expect(() => filter?.([testOfLine('a.sh')])).toThrow(
      `filters by ${type}s, but the framework does not list them for a.sh`,
    );
  });
});

describe('Android', () => {
  const vendor = (fields: string): string =>
    `vendorConfiguration: {type: Android, testApplicationApk: t.apk, ${fields}}`;

  it('finds the APKs of all modules beside the file, with the defaults of Marathon', async () => {
    const { android } = await read(
      vendor('applicationApk: /a.apk, outputs: [{testApplication: /l.apk}], installOptions: -d  -t'),
    );
    expect(android).toMatchObject({
      outputs: [
        { testApplication: '/l.apk' },
        { application: '/a.apk', testApplication: expect.stringMatching(/^\/.*ci\/t.apk$/) },
      ],
      installOptions: ['-d', '-t'],
      disableWindowAnimation: true,
      applicationPmClear: false,
      listingArgs: undefined,
    });
  });

  it('warns about options that cannot affect the verdict, and needs no variables for them', async () => {
    const text = `${vendor('adbServers: [a]')}\ndebug: false\nanalyticsConfiguration: {token: "\${UNSET}"}`;
    expect((await read(text)).notices).toEqual([
      'ignoring analyticsConfiguration in the Marathonfile: the cluster keeps the history',
      'ignoring adbServers in the Marathonfile: the cluster provides the devices',
    ]);
  });

  it.each([
    [
      vendor('fileSyncConfiguration: {push: [{path: a, pathRoot: APP_DATA}]}'),
      'must be one of EXTERNAL_STORAGE, LOCAL_TMP',
    ],
    [vendor('instrumentationArgs: {host: "${UNSET}"}'), 'is not set'],
    [vendor('applicationPMClear: true'), 'is unknown'],
    ['vendorConfiguration: {type: Android}', 'needs testApplicationApk'],
  ])('refuses %s', async (text, message) => {
    await expect(read(text)).rejects.toThrow(message);
  });

  it('reads which files are pushed and pulled, with the defaults of Marathon', async () => {
    const pull = '[{relativePath: /a//b/}, {relativePath: c, pathRoot: LOCAL_TMP, aggregationMode: DEVICE_AND_POOL}]';
    const push = '[{path: d}, {path: e, pathRoot: EXTERNAL_STORAGE}]';
    const sections = `fileSyncConfiguration: {pull: ${pull}, push: ${push}}, allureConfiguration: {enabled: true}`;
    const { android, notices } = await read(`isCodeCoverageEnabled: true\n${vendor(sections)}`);
    expect(notices).toEqual([]);
    expect(android).toMatchObject({
      measuresCoverage: true,
      pushedFiles: [
        { path: 'd', root: 'LOCAL_TMP' },
        { path: 'e', root: 'EXTERNAL_STORAGE' },
      ],
      pulledFolders: [
        { path: 'a/b', root: 'EXTERNAL_STORAGE', groupedBy: ['device'] },
        { path: 'c', root: 'LOCAL_TMP', groupedBy: ['pool', 'device'] },
        { path: 'files/allure-results', root: 'APP_DATA', groupedBy: [] },
      ],
    });
  });

  it.each([
    [
      '{videoConfiguration: {enabled: false, width: 720}, screenshotConfiguration: {enabled: false}}',
      { kind: 'off' },
      0,
    ],
    ['{videoConfiguration: {enabled: false}}', { kind: 'animation' }, 1],
    ['{preferableRecorderType: screenshot}', { kind: 'animation' }, 1],
    ['{videoConfiguration: {timeLimit: 2, timeLimitUnits: MINUTES}}', { kind: 'video', partSeconds: 120 }, 0],
  ])('takes the screen recording %s as %j', async (section, screenRecording, warnings) => {
    const { android, notices } = await read(vendor(`screenRecordConfiguration: ${section}`));
    expect(android).toMatchObject({ screenRecording });
    expect(notices).toHaveLength(warnings);
  });

  it('records videos only if the file asks for them', async () => {
    expect((await read(vendor('autoGrantPermission: true'))).android?.screenRecording).toBeUndefined();
    expect((await read(`screenRecordingPolicy: ON_ANY\n${vendor('autoGrantPermission: true')}`)).android).toMatchObject(
      {
        screenRecording: { kind: 'video', width: 720, height: 1280, bitsPerSecond: 1_000_000, partSeconds: 180 },
        keepsAllVideos: true,
      },
    );
  });

  it('leaves out each invalid entry of pull with a warning', async () => {
    const pull =
      '[/sdcard/a, {relativePath: /./}, {relativePath: b}, {relativePath: a/../..}, {relativePath: "${UNSET}"}]';
    const { android, notices } = await read(vendor(`fileSyncConfiguration: {pull: ${pull}}`));
    expect(android?.pulledFolders).toMatchObject([{ path: 'b' }]);
    expect(notices).toEqual([
      expect.stringMatching(/^ignoring entry 1 of pull in line 1 .* must be a map, not "\/sdcard\/a"$/),
      expect.stringMatching(/^ignoring entry 2 of pull .* must be a folder below its pathRoot/),
      expect.stringMatching(/^ignoring entry 4 of pull .*"a\/..\/.."$/),
      expect.stringMatching(/^ignoring entry 5 of pull .* is not set$/),
    ]);
  });

  it.each([
    ['pull', vendor('fileSyncConfiguration: {pull: a}')],
    ['allureConfiguration', vendor('allureConfiguration: {enabled: true, relativeResultsDirectory: ""}')],
    ['allureConfiguration', vendor('allureConfiguration: {enable: true}')],
    ['screenRecordConfiguration', vendor('screenRecordConfiguration: {videoConfiguration: {width: wide}}')],
    ['screenRecordingPolicy', 'screenRecordingPolicy: NEVER'],
    ['isCodeCoverageEnabled', 'isCodeCoverageEnabled: ${UNSET}'],
  ])('only warns about an invalid %s, which version 0.4.0 accepted', async (key, text) => {
    expect((await read(text)).notices).toEqual([expect.stringContaining(`ignoring ${key} in line 1`)]);
  });

  it('notes that the tests want access to adb', async () => {
    const { android } = await read(vendor('testAccessConfiguration: {adb: true}'));
    expect(android?.wantsHostAccess).toBe(true);
  });

  it('selects serials, also with the address of the server', async () => {
    const { usesSerial } = await read('includeSerialRegexes: ["127.0.0.1:5037:e.*", p]\nexcludeSerialRegexes: [e2]');
    expect(['e1', 'e2', 'p', 'p2', undefined].filter(usesSerial!)).toEqual(['e1', 'p']);
  });
});

describe('errors', () => {
  it('lists all problems with their lines', async () => {
    const text = `name: \${APP}
vendorConfiguration:
  type: iOS
batchingStrategy:
  type: fixed-size
  sise: 3
retryStrategy: {type: always}
sortingStrategy: {type: success-rate, timeLimit: PT1H}
filteringConfiguration:
  allowlist:
    - type: allure
    - {type: method, regex: "("}
    - {type: method}
    - {type: fragmentation, index: 2, count: 2}`;
    expect(await read(text).catch(({ message }: Error) => message.replace(/.*\n/, ''))).toMatchInlineSnapshot(`
      "  line 1: the variable \${APP} is not set
        line 3: vendorConfiguration.type must be Android, not "iOS"
        line 4: batchingStrategy.size must be a whole number of at least 1
        line 6: batchingStrategy.sise is unknown: check its spelling and indentation
        line 7: retryStrategy.type must be one of no-retry, fixed-quota, not "always"
        line 8: sortingStrategy.timeLimit must be in the past: an instant as 2026-03-14T09:00:00Z, or a negative duration as -PT1H or -P30D, not "PT1H"
        line 11: filteringConfiguration.allowlist.type allure is not supported: write the tests of the plan to a file for the type fully-qualified-test-name
        line 12: filteringConfiguration.allowlist.regex must be a regular expression of RE2 or JavaScript, not "("
        line 13: filteringConfiguration.allowlist needs exactly one of regex, values and file
        line 14: filteringConfiguration.allowlist.index must be less than count, not "2""
    `);
  });

  it.each([
    ['name: a\nname: b', 'line 2: invalid YAML'],
    ['name: *a', 'invalid YAML: Unresolved alias'],
    ['poolingStrategy: &a {type: combo, list: [*a]}', 'invalid YAML'],
    ['- a', 'the file must be a map'],
    ['filteringConfiguration: {blocklist: [{type: method, file: missing}]}', 'file cannot be read: ENOENT'],
  ])('rejects %j', async (text, message) => {
    await expect(read(text)).rejects.toThrow(message);
  });
});
