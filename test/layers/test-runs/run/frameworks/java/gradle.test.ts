import { expect, test } from 'vitest';
import { detectGradle } from '../../../../../../layers/test-runs/run/frameworks/java/gradle.ts';
import { casesOf, frameworkFor, recorded, requestFor } from '../open-suite.ts';
import { suiteOf } from '../suite-of.ts';

const list = './src/test/java/p/A.java\n./src/test/java/p/B.java\n';
const CLASS_A = [
  { owner: 'p.A', kind: 'started' },
  { owner: 'p.A', kind: 'output', text: 'printed' },
  { owner: 'p.A', kind: 'case', suite: 'p.A$In', name: 'm()', status: 'failed', ms: 5, text: 'Error: no\n\tat m\n' },
  { owner: 'p.A', kind: 'ended', ms: 40 },
];

async function read(exitCode: number | null, written: readonly object[], output = '') {
  const gradle = await frameworkFor(detectGradle, './gradlew test');
  const tests = await gradle.readList(await recorded(0, { list }));
  const events = written.map((event) => JSON.stringify({ task: ':test', ...event })).join('\n');
  return gradle.readResults(tests, { ...(await recorded(exitCode, { events })), output });
}

test('reads the cases of each class, and accepts classes without any', async () => {
  expect([...(await read(1, CLASS_A)).results]).toMatchObject([
    [
      'p.A',
      {
        ms: 40,
        cases: [{ suite: 'p.A$In', message: 'Error: no', output: 'Error: no\n\tat m\nprinted' }, { isSummary: true }],
      },
    ],
    ['p.B', { cases: [] }],
    ['other classes', { cases: [] }],
  ]);
});

test('names the class that hangs or crashes', async () => {
  const events = [...CLASS_A, { owner: 'p.B', kind: 'started' }];
  const { results, unfinished } = await read(null, events);
  expect([...results.keys()]).toEqual(['p.A']);
  expect(unfinished).toEqual({ test: 'p.B' });
  const crash = "Process 'Gradle Test Executor 1' finished with non-zero exit value 3";
  expect(casesOf(await read(1, events, crash))).toEqual([
    'p.A$In#m() failed',
    'p.A#the build failed',
    'p.B#p.B failed',
    'p.B#the build failed',
  ]);
});

test('reports damaged events', async () => {
  expect((await read(0, [{}])).error).toBe('the Gradle event file is damaged');
});

test('fails the run if a task that must find tests has found none in any batch', async () => {
  const gradle = await frameworkFor(detectGradle, 'gradle clean :a:test');
  const required = { final: 'required :a:test\n' };
  expect(gradle.conclude?.([required, {}])?.script).toContain('no tests ran in :a:test');
  expect(gradle.conclude?.([required, { final: 'found :a:test\n' }])).toBeNull();
});

test.each(['gradle', 'gradle build', 'gradle test publish', 'gradle test --tests ATest'])(
  'runs `%s` whole, with its cases',
  async (command) => {
    await expect(detectGradle(requestFor(command))).rejects.toHaveProperty('observer.readCases');
  },
);

test.each([
  ['test', '', false, 1],
  ['clean test', '', true, 3],
  ['test deployToTest', '', true, 1],
  ['test', 'test.doLast { publish() }', true, 1],
  ['test', '// no doLast', true, 3],
  ['test', 'deploy.mustRunAfter test', true, 1],
  ['test', 'test { finalizedBy jacocoTestReport, upload }', true, 1],
  ['test', 'tasks.test { finalizedBy(tasks.jacocoTestReport) }', true, 3],
])('%s with `%s` and the consent %s has %i units', async (tasks, build, hasConsent, units) => {
  const gradle = (await detectGradle({ ...requestFor(`gradle ${tasks}`), hasConsent }))!;
  const tests = await gradle.readList(await recorded(0, { list, build }));
  expect(new Set(tests.map(({ id, unit = id }) => unit)).size).toBe(units);
});

test('finds a later step in a convention plugin', async () => {
  const files = { 'src/test/java/p/A.java': '', 'buildSrc/src/main/groovy/own.gradle': 'test.doLast { publish() }' };
  const suite = await suiteOf(files, ['gradle', 'test'], { hasConsent: true });
  expect(await suite.list()).toMatchObject([{ unit: 'all classes' }, { unit: 'all classes' }]);
});
