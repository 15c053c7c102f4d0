import { expect, test } from 'vitest';
import { readClasses } from '../../../../../../layers/test-runs/run/frameworks/java/java-suite.ts';
import { detectMaven } from '../../../../../../layers/test-runs/run/frameworks/java/maven.ts';
import { judge } from '../../../../../../src/testing/verdicts.ts';
import { casesOf, recorded, requestFor } from '../open-suite.ts';

const list = './a/src/test/java/p/A.java\n./a/src/test/resources/C.java\n./b/src/integrationTest/kotlin/p/B.kt\n';
const LOG = `[INFO] Running p.A
[INFO] Tests run: 1, Failures: 0, Errors: 0, Skipped: 0, Time elapsed: 1.261 s -- in p.A
`;
const PASSED = '<testsuite><testcase classname="p.A$In" name="m" time="0.1"/></testsuite>';
const FAILED_HOOK = '<testsuite><testcase classname="p.A" name=""><error message="hook"/></testcase></testsuite>';

async function open(build = '', needsList = false, exclude: readonly string[] = [], filter: readonly string[] = []) {
  const maven = (await detectMaven({
    ...requestFor('./mvnw -P verify clean test'),
    needsList,
    patterns: { filter, exclude },
  }))!;
  return { maven, tests: await maven.readList(await recorded(0, { list, build })) };
}

async function read(exitCode: number | null, files: Readonly<Record<string, string>>, firstTest = 0) {
  const { maven, tests } = await open();
  return maven.readResults(tests.slice(firstTest), await recorded(exitCode, { 'command.log': LOG, ...files }));
}

test('gives the classes that are not listed to exactly one batch', async () => {
  const { maven, tests } = await open();
  const selections = [tests.slice(0, 1), tests.slice(1), tests].map((batch) => maven.run(batch).files?.['classes']);
  expect(selections).toEqual(['only\np.A', 'except\np.A', 'except']);
});

test('gives no module to a class that several have, so that the quarantine of one does not excuse it', async () => {
  const list = ['./app/src/test/java/p/A.java', './core/src/test/java/p/A.java', './core/src/test/java/p/B.java'].join(
    '\n',
  );
  expect(await readClasses(await recorded(0, { list }))).toMatchObject([
    { id: 'p.A', group: '.' },
    { id: 'p.B', group: './core' },
  ]);
});

test.each([
  ['p.A#m (2)', 'p.A#m'],
  ['p.A#p.A', 'p.A#'],
])('lets the build continue after the case that the report calls %s', async (entry, nameInBuild) => {
  const maven = (await detectMaven({ ...requestFor('mvn test'), needsList: true, quarantined: [entry] }))!;
  const tests = await maven.readList(await recorded(0, { list, build: '' }));
  const patterns = maven.run(tests).files!['continue']!.split('\n');
  const continuesAfter = (name: string) => patterns.some((pattern) => new RegExp(`^${pattern}$`).test(name));
  expect([nameInBuild, 'p.A#other'].map(continuesAfter)).toEqual([true, false]);
});

test('assigns reports to their classes', async () => {
  const { results } = await read(0, { 'selected-1/TEST-p.A.xml': PASSED, 'selected-2/TEST-p.Generated.xml': PASSED });
  expect([...results]).toMatchObject([
    ['p.A', { ms: 1261, cases: [{ suite: 'p.A$In', name: 'm' }] }],
    ['p.B', { cases: [] }],
    ['other classes', { ms: 100 }],
  ]);
});

test('counts the classes of other batches only as members of a suite class', async () => {
  expect(casesOf(await read(0, { 'all-1/TEST-p.A$In.xml': PASSED }, 1))).toEqual([]);
  expect(casesOf(await read(0, { 'selected-1/TEST-p.A$In.xml': PASSED }, 1))).toEqual(['p.A$In#m passed']);
});

test('reports a failed hook, which may hide the failures of later modules', async () => {
  const { results, mayHideError } = await read(1, { 'selected-1/TEST-p.A.xml': FAILED_HOOK });
  expect(results.get('p.A')?.cases).toMatchObject([{ name: 'p.A', outside: true }, { isSummary: true }]);
  expect(mayHideError).toBe(true);
});

test('doubts a continued build, and can omit its failed methods', async () => {
  const { maven, tests } = await open('', true);
  const files = { 'selected-1-a@b/TEST-p.A.xml': FAILED_HOOK.replace('name=""', 'name="m(int)[1]"') };
  const { results } = await maven.readResults(tests, await recorded(0, files));
  expect(results.get('p.A')).toMatchObject({ mayHideError: true, cases: [{ pattern: 'a@b p.A#m' }] });
  expect(maven.run([{ ...tests[0]!, omits: ['a@b p.A#m'] }]).files?.['omitted']).toBe('a@b p.A#m');
});

