import { execFileSync } from 'node:child_process';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { detectFramework } from '../../../layers/test-runs/run/detect-framework.ts';
import { suiteOf } from '../../layers/test-runs/run/frameworks/suite-of.ts';
import { needs } from '../../support/needs/needs.ts';
import { runAsThirdWorker } from '../javascript-suites.ts';
import { configOf } from './config-of.ts';

describe('with jest', needs('jest'), () => {
  test.each([
    [1, 1],
    ['1%', 2],
  ])('with `maxWorkers: %s` in a preset, two files are %d units', async (maxWorkers, units) => {
    const files = {
      'package.json': JSON.stringify({ jest: { preset: 'shared', cacheDirectory: 'cache' } }),
      'node_modules/shared/jest-preset.json': JSON.stringify({ maxWorkers }),
      'a.test.js': '',
      'b.test.js': '',
    };
    const tests = await (await suiteOf(files, ['jest'])).list();
    expect(new Set(tests.map(({ id, unit = id }) => unit)).size).toBe(units);
  });

  test("waits for late work if the user's cache makes jest do so", async () => {
    const { root, execute } = await suiteOf(
      {
        'package.json': JSON.stringify({ jest: { transform: {} } }),
        'a.test.js': `test('a', () => {})`,
        'b.test.js': `test('b', () => {})`,
        // The clock runs faster, and timers keep their order.
        'late.js': `module.exports = () => {
          const real = setTimeout;
          globalThis.setTimeout = (call, ms) => real(call, ms / 1000);
          setImmediate(() => setTimeout(() => process.exit(7), 100_000));
        }`,
      },
      ['true'],
    );
    const env = { PATH: process.env['PATH'], TMPDIR: root };
    execFileSync('jest', ['a.test.js'], { cwd: root, env, stdio: 'ignore' });
    const [cache = ''] = globSync(`${root}/jest_*/perf-cache-*`);
    writeFileSync(cache, readFileSync(cache, 'utf8').replace(/\d+\]/, '5]'));
    const command = ['env', `TMPDIR=${root}`, 'jest', '-w2', '--globalTeardown=./late.js'];
    const framework = await detectFramework({ command, folder: root, env, name: null, list: null, split: null });
    const step = framework.run([{ id: 'a.test.js', group: 'a.test.js', suite: 'a.test.js', name: null }]);
    expect(await execute(step)).toMatchObject({ exitCode: 7 });
  });

  test('has the number of the worker, and ends when a file is taken', async () => {
    const source = `setInterval(() => {}, 1000); test(process.env.JEST_WORKER_ID, () => {})`;
    // With this many files, jest always uses child processes, and ends them.
    const files = Object.fromEntries(Array.from({ length: 21 }, (_, at) => [`${at}.test.js`, source]));
    const suite = await suiteOf({ ...configOf({ transform: {} }), ...files }, ['jest', '-w2']);
    const { exitCode, output, cases } = await runAsThirdWorker(suite, 1);
    expect({ exitCode, ran: output.match(/^(PASS|FAIL)/gm) }, output).toEqual({ exitCode: 0, ran: ['PASS'] });
    expect(cases).toMatchObject([{ name: '3' }]);
  });

  test('passes a `maxWorkers` of at least the worker number to the global setup and teardown', async () => {
    const files = {
      ...configOf({ transform: {}, globalSetup: './hook.js', globalTeardown: './hook.js' }),
      'hook.js': 'module.exports = ({ maxWorkers }) => console.log(`prepares ${maxWorkers}`)',
      'a.test.js': 'test(process.env.JEST_WORKER_ID, () => {})',
    };
    const { output, cases } = await runAsThirdWorker(await suiteOf(files, ['jest']), 1);
    expect(output.match(/prepares \d/g)).toEqual(['prepares 3', 'prepares 3']);
    expect(cases).toMatchObject([{ name: '3' }]);
  });

  test('has the first number on a worker with its own services', async () => {
    const files = { ...configOf({ transform: {} }), 'a.test.js': 'test(process.env.JEST_WORKER_ID, () => {})' };
    const suite = await suiteOf(files, ['env', 'QUORATE_TEST_OWN_SERVICES=1', 'jest']);
    expect((await runAsThirdWorker(suite, 1)).cases).toMatchObject([{ name: '1' }]);
  });
});
