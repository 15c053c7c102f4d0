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

  it('runs the executions after a quarantined failure, unless they are excluded', { timeout: 300_000 }, async () => {
    const { files, command, env } = MAVEN_EXECUTIONS;
    const { path } = await projectFolder(files);
    const flags = ['-C', path, '--local', '--no-history', '--workers', '1', '--retries', '0'];
    const names = ['--quarantine', join(path, 'quarantine'), '--filter', '^p.ATest \\(a@again\\)$'];
    names.push('--exclude', 'p.ATest \\(a@crash\\)');
    const { code, stdout, stderr } = await startHere(['test', ...flags, ...names, '--', ...command], {
      ...env,
      PATH: process.env['PATH']!,
    }).ended;
    expect([code, stdout + stderr]).toEqual([
      1,
      expect.stringMatching(/1 failed.*1 quarantined|1 quarantined.*1 failed/),
    ]);
  });
});