test('names the class that hangs or crashes', async () => {
  const log = `${LOG}[INFO] Running p.B\n`;
  const files = { 'selected-1/TEST-p.A.xml': PASSED, 'command.log': log };
  const hung = await read(null, files);
  expect([...hung.results.keys()]).toEqual(['p.A']);
  expect(hung.unfinished).toEqual({ test: 'p.B' });
  expect(hung.mayHideError).toBe(true);
  const crash = '[ERROR] The forked VM terminated without properly saying goodbye. VM crash or System.exit called?';
  expect(casesOf(await read(1, { ...files, 'command.log': log + crash }))).toEqual([
    'p.A$In#m passed',
    'p.B#p.B failed',
    'p.B#the build failed',
  ]);
});

test('does not take a retry that ends before a class for a success of its hook', async () => {
  const { tests } = await open();
  const batches = [await read(1, { 'selected-1/TEST-p.A.xml': FAILED_HOOK }), await read(1, {})];
  const runs = batches.map(({ results }, batch) => ({ ...results.get('p.A')!, batch }));
  expect(judge(tests[0]!, '', runs, { passes: 'any', isQuarantined: () => false })).toMatchObject([
    { verdict: 'failed' },
  ]);
});

test.each([
  ['first', 'failed'],
  ['second', 'flaky'],
])('after a retry of the %s execution, a hook that failed in the second is %s', async (execution, verdict) => {
  const { tests } = await open();
  const batches = [
    await read(1, { 'selected-2-a@second/TEST-p.A.xml': FAILED_HOOK }),
    await read(1, { [`selected-1-a@${execution}/TEST-p.A.xml`]: PASSED }),
  ];
  const runs = batches.map(({ results }, batch) => ({ ...results.get('p.A')!, batch }));
  expect(judge(tests[0]!, '', runs, { passes: 'any', isQuarantined: () => false })[0]).toMatchObject({ verdict });
});

test.each(['The forked VM terminated', 'See reports for the individual test results.'])(
  'fails a build that has continued after `%s`',
  async (log) => {
    const { maven, tests } = await open('', true);
    expect(await maven.readResults(tests, await recorded(0, { 'command.log': log }))).toHaveProperty('error');
  },
);

test.each([
  [1, 'failed'],
  [0, 'flaky'],
])('after a retry that ends with %d, a crash in the second execution is %s', async (exitCode, verdict) => {
  const { tests } = await open();
  const first = { 'selected-1-a@first/TEST-p.A.xml': PASSED };
  const crashed = await read(1, { ...first, 'command.log': `${LOG}Running p.A\nThe forked VM terminated` });
  const runs = [crashed, await read(exitCode, first)].map(({ results }, batch) => ({ ...results.get('p.A')!, batch }));
  expect(judge(tests[0]!, '', runs, { passes: 'any', isQuarantined: () => false })[1]).toMatchObject({ verdict });
});

test('reports a crash although another execution of the class has ended', async () => {
  const { maven, tests } = await open('', true);
  const files = { 'selected-2/TEST-p.A.xml': PASSED, 'command.log': `Running p.A\nThe forked VM terminated\n${LOG}` };
  expect(casesOf(await maven.readResults(tests, await recorded(0, files)))).toContain('p.A#p.A failed');
});

test('excludes one of several executions of a class', async () => {
  const { maven, tests } = await open('', true, ['A \\(a@third\\)', 'second']);
  expect(maven.run(tests).files?.['excluded']).toBe('p.A (a@third)');
  const only = { 'selected-2-a@second/TEST-p.A.xml': FAILED_HOOK };
  const both = { ...only, 'selected-1-a@first/TEST-p.A.xml': PASSED };
  expect(casesOf(await maven.readResults(tests, await recorded(0, only)))).toEqual(['p.A#p.A failed']);
  expect(casesOf(await maven.readResults(tests, await recorded(0, both)))).toEqual(['p.A$In#m passed']);
});

test.each([
  [String.raw`p\.A \(a@first\)`, ['p.A']],
  [String.raw`^p.A \(.*first`, ['p.A']],
  ['@first', ['p.A', 'p.B']],
  [String.raw`\(a@f|none`, ['p.A', 'p.B']],
])('the filter `%s` selects one execution, for which %j have to run', async (filter, filteredLater) => {
  const { maven, tests } = await open('', true, [], [filter]);
  maven.run(tests);
  expect(maven.configured?.()).toEqual({ filteredLater });
  const both = { 'selected-1-a@first/TEST-p.A.xml': PASSED, 'selected-2-a@second/TEST-p.A.xml': FAILED_HOOK };
  expect(casesOf(await maven.readResults(tests, await recorded(0, both)))).toEqual(['p.A$In#m passed']);
});

