import { execFileSync } from 'node:child_process';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { StepRun, vitest } from '../run/run-step.ts';
import { type RunOptions, runSteps } from '../run/run-steps.ts';
import { findTiers } from '../run/tiers.ts';
import { projectFolder } from '../support/workloads/project-folder.ts';

const ROOT = join(import.meta.dirname, '../..');

async function run(commands: Readonly<Record<string, string>>, files = {}, skips: RunOptions['skips'] = 'allowed') {
  const { path } = await projectFolder(files);
  const steps = Object.entries(commands).map(([name, command]) => ({
    name,
    lane: name,
    command: `cd ${path} && ${command}`,
  }));
  let output = '';
  const hasPassed = await runSteps(
    steps,
    { logFolder: path, skips },
    { write: (text) => Boolean((output += String(text))) },
  );
  return { hasPassed, output, summary: output.trimEnd().split('\n').at(-1), path };
}

const TESTS = { tests: `${vitest()} --globals` };

describe('scripts/test', () => {
  it('counts each kind of failure, and shows its error with the cause, and the command that repeats it', async () => {
    const source = `
      describe('a cluster', () => {
        beforeAll(() => {
          throw new Error('no start' + '\\nlog'.repeat(500) + '\\nlast words', { cause: new Error('port in use') });
        });
        it('is not run', () => {});
      });
      it('fails', () => expect({ a: 1 }).toEqual({ a: 2 }));
      it('passes', async () => {
        Promise.reject(new Error('forgotten'));
        await new Promise(setImmediate);
      });`;
    const { hasPassed, output, summary } = await run(TESTS, { 'a.test.js': source, 'b.test.js': 'throw { code: 7 };' });
    expect(hasPassed).toBe(false);
    expect(summary).toBe('1 passed, 4 failed');
    expect(output).toMatch(
      /a\.test\.js: a cluster: a hook failed\n +Error: no start.*last words.*caused by:\s+Error: port in/s,
    );
    expect(output).toMatch(
      /a\.test\.js: fails\n +AssertionError.*?- +"a": 2.*?\n {2}repeat: scripts\/test a\.test\.js\n/s,
    );
    expect(output).toMatch(/a\.test\.js: an unhandled error\n +Error: forgotten/);
    expect(output).toMatch(/b\.test\.js: loading it.*code: 7/s);
    expect(output.split('\n').length).toBeLessThan(200);
  });

  it('prints the slowest files, and keeps the times of all', async () => {
    const files = Object.fromEntries(Array.from({ length: 11 }, (_, n) => [`${n}.test.js`, `it('passes', () => {})`]));
    const { output, path } = await run({ tests: `${TESTS.tests} --no-isolate` }, files);
    const time = /^ +\d+\.\d s {2}\d+\.test\.js$/gm;
    expect(output.match(time)).toHaveLength(10);
    expect(readFileSync(join(path, 'tests.times'), 'utf8').match(time)).toHaveLength(11);
  });

  it('fails if a test process dies, or a step has no test', async () => {
    const dying = {
      'a.test.js': `it('dies', () => process.kill(process.pid, 'SIGKILL'))`,
      'b.test.js': `it('passes', () => {})`,
    };
    expect(await run(TESTS, dying)).toMatchObject({ hasPassed: false });
    expect(await run(TESTS)).toMatchObject({ hasPassed: false });
  });

  it('kills a step that hangs, and names its file and its processes', async () => {
    const { path } = await projectFolder({
      'a.test.js': `it('blocks', () => require('node:child_process').execSync('touch began; sleep 600'))`,
    });
    // `expect.poll` would advance the fake clock.
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const step = { name: 'tests', lane: 'tests', command: `cd ${path} && ${TESTS.tests}`, silenceMs: 1000 };
    const stepRun = new StepRun(step, path, () => {});
    const ended = stepRun.run();
    while (stepRun.openFiles.size === 0 || !existsSync(join(path, 'began'))) await sleep(20);
    vi.runAllTimers();
    await ended;
    expect(stepRun.failures).toMatchObject([{ title: 'it hangs, and is killed' }]);
    expect(stepRun.failures[0]?.details.join('\n')).toMatch(/^a\.test\.js has reported no test\n.*sleep 600/s);
  });

  it('shows the output of a command only if it fails', async () => {
    const { hasPassed, output, summary, path } = await run({ good: 'echo quiet', bad: 'echo reason; exit 3' });
    expect(hasPassed).toBe(false);
    expect(summary).toBe('1 passed, 1 failed');
    expect(output).toContain('FAILED bad: it ended with 3\n    reason\n  repeat: scripts/test bad\n');
    expect(output).not.toContain('quiet');
    expect(readFileSync(join(path, 'good.log'), 'utf8')).toBe('quiet\n');
  });

  it.each([
    ['allowed', true, '1 passed, 0 failed, 2 skipped'],
    ['fail', false, '1 passed, 2 failed'],
  ] as const)('names what skipped tests need, with skips: %s', async (skips, hasPassed, summary) => {
    const source = `
      describe('a suite', { skip: true, meta: { missing: ['skopeo'] } }, () => it('needs it', () => {}));
      it.skip('has no reason', () => {});
      it('passes', () => {});`;
    const result = await run(TESTS, { 'a.test.js': source }, skips);
    expect(result).toMatchObject({ hasPassed, summary });
    expect(result.output).toMatch(/1 need skopeo \(apt: skopeo\)\n +1 skipped by a\.test\.js itself\n/);
  });
});

describe('the tiers', () => {
  it('have every test file exactly once, apart from the runs with workers', () => {
    const { core, system, extra, engines, machines } = findTiers();
    const assigned = [
      ...[core, system, extra].flatMap(({ unit, clusters }) => [unit, clusters]),
      engines,
      machines,
    ].flat();
    const all = globSync('**/*.{test,spec}.{ts,tsx}', { cwd: ROOT, exclude: ['**/node_modules', 'dist'] });
    expect(assigned.toSorted()).toEqual(all.toSorted());
  });

  it('run a test of jobs with workers in CI and with members in extra, or the other way round', () => {
    const { core, system, extra } = findTiers();
    const withMembersInCi = [...core.clusters, ...system.clusters];
    expect(system.workers).toContain('test/e2e/jobs/files.test.ts');
    expect(extra.clusters).toEqual(expect.arrayContaining([...system.workers]));
    expect(withMembersInCi).toContain('test/e2e/clients/example-pipelines.test.ts');
    expect(extra.workers).toContain('test/e2e/clients/example-pipelines.test.ts');
    expect(extra.workers.filter((file) => system.workers.includes(file))).toEqual([]);
  });

  it('run the comparisons with frameworks also in sandboxes', () => {
    const { sandboxes } = findTiers();
    expect(sandboxes).toContain('test/differential/jest/main.test.ts');
    expect(sandboxes).toContain('test/differential/unittest/main.test.ts');
    expect(sandboxes).not.toContain('test/differential/cargo/cache.test.ts');
  });

  it('give the core tests, such as this one, no programs that only some machines have', () => {
    const found = execFileSync(
      'sh',
      ['-c', 'for name in git perl python3 curl make; do command -v $name; done; true'],
      { encoding: 'utf8' },
    );
    expect(found).toMatch(/^\S+\/git\n$/);
  });
});
