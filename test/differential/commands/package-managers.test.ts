import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { startHere } from '../../support/command-line/command-here.ts';
import { needs } from '../../support/needs/needs.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { matches, nodeTests } from './printed-cases.ts';
import { meeting, packageWith, runScript } from './run-script.ts';
import { compareWorkspace, WORKSPACE } from './workspace.ts';

const SHARED = {
  'package.json': JSON.stringify({ private: true, workspaces: ['p/*'] }),
  'pnpm-workspace.yaml': 'packages: [p/*]\nverifyDepsBeforeRun: false',
};
const member = (name: string, test: string): string => JSON.stringify({ name, version: '1.0.0', scripts: { test } });

describe('with pnpm', needs('pnpm'), () => {
  // pnpm puts a label before each line, which hides the cases that an unknown framework prints.
  compareWorkspace(['pnpm', '--color', '-r', '--no-bail', 'test'], matches(/CASE (?!whole)(\S+) (passed|failed)/g));

  test('gives packages that start together to different workers', async () => {
    const files = {
      ...SHARED,
      'p/a/package.json': member('a', 'node --test'),
      'p/a/a.test.js': meeting('a'),
      // The second worker reaches the other package first, in which it has no share.
      'p/b/package.json': member('b', 'sleep $QUORATE_TEST_WORKER; node --test'),
      'p/b/b.test.js': meeting('b'),
    };
    const run = await runScript(files, 'pnpm -r --workspace-concurrency=2 test');
    expect(run.cases, run.printed).toEqual(['[p/a] a.test.js#a passed', '[p/b] b.test.js#b passed']);
  });

  test.each([
    ['current', 0],
    ['outdated', 1],
    ['incomplete', 1],
  ])('installs the %s dependencies of a workspace as often as alone', async (state, installations) => {
    const project = await projectFolder({
      'package.json': JSON.stringify({ scripts: { test: 'node --test', prepare: 'echo installs >>"$LOG"' } }),
      'pnpm-workspace.yaml': 'packages: [p/*]\nverifyDepsBeforeRun: install',
      'p/a/package.json': JSON.stringify({ name: 'a', dependencies: { b: 'workspace:*' } }),
      'p/b/package.json': member('b', 'true'),
      'a.test.js': nodeTests({ a: 'true' }),
    });
    const log = join((await projectFolder({})).path, 'log');
    const env = { PATH: process.env['PATH']!, HOME: process.env['HOME']!, LOG: log };
    // The machines of a cluster have other stores too.
    execFileSync('pnpm', ['install', '--offline', '--store-dir', `${log}-store`], { cwd: project.path, env });
    if (state === 'outdated') project.write({ 'p/a/package.json': member('a', 'true') });
    if (state === 'incomplete') project.write({ 'p/c/package.json': member('c', 'true') });
    writeFileSync(log, '');
    const flags = ['-C', project.path, '--local', '--no-history', '--workers', '1'];
    const { code, stderr } = await startHere(['test', ...flags, '--', 'pnpm', 'test'], env).ended;
    expect(code, stderr).toBe(0);
    expect(readFileSync(log, 'utf8')).toBe('installs\n'.repeat(installations));
  });

  test('leaves the output of a framework to the script that reads it', async () => {
    const files = {
      ...SHARED,
      'p/a/package.json': member('a', '! node --test | grep deprecated'),
      'p/a/a.test.js': `console.log('deprecated')`,
      'p/b/package.json': member('b', 'true'),
    };
    expect((await runScript(files, 'pnpm -r test')).code).toBe(1);
  });
});

describe('with Yarn', needs('yarn'), () => {
  compareWorkspace(['yarn', 'workspaces', 'run', 'test']);

  test('finds a framework whose script replaces NODE_OPTIONS', async () => {
    const files = {
      ...packageWith('NODE_OPTIONS=--no-warnings node --test'),
      'a.test.js': meeting('a'),
      'b.test.js': meeting('b'),
    };
    const run = await runScript(files, 'yarn test');
    expect(run.cases, run.printed).toEqual(['a.test.js#a passed', 'b.test.js#b passed']);
  });
});

test('filters select among the divided tests, and say that the others run', async () => {
  const run = await runScript(WORKSPACE, 'npm test --workspaces', ['--filter', 'p/a']);
  expect(run.printed).toContain('passed: 3 passed');
  expect(run.printed).toContain('filters do not apply to the tests that are not divided');
});

test('begins ids with the folder, and with the command if the folder has had another', async () => {
  const files = {
    ...SHARED,
    'p/a/package.json': member('a', 'node --test x.js && node --test y.js && node --test y.js'),
    'p/a/x.js': `require('node:test')('x')`,
    'p/a/y.js': `require('node:test')('y')`,
  };
  const { report } = await runScript(files, 'npm test --workspaces');
  expect(report.cases.map(({ test, file }) => `${test} in ${file}`)).toEqual([
    '[p/a] x.js in p/a/x.js',
    '[p/a: node --test y.js] y.js in p/a/y.js',
    '[p/a: node --test y.js (2)] y.js in p/a/y.js',
  ]);
});

test.each(['npx --workspaces', 'npm exec --workspaces --', 'npx -w p/a -w p/b', 'npx -w p'])(
  '%s runs the tests of each package',
  async (launcher) => {
    const files = {
      ...SHARED,
      'p/a/package.json': member('a', 'true'),
      'p/a/a.test.js': nodeTests({ a: 'true' }),
      'p/b/package.json': member('b', 'true'),
      'p/b/b.test.js': nodeTests({ b: 'false' }),
    };
    const run = await runScript(files, `${launcher} node --test`, ['--retries', '0']);
    expect(run.cases, run.printed).toEqual(['[p/a] a.test.js#a passed', '[p/b] b.test.js#b failed']);
  },
);
