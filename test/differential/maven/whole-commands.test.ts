import { describe, expect, it } from 'vitest';
import { startHere } from '../../support/command-line/command-here.ts';
import { needs } from '../../support/needs/needs.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { compareWithFramework } from '../compare-with-framework.ts';
import { MAVEN_DEFAULT_GOAL, MAVEN_SUITE } from '../java-suites.ts';

describe('with Maven', needs('maven'), () => {
  compareWithFramework('mvn with its default goal', MAVEN_DEFAULT_GOAL);

  it('applies an exclusion to the classes that -Dtest selects', { timeout: 300_000 }, async () => {
    const { files, command, env } = MAVEN_SUITE;
    const { path } = await projectFolder(files);
    const flags = ['-C', path, '--local', '--no-history', '--workers', '1', '--exclude', 'BTest'];
    const words = [...command, '-Dtest=q.ATest,BTest*'];
    const ended = await startHere(['test', ...flags, '--', ...words], { ...env, PATH: process.env['PATH']! }).ended;
    expect(ended).toMatchObject({ code: 0, stdout: expect.stringContaining('passed: 1 passed, 1 skipped') });
  });
});
