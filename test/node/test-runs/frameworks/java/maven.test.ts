import { join } from 'node:path';
import { expect, test } from 'vitest';
import { detectMaven } from '../../../../../node/test-runs/frameworks/java/maven.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';
import { casesOf, frameworkFor, openSuite, recorded, requestFor, succeeds } from '../open-suite.ts';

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

/** It is kept between runs, so that the plugins are downloaded only once. */
const REPOSITORY = join(import.meta.dirname, '../../../../../../node_modules/.cache/maven');
const UNRESOLVED = /could not be resolved|Could not (resolve|transfer)/;
const POM = `<project>
  <modelVersion>4.0.0</modelVersion><groupId>g</groupId><artifactId>a</artifactId><version>1</version>
  <properties><maven.compiler.source>8</maven.compiler.source><maven.compiler.target>8</maven.compiler.target></properties>
  <dependencies><dependency>
    <groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><version>5.11.4</version>
  </dependency></dependencies>
  <build><plugins><plugin><artifactId>maven-surefire-plugin</artifactId><version>2.22.2</version></plugin></plugins></build>
</project>`;

function classOf(folder: string, name: string, body = '@Test void m() {}'): Readonly<Record<string, string>> {
  const source = `package ${folder}; import org.junit.jupiter.api.*; class ${name} { ${body} }`;
  return { [`src/test/java/${folder}/${name}.java`]: source };
}

test('lists classes and runs exactly those of a batch with real Maven', { timeout: 600_000 }, async ({ skip }) => {
  skip(!succeeds('command -v mvn && command -v javac'), 'Maven or a JDK is not installed');
  const { path } = await projectFolder({
    'pom.xml': POM,
    ...classOf('p', 'ATest'),
    ...classOf('p', 'BTest', '@Nested class In { @Test void m() { throw new Error("wrong"); } }'),
    ...classOf('p', 'Helper'),
    ...classOf('q', 'ATest'),
  });
  const { ids, run } = await openSuite(detectMaven, `mvn -q -Dmaven.repo.local=${REPOSITORY} test`, path).catch(
    (error: Error) => {
      skip(UNRESOLVED.test(error.message), 'Maven cannot download its plugins');
      throw error;
    },
  );
  expect(ids).toEqual(['p.ATest', 'p.BTest', 'q.ATest']);
  const batch = await run(/^p/);
  expect([casesOf(batch), batch.error]).toEqual([['p.ATest#m passed', 'p.BTest$In#m failed'], undefined]);
  expect(batch.output).not.toContain('q.ATest');
});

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

test.each(['mvn verify', 'mvn test deploy', 'mvn -P test'])('rejects `%s`', async (command) => {
  await expect(detectMaven(requestFor(command))).rejects.toThrow('only the phase `test`');
});
