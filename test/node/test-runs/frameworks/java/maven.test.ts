import { expect, test } from 'vitest';
import { detectMaven } from '../../../../../node/test-runs/frameworks/java/maven.ts';
import { casesOf, frameworkFor, recorded, requestFor } from '../open-suite.ts';

const LIST = 'a@t p.A\na@t p.A$In\na@t p.B\nb@t p.A\n';
const LOG = `[INFO] Running p.A
[INFO] Tests run: 1, Failures: 0, Errors: 0, Skipped: 0, Time elapsed: 1.261 s -- in p.A
`;
const PASSED = '<testsuite><testcase classname="p.A$In" name="m" time="0.1"/></testsuite>';
const FAILED_HOOK = '<testsuite><testcase classname="p.A" name=""><error message="hook"/></testcase></testsuite>';

async function read(exitCode: number | null, files: Readonly<Record<string, string>>) {
  const maven = await frameworkFor(detectMaven, './mvnw clean test');
  const tests = await maven.readList(await recorded(0, { list: LIST }));
  const defaults = { 'maven.log': LOG, events: 'a@t started\na@t failed\n' };
  return maven.readResults(tests, await recorded(exitCode, { ...defaults, ...files }));
}

test('assigns reports to the outer classes of their modules', async () => {
  const events = 'a@t started\na@t passed\nb@t started\nb@t passed\n';
  const { results } = await read(0, { events, 'a@t TEST-p.A$In.xml': PASSED });
  expect([...results]).toMatchObject([
    ['p.A (a@t)', { ms: 1261, cases: [{ suite: 'p.A$In', name: 'm' }] }],
    ['p.B', { cases: [] }],
    ['p.A (b@t)', { cases: [] }],
  ]);
});

test('reports a failed hook, and no results for the modules after it', async () => {
  const { results, error } = await read(1, { 'a@t TEST-p.A.xml': FAILED_HOOK });
  expect([...results]).toMatchObject([
    ['p.A (a@t)', { cases: [{ name: 'p.A', outside: true }] }],
    ['p.B', { cases: [] }],
  ]);
  expect(error).toBeUndefined();
});

test('names the class that hangs or crashes', async () => {
  const log = `${LOG}[INFO] Running p.B\n`;
  const hung = await read(null, { events: 'a@t started\n', 'TEST-p.A.xml': PASSED, 'maven.log': log });
  expect([casesOf(hung), hung.unfinished]).toEqual([['p.A$In#m passed'], { test: 'p.B' }]);
  const crash = '[ERROR] The forked VM terminated without properly saying goodbye. VM crash or System.exit called?';
  const crashed = await read(1, { 'a@t TEST-p.A.xml': FAILED_HOOK, 'maven.log': log + crash });
  expect(casesOf(crashed)).toEqual(['p.A#p.A failed', 'p.B#p.B failed']);
});

test('reports damaged files, and a failure that no case explains', async () => {
  const { results, problem, error } = await read(1, { 'a@t TEST-p.A.xml': PASSED.slice(0, -5) });
  expect(results.has('p.A (a@t)')).toBe(false);
  expect(problem).toContain('TEST-p.A.xml cannot be read');
  expect(error).toBe('Maven ended with exit code 1\nthe output');
});

test('fails the run if a selection that must find tests has found none in any batch', async () => {
  const maven = await frameworkFor(detectMaven, 'mvn test -Dtest=A#m');
  const tests = await maven.readList(await recorded(0, { list: LIST, facts: 'required a@t\nnotice x\nnotice x\n' }));
  expect(maven.configured?.()).toEqual({ notices: ['x'] });
  const events = 'a@t started\na@t passed\n';
  await maven.readResults(tests, await recorded(0, { events }));
  expect(maven.conclude?.([])?.script).toContain('no tests ran in a@t');
  await maven.readResults(tests, await recorded(0, { events, 'a@t TEST-p.A$In.xml': PASSED }));
  expect(maven.conclude?.([])).toBeNull();
});

test.each(['mvn verify', 'mvn test deploy', 'mvn -P test'])('rejects `%s`', async (command) => {
  await expect(detectMaven(requestFor(command))).rejects.toThrow('only the phase `test`');
});
