import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { startHere } from '../../../support/command-line/command-here.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { projectFolder } from '../../../support/workloads/project-folder.ts';
import { FLAKY, shellSuite, UNTIL_GO } from '../../../support/workloads/shell-suite.ts';

describe('quorate test on this machine', () => {
  it('reports a flaky test without failing, and writes each case once', async () => {
    const { run, verdicts, shared } = await shellSuite({ 'it\'s "ö" $x': ':', flaky: FLAKY }, {});
    const { code, stdout, stderr } = await run('--json', '--junit', join(shared.path, 'junit.xml'));
    expect(code).toBe(0);
    expect(stderr).toBe('');
    expect(JSON.parse(stdout).result).toBe('passed');
    expect(verdicts()).toEqual({ 'it\'s "ö" $x': 'passed', flaky: 'flaky' });
    expect(
      shared
        .read('junit.xml')
        .match(/<(?:testcase|flakyFailure|failure)\b/g)
        ?.toSorted(),
    ).toEqual(['<flakyFailure', '<testcase', '<testcase']);
  });

  it('shows a failure while other tests run, and runs it first the next time', async () => {
    const { start, run, shared } = await shellSuite(
      { a: `${UNTIL_GO}; echo a >> $SHARED/order`, b: 'echo b >> $SHARED/order; echo wrong sum; exit 1' },
      {},
    );
    const command = start('--batch-size', '1');
    await waitUntil('the failure', () => command.written.stdout.includes('wrong sum') || null);
    shared.write({ go: '' });
    expect((await command.ended).code).toBe(1);
    shared.write({ order: '', quarantine: 'b' });
    expect((await run('--failed-first', '--workers', '1', '--quarantine', join(shared.path, 'quarantine'))).code).toBe(
      0,
    );
    expect(shared.read('order')).toBe('b\na\n');
  });

  it('reports problems with the history in its JSON, and not on standard error', async () => {
    const { run, shared } = await shellSuite({ a: ':' }, {});
    shared.write({ quorate: 'not a folder' });
    const { stdout, stderr } = await run('--json');
    const warning = (what: string) => ({ code: 'historyFailed', detail: expect.stringContaining(what) as string });
    expect(stderr).toBe('');
    expect(JSON.parse(stdout).warnings).toEqual([warning('was not read'), warning('was not stored')]);
  });

  it('runs the program of an environment outside the project, also if workers get a PATH', async () => {
    const project = await projectFolder({ 't/a': ':' });
    const venv = await projectFolder({ 'pyvenv.cfg': '', 'bin/cat': '#!/bin/sh\nexit 1' });
    chmodSync(join(venv.path, 'bin/cat'), 0o755);
    const flags = ['-C', project.path, '--local', '--env', 'PATH', '--retries', '0', '--list', 'ls t'];
    const env = { PATH: process.env['PATH']!, XDG_CACHE_HOME: venv.path };
    const { code, stdout } = await startHere(['test', ...flags, '--', join(venv.path, 'bin/cat'), 't/{test}'], env)
      .ended;
    expect(code).toBe(1);
    expect(stdout).toContain('1 failed');
  });

  it('repeats the selected tests', async () => {
    const { run, report } = await shellSuite({ a1: FLAKY, a2: ':', b: ':' }, {});
    expect((await run('--count', '5', '--filter', '^a', '--exclude', '2')).code).toBe(1);
    expect(report().cases).toMatchObject([{ name: 'a1', attempts: { length: 5 } }]);
  });

  it('counts a crash of a batch although it does not happen again', async () => {
    const { run, verdicts } = await shellSuite({ a: `${FLAKY} || kill -KILL 0`, b: ':' }, {});
    expect((await run('--batch-size', '2')).code).toBe(0);
    expect(verdicts()).toEqual({ a: 'flaky', b: 'passed' });
  });

  it.each([
    ['--output-timeout', 'printed nothing for'],
    ['--batch-timeout', 'did not end within'],
  ])('fails a test that hangs after %s', async (flag, message) => {
    const { run } = await shellSuite({ a: 'sleep 600' }, {});
    expect(await run(flag, '100ms', '--retries', '0')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining(message),
    });
  });

  it('kills its tests on an interrupt, and reports the results so far', async () => {
    const { start, shared, verdicts } = await shellSuite({ a: ':', b: 'echo $$ > $SHARED/pid; sleep 600', c: ':' }, {});
    const command = start('--batch-size', '3');
    const pid = await waitUntil('the test', () => shared.read('pid').trim() || null);
    command.interrupt();
    expect((await command.ended).code).toBe(130);
    expect(verdicts()).toEqual({ a: 'passed', b: 'notRun', c: 'notRun' });
    await waitUntil(
      'its end',
      () => !existsSync(`/proc/${pid}`) || readFileSync(`/proc/${pid}/cmdline`).length === 0 || null,
    );
  });

  it('leaves no results folder after a usage error', async () => {
    const { run, project } = await shellSuite({ a: ':' }, {});
    expect((await run('--image', 'debian')).code).toBe(2);
    expect(existsSync(join(project.path, '.quorate-test'))).toBe(false);
  });

  it.each([
    [['--list', 'true'], 5, 'no tests'],
    [['--list', 'true', '--allow-empty'], 0, ''],
    [['--list', 'echo broken >&2; exit 2'], 1, 'broken'],
    [['--prepare', 'echo broken; exit 2'], 1, 'broken'],
    [['--setup', 'echo broken; exit 2'], 3, 'broken'],
    [['--image', 'debian'], 2, 'needs a cluster'],
    [['--service', 'postgres'], 2, '--service needs a cluster'],
    [['--filter', '('], 2, '--filter'],
  ])('with %j exits with %i', async (flags, code, message) => {
    const { run } = await shellSuite({ a: ':' }, {});
    expect(await run(...flags)).toMatchObject({ code, stderr: expect.stringContaining(message) });
  });
});
