import { execFileSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { findNodeTool } from '../../../layers/test-runs/run/frameworks/javascript/node-plugin.ts';
import { requestFor } from '../../layers/test-runs/run/frameworks/open-suite.ts';
import { needs } from '../../support/needs/needs.ts';
import { coveredLibrary } from '../javascript-suites.ts';
import { configOf } from '../jest/config-of.ts';
import { VITEST } from '../vitest/vitest-suites.ts';
import { afterOneBatch, compareFollowed } from './run-followed.ts';

const covers = (value: number): string => `it('sign', () => void require('../src/sign.js')(${value}));`;
const FILES = {
  ...configOf({ collectCoverageFrom: ['src/**'] }),
  ...coveredLibrary('module.exports ='),
  'test/a.test.js': covers(1),
  'test/b.test.js': covers(-1),
};
const LINES = `grep -E '^(SF|LH|LF):' coverage/lcov.info`;

function pathOf(tool: string): string {
  return realpathSync(execFileSync('sh', ['-c', `command -v ${tool}`], { encoding: 'utf8' }).trim());
}

describe('jest', needs('jest'), () => {
  test('leaves its merged reports', async () => {
    expect(await compareFollowed({ files: FILES, commands: [['jest', '--coverage']], later: LINES })).toContain('LH:5');
  });

  test('writes the reports of the provider v8 in each batch', async () => {
    const { printed } = await afterOneBatch(FILES, ['jest', '--coverage', '--coverageProvider=v8'], LINES);
    expect(printed).toContain('SF:src/sign.js');
  });
});

test('vitest leaves its merged reports', async () => {
  const imports = (value: number): string =>
    `it('sign', async () => (await import('./src/sign.js')).default(${value}));`;
  const files = { ...coveredLibrary('export default'), 'a.test.js': imports(1), 'b.test.js': imports(-1) };
  const commands = [[...VITEST, '--coverage', '--coverage.reporter=lcovonly']];
  expect(await compareFollowed({ files, commands, later: LINES })).toContain('LH:4');
});

describe.for(['c8', 'nyc'] as const)('%s', (tool) => {
  const later = `${tool} report -r lcovonly && ${LINES}; ${tool} check-coverage --lines 100`;

  test('adds to the data of an earlier start', needs(tool, 'mocha'), async () => {
    const files = { ...FILES, 'other/a.js': covers(0), 'other/b.js': covers(1) };
    const start = [process.execPath, pathOf(tool), '--include=src'];
    const commands = [
      [...start, 'mocha'],
      [...start, '--no-clean', '--check-coverage', '--lines=100', 'mocha', 'other'],
    ];
    expect(await compareFollowed({ files, commands, later })).toContain('exit code 0');
  });

  test('leaves its data after a failed test', needs(tool, 'mocha'), async () => {
    const files = { ...FILES, 'test/c.test.js': `it('fails', () => { throw new Error(); });` };
    const commands = [[tool, '--check-coverage', '--lines=100', 'mocha']];
    expect(await compareFollowed({ files, commands, later, task: 'report' })).toContain('SF:src/sign.js');
  });
});

test.for(['@playwright/test', 'playwright'])('the program of %s is a direct start of Playwright', (name) => {
  const command = ['/bin/node', `/project/node_modules/${name}/cli.js`, 'test', '-x'];
  const found = findNodeTool({ ...requestFor(''), command }, 'playwright', /^--list$/);
  expect(found).toMatchObject({ args: ['test', '-x'], isWrapped: false, start: expect.stringContaining('/cli.js') });
});
