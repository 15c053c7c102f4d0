import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { startHere } from '../../support/command-line/command-here.ts';
import { needs } from '../../support/needs/needs.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { continuesOnlyWhenExcused } from '../continues-only-when-excused.ts';
import { MAVEN_EXECUTIONS, TWO_PARTS } from '../java-suites.ts';

describe('with Maven', needs('maven'), () => {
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

  continuesOnlyWhenExcused(TWO_PARTS.maven);

  it('counts only the execution that a filter selects', { timeout: 300_000 }, async () => {
    const filter = () => ['--filter', '@again', ...withoutCrash];
    expect(await runExecutions(filter)).toMatch(/^1 .*failed: 0 passed, 1 failed\n/s);
  });
});
