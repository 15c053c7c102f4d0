import { execFileSync } from 'node:child_process';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { detectFramework } from '../../node/test-runs/detect-framework.ts';
import { suiteOf } from '../node/test-runs/frameworks/suite-of.ts';
import { compareWithFramework } from './compare-with-framework.ts';
import { coveredLibrary, jsonReport, runAsThirdWorker } from './javascript-suites.ts';
import { needs } from '../support/needs/needs.ts';

const configOf = (options: object) => ({
  'package.json': JSON.stringify({ jest: { cacheDirectory: 'cache', ...options } }),
});

describe('with jest', needs('jest'), () => {
  compareWithFramework('jest', {
    files: {
      ...configOf({ transform: {}, testSequencer: './backwards.js' }),
      'backwards.js': `module.exports = class {
        sort(files) { return files.sort((a, b) => b.path.localeCompare(a.path)); }
        cacheResults() {}
      }`,
      'z.test.js': `test('writes', () => require('fs').writeFileSync('state', ''));`,
      'y.test.js': `test('reads', () => { require('fs').readFileSync('state'); });
        test('has no snapshot', () => expect(1).toMatchSnapshot());
        test.todo('later');`,
      'broken.test.js': 'missing()',
    },
    command: ['jest', '--runInBand', '--ci'],
    ends: 'failed',
    ...jsonReport('--json', ' '),
  });

  test('checks coverage thresholds in a whole command, or in one unit', async () => {
    const files = {
      ...configOf({ transform: {}, coverageProvider: 'v8', coverageThreshold: { global: { lines: 100 } } }),
      ...coveredLibrary('module.exports ='),
      'a.test.js': `test('a', () => { require('./src/sign.js')(1); })`,
    };
    const { summary, output, folder } = await (await suiteOf(files, ['jest', '--coverage'])).run();
    expect(summary, output).toEqual(['passed a.test.js#a', expect.stringMatching(/^failed jest --coverage/)]);
    expect(readFileSync(`${folder}/coverage.lcov`, 'utf8')).toContain('src/sign.js');
    // A quarantined failure must not hide the threshold.
    const listed = await suiteOf(files, ['jest', '--coverage'], { needsList: true });
    expect((await listed.run()).error).toContain('threshold');
  });

  test('fails because of a reporter', async () => {
    const files = {
      ...configOf({ transform: {}, reporters: ['./own.js'] }),
      'own.js': `module.exports = class { getLastError() { return new Error('no'); } }`,
      'a.test.js': `test('a', () => {})`,
      'b.test.js': '',
    };
    const file = { id: 'a.test.js', group: 'a.test.js', suite: 'a.test.js', name: null };
    expect(await (await suiteOf(files, ['jest', '-w2'])).run([file])).toMatchObject({
      exitCode: 1,
      summary: ['passed a.test.js#a'],
    });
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
});
