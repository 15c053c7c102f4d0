import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { startHere } from '../support/command-line/command-here.ts';
import { needs } from '../support/needs/needs.ts';
import { projectFolder } from '../support/workloads/project-folder.ts';
import { compareWithFramework } from './compare-with-framework.ts';
import { MAVEN_DEFAULT_GOAL, MAVEN_SUITE, MAVEN_EXECUTIONS } from './java-suites.ts';

describe('with Maven', needs('maven'), () => {
  compareWithFramework('mvn test with planted failures', MAVEN_SUITE);
  compareWithFramework('mvn with its default goal', MAVEN_DEFAULT_GOAL);

  async function runExecutions(names: (folder: string) => readonly string[]) {
    const { files, command, env } = MAVEN_EXECUTIONS;
    const { path } = await projectFolder(files);
    const flags = ['-C', path, '--local', '--no-history', '--workers', '1', '--retries', '0', ...names(path)];
    const started = startHere(['test', ...flags, '--', ...command], { ...env, PATH: process.env['PATH']! });
    const { code, stdout, stderr } = await started.ended;
    return `${code} ${stdout}${stderr}`;
  }
  const withoutCrash = ['--exclude', String.raw`p.ATest \(a@crash\)`];

  it('runs the executions after a quarantined failure, unless they are excluded', { timeout: 300_000 }, async () => {
    const quarantine = (folder: string) => ['--quarantine', join(folder, 'quarantine'), ...withoutCrash];
    expect(await runExecutions(quarantine)).toMatch(/^1 .*failed: 0 passed, 1 failed, 1 quarantined\n/s);
  });

  it('counts only the execution that a filter selects', { timeout: 300_000 }, async () => {
    const filter = () => ['--filter', '@again', ...withoutCrash];
    expect(await runExecutions(filter)).toMatch(/^1 .*failed: 0 passed, 1 failed\n/s);
  });

  it('applies an exclusion to the classes that -Dtest selects', { timeout: 300_000 }, async () => {
    const { files, command, env } = MAVEN_SUITE;
    const { path } = await projectFolder(files);
    const flags = ['-C', path, '--local', '--no-history', '--workers', '1', '--exclude', 'BTest'];
    const words = [...command, '-Dtest=q.ATest,BTest*'];
    const ended = await startHere(['test', ...flags, '--', ...words], { ...env, PATH: process.env['PATH']! }).ended;
    expect(ended).toMatchObject({ code: 0, stdout: expect.stringContaining('passed: 1 passed, 1 skipped') });
  });
});
