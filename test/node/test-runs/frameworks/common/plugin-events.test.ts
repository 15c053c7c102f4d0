import { expect, test } from 'vitest';
import { readList, readResults } from '../../../../../node/test-runs/frameworks/common/plugin-events.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

const TESTS = ['a', 'b'].map((id) => ({ id, suite: id, name: null, group: id }));
const end = (id: string, status: string) =>
  JSON.stringify({ event: 'end', test: id, ms: 1, cases: [{ suite: id, name: 'x', status, ms: 1 }] });

async function stepOf(lines: readonly string[], exitCode: number | null) {
  const { path } = await projectFolder(lines.length > 0 ? { 'events.jsonl': lines.join('\n') } : {});
  return { folder: path, root: path, exitCode, output: '' };
}

test('reads the complete events of a truncated file', async () => {
  const step = await stepOf([end('a', 'passed'), '{"event":"start","test":"b","name":"y"}', '{"event":"e'], null);
  const { results, ...rest } = await readResults(TESTS, step);
  expect([...results.keys()]).toEqual(['a']);
  expect(rest).toEqual({ unfinished: { test: 'b', name: 'y' }, problem: expect.stringContaining('truncated') });
});

test.each([
  ['passed', 0, false],
  ['passed', 1, true],
  ['failed', 1, false],
  ['failed', 139, true],
])('after a test has %s, the exit code %d is an error: %s', async (status, exitCode, isError) => {
  const read = await readResults(TESTS, await stepOf([end('a', 'passed'), end('b', status)], exitCode));
  expect('error' in read).toBe(isError);
});

test('does not mistake a plugin that was never loaded for an empty suite', async () => {
  await expect(readList(await stepOf([], 0))).rejects.toThrow('did not list');
});
