import { spawnSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { cleanEnvironment } from '../support/nodes/node-process.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const VITEST = join(import.meta.dirname, '../../node_modules/vitest/vitest.mjs');
const REPORTER = join(import.meta.dirname, 'summary-reporter.ts');

async function summaryOf(source: string): Promise<string> {
  const temp = await makeTempFolder('summary');
  onTestFinished(() => temp.remove());
  const summary = join(temp.path, 'summary');
  await writeFile(join(temp.path, 'a.test.js'), source);
  const env = cleanEnvironment({ TEST_SUMMARY: summary });
  spawnSync(process.execPath, [VITEST, 'run', '--globals', `--reporter=${REPORTER}`], { cwd: temp.path, env });
  return await readFile(summary, 'utf8');
}

it('counts each kind of failure, and shows the start, the end and the cause of its error', async () => {
  const summary = await summaryOf(`
    describe('a cluster', () => {
      beforeAll(() => {
        throw new Error('no start' + '\\nlog'.repeat(500) + '\\nlast words', { cause: new Error('port in use') });
      });
      it('is skipped', () => {});
    });
    it('fails', () => expect(1).toBe(2));
    it('passes', async () => {
      Promise.reject(new Error('forgotten'));
      await new Promise(setImmediate);
    });
  `);
  expect(summary).toMatch(/^1 3\n/);
  expect(summary).toMatch(
    /a\.test\.js: a cluster: a hook failed\n +Error: no start.*last words.*caused by:\s+Error: port in/s,
  );
  expect(summary).toMatch(/a\.test\.js: fails\n +AssertionError: expected 1 to be 2/);
  expect(summary).toMatch(/an unhandled error\n +Error: forgotten/);
  expect(summary.split('\n').length).toBeLessThan(60);
});

it('counts a file that cannot be loaded, and shows a thrown value that is not an error', async () => {
  expect(await summaryOf('throw { code: 7 };')).toMatch(/^0 1\n +a\.test\.js: loading it.*code: 7/s);
});
