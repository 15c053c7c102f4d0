import { execFileSync, spawn } from 'node:child_process';
import { chmodSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { untilRunning } from '../../../src/client/until-running.ts';
import { KEEP_ALIVE_SCRIPT, reservationJobSpec } from '../../../node/platform/reservation-job/reservation-job.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { cleanEnvironment } from '../../support/nodes/node-process.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { shellSuite, UNTIL_GO } from '../../support/workloads/shell-suite.ts';
import { expectCleanRetries } from '../../support/workloads/worker-files.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { needs } from '../../support/needs/needs.ts';

describe('quorate test on three nodes', () => {
  const cluster = useCluster({ size: 3, flags: ['--cpu', '1'] });
  let env: Record<string, string>;
  let client: QuorateClient;

  beforeAll(async () => {
    const files = await Promise.all(cluster().nodes.map((node) => node.requireFile()));
    env = { QUORATE_URL: files.map(({ http }) => http).join(','), QUORATE_TOKEN: await cluster().adminToken() };
    client = await cluster().client(...cluster().nodes);
  });

  const untilWorkersEnded = async () => client.groups.wait((await client.groups.list()).items[0]!.id);

  it('prepares again only when a lock file has changed, and uses the current sources', async () => {
    const { run, project, shared, verdicts } = await shellSuite(
      { a: '[ "$(cat venv/bin/tool ~/x)" = "$PWD" ]', gone: ':' },
      env,
    );
    project.write({
      'x/bin/virtualenv': 'echo >> $SHARED/runs; mkdir -p $1/bin; touch $1/pyvenv.cfg ~/x; pwd > $1/bin/tool',
    });
    chmodSync(join(project.path, 'x/bin/virtualenv'), 0o755);
    const flags = ['--prepare', 'x/bin/virtualenv venv'];
    project.commit();
    await run(...flags);
    project.git('mv', 't/gone', 't/added');
    await run(...flags);
    expect(verdicts()).toEqual({ a: 'passed', added: 'passed' });
    expect(shared.read('runs')).toBe('\n');
    project.write({ 'uv.lock': 'new' });
    await run(...flags);
    expect(shared.read('runs')).toBe('\n\n');
    for (const [test, verdict] of [
      [':', 'passed'],
      ['false', 'failed'],
    ] as const) {
      project.write({ source: test });
      await run('--retries', '0', '--prepare', 'x/bin/virtualenv venv && cp source t/added && cp source t/new');
      expect(verdicts()).toEqual({ a: 'passed', added: verdict, new: verdict });
    }
    expect(shared.read('runs')).toBe('\n\n');
    expect(await run('--prepare', 'echo broken; exit 1')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('broken'),
    });
  });

  it('runs Go with a cache, and sees a change that keeps the size of a file', needs('go'), async () => {
    const failingWith = (tag: string): string => `//go:build ${tag}\npackage m\nfunc init() { panic(1) }`;
    const project = await projectFolder({
      'go.mod': 'module example.com/m\n',
      'testdata/input': '',
      'n_test.go': failingWith('aaa'),
      'm_test.go': `package m
        import ("os"; "testing")
        func TestReads(t *testing.T) { if _, err := os.Stat("testdata/input"); err != nil { t.Fatal(err) } }`,
    });
    // With an empty cache, Go would compile its standard library.
    const cache = execFileSync('go', ['env', 'GOCACHE'], { encoding: 'utf8' }).trim();
    const flags = ['-C', project.path, '--env', 'PATH', '--env', `GOCACHE=${cache}`];
    const words = ['test', ...flags, '--workers', '1', '--retries', '0', '--', 'go', 'test', '.'];
    const run = () => startHere(words, { ...env, PATH: process.env['PATH']! }).ended;
    expect(await run()).toMatchObject({ code: 0, stdout: expect.stringContaining('passed: 1 passed') });
    project.write({ 'n_test.go': failingWith('!aa') });
    expect(await run()).toMatchObject({ code: 1, stdout: expect.stringContaining('panic: 1') });
  });

  it('with --reuse, repeats only what has failed in the earlier try of a job with the same files', async () => {
    const job = { CI_PIPELINE_ID: '1', CI_JOB_NAME: 'test', CI_JOB_ID: '1' };
    const variables = { ...env, ...job };
    const scripts = { a: 'printf a >>"$SHARED/runs"', b: 'printf b >>"$SHARED/runs"; [ -e "$SHARED/repaired" ]' };
    const { run, project, shared, verdicts } = await shellSuite(scripts, variables);
    const testsOfTry = async (changes: Partial<typeof job>): Promise<string> => {
      Object.assign(variables, changes);
      shared.write({ runs: '' });
      await run('--reuse', '--no-history', '--workers', '1', '--batch-size', '1', '--retries', '0');
      return shared.read('runs').split('').toSorted().join('');
    };
    expect(await testsOfTry({})).toBe('ab');
    shared.write({ repaired: '' });
    expect(await testsOfTry({ CI_JOB_ID: '2' })).toBe('b');
    expect(verdicts()).toEqual({ a: 'passed', b: 'passed' });
    expect(await testsOfTry({})).toBe('ab');
    expect(await testsOfTry({ CI_JOB_ID: '3', CI_JOB_NAME: 'other' })).toBe('ab');
    project.write({ source: '' });
    expect(await testsOfTry({ CI_JOB_ID: '4' })).toBe('ab');
    project.write({ source: 'changed' });
    project.commit('First');
    expect(await testsOfTry({ CI_JOB_ID: '5' })).toBe('ab');
    expect(await testsOfTry({ CI_JOB_ID: '6' })).toBe('');
    project.git('tag', 'v1');
    expect(await testsOfTry({ CI_JOB_ID: '7' })).toBe('ab');

    // A second run of one try does not hide the failure of the first.
    rmSync(join(shared.path, 'repaired'));
    expect(await testsOfTry({ CI_JOB_ID: '8', CI_JOB_NAME: 'twice' })).toBe('ab');
    shared.write({ repaired: '' });
    expect(await testsOfTry({})).toBe('ab');
    expect(await testsOfTry({ CI_JOB_ID: '9' })).toBe('b');
    // Another folder of the project in PATH may hold other programs.
    project.write({ 'tools/a': '' });
    expect(await testsOfTry({ CI_JOB_ID: '10' })).toBe('ab');
    Object.assign(variables, { PATH: `${join(project.path, 'tools')}:${process.env['PATH']}` });
    expect(await testsOfTry({ CI_JOB_ID: '11' })).toBe('ab');
    expect(await testsOfTry({ CI_JOB_ID: '12' })).toBe('');
  });

  it('shares the caches of tools among suites, and nothing between protected and other refs', async () => {
    const project = await projectFolder({
      'x/bin/virtualenv': 'touch ~/prepared',
      check: 'printf %s "$1" >>"$PIP_CACHE_DIR"; [ "$(cat "$PIP_CACHE_DIR")" = "$2" ]',
    });
    chmodSync(join(project.path, 'x/bin/virtualenv'), 0o755);
    const run = async (flags: string[], words: string[], more = {}) => {
      const { ended } = startHere(['test', '-C', project.path, ...flags, '--', 'sh', 'check', ...words], {
        ...env,
        ...more,
      });
      expect(await ended).toMatchObject({ code: 0 });
      await untilWorkersEnded();
    };
    await run(['--suite', 'one'], ['a', 'a']);
    await run(['--prepare', 'x/bin/virtualenv venv'], ['p', 'p'], { GITHUB_REF_PROTECTED: 'true' });
    await run(['--suite', 'two'], ['b', 'ab']);
    const names = await Array.fromAsync(client.names.list({ space: 'cache' }), ({ name }) => name);
    expect(names).toContainEqual(expect.stringMatching(/^test-prepare-\w+ \(protected\)$/));
  });

  it('masks secrets, passes on CI, and uploads likely secrets only on request', async () => {
    await client.secrets.set({ name: 'KEY' }, 'a long s3cret');
    const { run, project, report } = await shellSuite(
      { a: 'echo $KEY $CI *.env | tee log; exit 1' },
      { ...env, CI: 'yes' },
    );
    project.write({ '.gitignore': '*.env', 'a.env': '', 'b.env': '' });
    const { code, stdout, stderr } = await run('--secret', 'KEY', '--include', 'b.env');
    expect(code).toBe(1);
    expect(stdout).toContain('*** yes b.env');
    expect(stderr.match(/workers do not get a\.env \(/g), 'before the run, and after its failure').toHaveLength(2);
    expect(JSON.stringify(report())).not.toContain('s3cret');
    expect(readFileSync(`${project.path}/.quorate-test/attachments/1/log`, 'utf8')).toBe('*** yes b.env\n');
  });

  it('starts each retry from the uploaded files, and returns what tests write', () => expectCleanRetries(env));

  it('exits with 4 if the cluster refuses its workers', async () => {
    const { run } = await shellSuite({ a: ':' }, env);
    expect(await run('--secret', 'UNSET')).toMatchObject({ code: 4, stderr: expect.stringContaining('no secret') });
  });

  it('ends its jobs on an interrupt, and reports the results so far', async () => {
    const { start, shared, verdicts } = await shellSuite({ a: ':', b: 'touch $SHARED/begun; sleep 600' }, env);
    const command = start('--batch-size', '2');
    await waitUntil('the test', () => shared.read('begun'));
    command.interrupt();
    expect((await command.ended).code).toBe(130);
    expect(verdicts()).toEqual({ a: 'passed', b: 'notRun' });
    await untilWorkersEnded();
  });

  /** @returns the process id of the test */
  async function killDuringTest(signal: NodeJS.Signals, ...flags: readonly string[]): Promise<string> {
    const { project, shared } = await shellSuite({ a: 'echo $$ > $SHARED/pid; sleep 600' }, env);
    const args = [
      'test',
      ...flags,
      '--workers',
      '1',
      '--env',
      `SHARED=${shared.path}`,
      '--list',
      'echo t/a',
      '--',
      'sh',
    ];
    const command = spawn(QUORATE, args, {
      cwd: project.path,
      env: cleanEnvironment({ ...env, TMPDIR: shared.path }),
      stdio: 'ignore',
    });
    onTestFinished(() => void command.kill('SIGKILL'));
    const pid = await waitUntil('the test', () => shared.read('pid').trim() || null);
    command.kill(signal);
    return pid;
  }

  it('leaves no process on this machine when it is killed', async () => {
    const file = `/proc/${await killDuringTest('SIGKILL', '--local', '--no-history')}/cmdline`;
    expect(await waitUntil('its end', () => !existsSync(file) || readFileSync(file).length === 0 || null)).toBe(true);
  });

  it('reports why its workers wait', async () => {
    await client.call('PUT /v1/queues/:name', { params: { name: 'held' }, body: { paused: true } });
    const command = (await shellSuite({ a: ':' }, env)).start('--queue', 'held');
    await waitUntil('the reason', () => command.written.stderr.includes('paused') || null);
    command.interrupt();
    expect((await command.ended).code).toBe(130);
  });

  it('leaves no job when its terminal is closed', async () => {
    await killDuringTest('SIGHUP');
    expect((await client.jobs.wait((await client.jobs.list()).items[0]!.id)).state).toBeOneOf([
      'succeeded',
      'cancelled',
    ]);
  });

  // That happens to the commands of a killed client after `execResumeMs`.
  it('leaves no job when the command that holds it is hung up', async () => {
    const { id } = await client.jobs.submit(reservationJobSpec({}));
    await untilRunning(client, id, new AbortController().signal);
    const session = await client.jobs.exec(id, {
      command: ['sh', '-c', `${KEEP_ALIVE_SCRIPT}; echo held; exec sleep 600`],
    });
    await session.output.next();
    session.close();
    expect(await client.jobs.wait(id)).toMatchObject({ state: 'failed', exitCode: 129 });
  });

  it('loses and fails no test when the machine dies that is the leader, serves the command and runs tests', async () => {
    const names = Array.from({ length: 30 }, (_, at) => `t${at}`);
    const { start, shared, report } = await shellSuite(
      Object.fromEntries(names.map((name) => [name, `echo >> $SHARED/begun; ${UNTIL_GO}`])),
      env,
    );
    await cluster().transferTo(cluster().node(0));
    const command = start('--retries', '0', '--batch-size', '4', '--env', `TMPDIR=${shared.path}`);
    await waitUntil('three batches', () => shared.read('begun').length === 3 || null);
    await cluster().node(0).killMachine();
    shared.write({ go: '' });
    expect(await command.ended).toMatchObject({ code: 0 });
    const { cases, batches } = report();
    expect(cases.map(({ name, verdict, attempts }) => [name, verdict, attempts.length])).toEqual(
      names.toSorted().map((name) => [name, 'passed', 1]),
    );
    expect(batches.map(({ end }) => end)).toContain('lost');
  });
});
