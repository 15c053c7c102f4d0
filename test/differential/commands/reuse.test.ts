import { readFileSync, utimesSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { RunReport } from '../../../layers/test-runs/run/results/run-report.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { needs } from '../../support/needs/needs.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { placeWorkers } from '../place-workers.ts';

const TIMEOUT = { timeout: 600_000 };

/** A test job gives its cache back after the run has ended. The next job would get another one before that. */
async function untilJobsEnded(path: string, env: Readonly<Record<string, string>>) {
  if (env['QUORATE_URL'] === undefined) return;
  const client = new QuorateClient({ urls: env['QUORATE_URL'].split(','), token: env['QUORATE_TOKEN']! });
  const { items } = await client.jobs.list({ search: basename(path) });
  expect(items).not.toEqual([]);
  for (const { id } of items) await client.jobs.wait(id);
}

/** Returns a project whose tests are skipped with a random reason, which repeats only if it comes from a cache. */
async function openProject(files: Readonly<Record<string, string>>, command: readonly string[]) {
  const project = await projectFolder({ '.gitignore': 'generated', ...files });
  const place = placeWorkers();
  const env = { PATH: process.env['PATH']!, HOME: process.env['HOME']!, ...place.env };
  const run = async (...flags: string[]) => {
    const own = ['-C', project.path, '--no-history', '--workers', '1', ...place.flags, ...flags];
    const { code, stdout, stderr } = await startHere(['test', ...own, '--', ...command], env).ended;
    expect(code, stdout + stderr).toBe(0);
    await untilJobsEnded(project.path, env);
    const { cases } = JSON.parse(readFileSync(join(project.path, '.quorate-test/results.json'), 'utf8')) as RunReport;
    return cases.map(({ name, attempts }) => `${name} ${attempts[0]?.message ?? ''}`).join();
  };
  return { project, run };
}

describe('--reuse', () => {
  it("uses Go's results, unless a file that a test reads has changed", { ...needs('go'), ...TIMEOUT }, async () => {
    const source = `package m
import ("os"; "testing"; "time")
func TestReads(t *testing.T) { text, _ := os.ReadFile("input"); t.Skip(string(text), time.Now().UnixNano()) }`;
    const files = { 'go.mod': 'module example.com/m\n', 'm_test.go': source, input: 'a' };
    const { project, run } = await openProject(files, ['go', 'test', '.']);
    // Go caches nothing that has read a new file.
    utimesSync(join(project.path, 'input'), 1e9, 1e9);
    const first = await run('--reuse');
    expect(await run('--reuse')).toBe(first);
    expect(await run()).not.toBe(first);
    project.write({ input: 'b' });
    expect(await run('--reuse')).toMatch(/^TestReads b/);
    for (const text of ['e', 'f'])
      expect(await run('--reuse', '--prepare', `printf ${text} >input`)).toMatch(`TestReads ${text}`);
    project.write({ 'm_test.go': source.replace('"input"', '"generated"') });
    for (const text of ['c', 'd'])
      expect(await run('--reuse', '--prepare', `printf ${text} >generated`)).toMatch(`TestReads ${text}`);
  });

  it("uses jest's transforms of the files that have not changed", { ...needs('jest'), ...TIMEOUT }, async () => {
    const { project, run } = await openProject(
      {
        'package.json': JSON.stringify({ jest: { transform: { 'test\\.js$': './stamp.js' } } }),
        'stamp.js': `exports.process = (text) => ({ code: text.replace('STAMP', Math.random()) })`,
        'a.test.js': `test('a STAMP', () => {})`,
      },
      ['jest'],
    );
    const first = await run('--reuse');
    expect(await run('--reuse')).toBe(first);
    expect(await run()).not.toBe(first);
    project.write({ 'a.test.js': `test('b STAMP', () => {})` });
    expect(await run('--reuse')).toMatch(/^b 0\./);
  });
});