test.each([[['(?:A|B)$']], [['@first', 'p']]])('the filters %j select classes with all executions', async (filters) => {
  const { maven, tests } = await open('', true, [], filters);
  expect(maven.configured?.()).toEqual({});
  const files = { 'selected-2-a@second/TEST-p.A.xml': FAILED_HOOK };
  expect(casesOf(await maven.readResults(tests, await recorded(0, files)))).toEqual(['p.A#p.A failed']);
});

test.each([
  ['mvn test -Dtest=A,B', ''],
  ['mvn test', '<failIfNoTests>true</failIfNoTests>'],
])('lists the classes of `%s` with `%s` as one unit if they are filtered', async (command, build) => {
  const maven = (await detectMaven({ ...requestFor(command), needsList: true }))!;
  const tests = await maven.readList(await recorded(0, { list, build }));
  expect(tests.map(({ unit }) => unit)).toEqual(Array(3).fill('all classes'));
});

test.each([
  ['p.A,B', ['p.A', 'p.B']],
  ['p/*.java', ['p.A', 'p.B']],
  ['**/A#m+n, p.?', ['p.A', 'p.B', 'q.A']],
  ['!B', ['p.A', 'p.B', 'q.A']],
])('lists the classes that -Dtest=%s may select', async (value, ids) => {
  const maven = (await detectMaven({ ...requestFor('mvn'), command: ['mvn', 'test', `-Dtest=${value}`] }))!;
  const sources = `${list}./src/test/java/q/A.java`;
  const tests = await maven.readList(await recorded(0, { list: sources, build: '' }));
  expect(tests.map(({ id }) => id)).toEqual([...ids, 'other classes']);
});

test('runs the command whole if -Dtest names one class', async () => {
  const maven = (await detectMaven(requestFor('mvn test -Dtest=A')))!;
  await expect(maven.readList(await recorded(0, { list, build: '' }))).rejects.toHaveProperty('observer.readCases');
});

test('lets Maven judge an execution in which no batch has run a case of -Dtest', async () => {
  const maven = (await detectMaven(requestFor('mvn test -Dtest=A,B')))!;
  const first = { 'final-a@test': 'ran', 'final-b@test': 'none' };
  expect(maven.conclude?.([first, { 'final-a@test': 'none', 'final-b@test': 'ran' }])).toBeNull();
  expect(maven.conclude?.([first, first])?.script).toContain('-Dtest=A,B');
});

test('divides a filtered build that turns failIfNoTests off', async () => {
  const { tests } = await open('<failIfNoTests>false</failIfNoTests>', true);
  expect(tests.filter(({ unit }) => unit !== undefined)).toEqual([]);
});

test('counts the members of a selected suite class although another filter names an execution', async () => {
  const { maven, tests } = await open('', true, [], ['B$', '@other']);
  const files = { 'selected-1-a@first/TEST-p.A.xml': FAILED_HOOK };
  expect(casesOf(await maven.readResults(tests, await recorded(0, files)))).toEqual(['p.A#p.A failed']);
});

test('passes without cases only if the build has run', async () => {
  const { maven, tests } = await open();
  expect(maven.configured?.()).toEqual({});
  maven.run(tests);
  expect(maven.configured?.()).toEqual({ allowsEmpty: true });
});

test('reports damaged files', async () => {
  const { error } = await read(0, { 'selected-1/TEST-p.A.xml': PASSED.slice(0, -5) });
  expect(error).toContain('TEST-p.A.xml cannot be read');
});

test.each(['mvn', 'mvn verify', 'mvn test jacoco:check', 'mvn -P test', 'mvn test -DfailIfNoTests'])(
  'runs `%s` whole, with its cases',
  async (command) => {
    await expect(detectMaven(requestFor(command))).rejects.toHaveProperty('observer.readCases');
  },
);

test.each([
  ['<artifactId>testng</artifactId>', 'uses testng'],
  ['<execution><goals><goal>check</goal></goals><phase>test</phase></execution>', '`check` runs after the tests'],
])('runs a build with %s whole', async (pom, reason) => {
  await expect(open(pom)).rejects.toThrow(reason);
});

test.each([
  ['<goal>migrate</goal>', false, 1],
  ['<goal>migrate</goal>', true, 3],
  ['<goal>prepare-agent</goal></goals><phase>validate</phase><goals><goal>exec</goal>', false, 1],
  ['<goal>exec</goal></goals><phase>deploy</phase><goals>', false, 3],
  ['<goal>prepare-agent</goal>', false, 3],
])('a build with %s and the consent %s has %i units', async (goals, hasConsent, units) => {
  const maven = (await detectMaven({ ...requestFor('mvn test'), hasConsent }))!;
  const tests = await maven.readList(
    await recorded(0, { list, build: `<execution><goals>${goals}</goals></execution>` }),
  );
  expect(new Set(tests.map(({ id, unit = id }) => unit)).size).toBe(units);
  expect(maven.configured?.().notices).toEqual(units === 1 ? [expect.stringContaining('--workers N')] : undefined);
});
