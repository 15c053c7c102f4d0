import { expect, test } from 'vitest';
import { detectGradle } from '../../../../../node/test-runs/frameworks/java/gradle.ts';
import { casesOf, frameworkFor, recorded } from '../open-suite.ts';

const CLASS_A = [
  { owner: 'p.A', kind: 'started' },
  { owner: 'p.A', kind: 'output', text: 'printed' },
  { owner: 'p.A', kind: 'case', suite: 'p.A$In', name: 'm()', status: 'failed', ms: 5, text: 'Error: no\n\tat m\n' },
  { owner: 'p.A', kind: 'ended', ms: 40 },
];
const COMPLETE = [...CLASS_A, { owner: '', kind: 'complete' }];

async function read(exitCode: number | null, list: readonly object[]) {
  const gradle = await frameworkFor(detectGradle, './gradlew test');
  const tests = await gradle.readList(await recorded(0, { list: ':test p.A\n:test p.B\n' }));
  const events = list.map((event) => JSON.stringify({ task: ':test', ...event })).join('\n');
  return gradle.readResults(tests, await recorded(exitCode, { events }));
}

test('reads the cases of each class, and accepts classes without any', async () => {
  expect([...(await read(0, COMPLETE)).results]).toMatchObject([
    ['p.A', { ms: 40, cases: [{ suite: 'p.A$In', message: 'Error: no', output: 'Error: no\n\tat m\nprinted' }] }],
    ['p.B', { cases: [] }],
  ]);
});

test('names the class that hangs or crashes', async () => {
  const events = [...CLASS_A, { owner: 'p.B', kind: 'started' }];
  const { results, unfinished } = await read(null, events);
  expect([[...results.keys()], unfinished]).toEqual([['p.A'], { test: 'p.B' }]);
  expect(casesOf(await read(1, events))).toEqual(['p.A$In#m() failed', 'p.B#p.B failed']);
});

test('reports a failure after the tests, and damaged events', async () => {
  expect((await read(1, COMPLETE)).error).toBe('Gradle ended with exit code 1\nthe output');
  expect(await read(0, [{}])).toEqual({ results: new Map(), problem: 'the Gradle event file is damaged' });
});

test('reports no result for the classes of a task that Gradle has skipped', async () => {
  expect(await read(0, [])).toEqual({ results: new Map() });
});
