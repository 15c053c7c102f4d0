// Runs the shell code that needs no privileges in each shell that a machine or an image may have as its `sh`.
import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readFrame } from '../../layers/gitlab/runner-api/translation/frames.ts';
import { framedLines, OUTPUTS_FOLDER } from '../../layers/gitlab/runner-api/translation/script.ts';
import {
  reservationJobSpec,
  IMAGE_COMMAND,
  KEEP_ALIVE_SCRIPT,
} from '../../node/platform/reservation-job/reservation-job.ts';
import { userData } from '../../node/pools/ec2/user-data.ts';
import { workerScript } from '../../node/pools/worker-script.ts';
import { shellCode } from '../../src/base/shell-code.ts';
import { quote } from '../../src/base/text.ts';
import { needs } from '../support/needs/needs.ts';
import { projectFolder } from '../support/workloads/project-folder.ts';

/** A time limit whose only purpose is to end a script that hangs. */
const HANGS_MS = 20_000;
const CONTAINER = 'runner/isolation/container';
const CONFIG = '{"process":{"env":["A=1"]}}';
const REQUEST = { name: 'm1', token: "it's-secret", ca: 'PEM', workerArguments: [] };

const code = (path: string) => shellCode(readFileSync(new URL(`../../node/${path}.sh`, import.meta.url), 'utf8'));

describe.each([['dash'], ['bash'], ['busybox', 'sh']])('in %s', needs('busybox'), (shell, ...applet) => {
  /** Creates a folder in which scripts run. The files in its `bin` stand in for programs. */
  async function folderWith(files: Readonly<Record<string, string>> = {}) {
    const { path } = await projectFolder({ 'work/.keep': '', ...files });
    for (const name of Object.keys(files)) chmodSync(join(path, name), 0o755);
    const env = { PATH: `${path}/bin:${process.env['PATH']}`, HOME: path, TMPDIR: path };
    return {
      path,
      run: (script: string, ...words: readonly string[]) =>
        spawnSync(shell, [...applet, '-c', script, 'sh', ...words], {
          cwd: path,
          env,
          encoding: 'utf8',
          timeout: HANGS_MS,
          killSignal: 'SIGKILL',
        }),
      read: (name: string) => readFileSync(join(path, name), 'utf8'),
    };
  }

  it('the first helper gives any value to a container, and its failure ends the attempt', async () => {
    const { run, read } = await folderWith({ 'job/config.json': CONFIG });
    const script = `${code(`${CONTAINER}/append-to-env`)}\n${code(`${CONTAINER}/run-before`)}`;
    const value = 'B=é "]}} \\ %s\t\n';
    const helper = `printf '%s\\0C=3' ${quote(value)} >job/variables`;
    expect(run(script, helper, '/dev/null', 'job/variables', 'echo', 'job').stdout).toBe('job\n');
    expect(JSON.parse(read('job/config.json'))).toEqual({ process: { env: ['A=1', value, 'C=3'] } });
    expect(run(script, '(exit 3)', '/dev/null', '', 'echo', 'job')).toMatchObject({ status: 3, stdout: '' });
  });

  it.each([
    { job: 4, status: 4 },
    { job: 0, status: 5 },
  ])('the last helper learns the exit code $job, and the first failure counts', async ({ job, status }) => {
    const { run, read } = await folderWith({ 'after/config.json': CONFIG, pid: '123' });
    const script = `${code(`${CONTAINER}/append-to-env`)}\n${code(`${CONTAINER}/run-after`)}`;
    expect(run(script, '(exit 5)', '/dev/null', 'after', 'pid', 'sh', '-c', `exit ${job}`).status).toBe(status);
    expect(read('after/config.json')).toContain(`"A=1","QUORATE_EXIT_CODE=${job}"]}}`);
    expect(read('pid')).toBe('0\n');
  });

  it('a container does not start if its /dev is a link', async () => {
    const { run, read } = await folderWith();
    const script = code(`${CONTAINER}/check-device-folder`);
    expect(run(script, 'work', 'failure', 'ln', '-s', 'work', 'link').status).toBe(0);
    expect(run(script, 'link', 'failure', 'echo', 'job')).toMatchObject({ status: 1, stdout: '' });
    expect(read('failure')).toContain('has replaced the folder');
  });

  it('the wrapper of runc connects a container at its start, and then runs the real runc', async () => {
    const { run, read, path } = await folderWith({
      'wrapper/runc': '#!/bin/sh\nexit 9',
      'bin/runc': `#!/bin/sh\nif [ "$1" = state ]; then echo ' "pid": 0,'; else echo "runc $*"; fi`,
      hosts: '127.0.0.1\tdb\n127.0.0.1 db\n127.0.0.1\tother\n',
    });
    const script = [
      'PATH=$1:$PATH',
      'nsenter() { echo "$*" >>calls; echo default via 172.17.0.1 dev eth0; }',
      code(`${CONTAINER}/runc-wrapper`).replace('/proc/$pid/root/etc/', ''),
    ].join('\n');
    const values = [`${path}/wrapper`, 'start|db', '80', '81'];
    expect(run(script, ...values, 'create', 'id').stdout).toBe('runc create id\n');
    expect(existsSync(join(path, 'calls'))).toBe(false);
    expect(run(script, ...values, 'start', 'id').stdout).toBe('runc start id\n');
    expect(read('calls')).toContain('--dport 80 -j DNAT --to-destination 172.17.0.1:81');
    expect(read('hosts')).toBe('172.17.0.1\tdb\n127.0.0.1 db\n127.0.0.1\tother\n');
  });

  it('a command runs only after it has joined every control group', async () => {
    const { run } = await folderWith();
    const script = code('runner/cgroups/join-groups');
    expect(run(script, 'a', 'b', '--', 'cat', 'a', 'b').stdout).toBe('0\n0\n');
    expect(run(script, 'a', 'missing/b', '--', 'echo', 'job')).toMatchObject({ status: 126, stdout: '' });
  });

  it('the contents of a device are listed in sections, without the data of apps', async () => {
    const { run } = await folderWith({ 'card/Android/data/app': '', 'card/photo': '', 'data/local/tmp/tool': '' });
    const device = 'EXTERNAL_STORAGE=card ANDROID_DATA=data; pm() { echo package:android; }';
    const { stdout } = run(`${device}\n${code('runner/adb/list-contents')}\nlist_contents //`);
    expect(stdout.split('//\n')).toEqual([
      'package:android\n',
      'card/\0card/Android\0data/local/tmp\0',
      'card/photo\0data/local/tmp/tool\0',
      '',
    ]);
  });

  it('a reservation job ends with the exit code of an interactive command', async () => {
    const { run } = await folderWith();
    const job = reservationJobSpec({}).command?.[2];
    const client = `${KEEP_ALIVE_SCRIPT}\n${IMAGE_COMMAND}\n${code('cli/commands/jobs/run-interactive')}`;
    // With this stand-in for `sleep`, the job's timer ends with the outer shell, and neither earlier nor a minute later.
    const timer = 'sleep() { while kill -0 $$; do command sleep 0.1; done; exit; }';
    const script = `(${timer}\n${job}) &\n(${client})\necho $?\nwait $!`;
    expect(run(script, 'sh', '-c', 'exit 7')).toMatchObject({ status: 7, stdout: '7\n' });
  });

  it('a worker gets its token, its certificate, and the names of the variables that the setup has changed', async () => {
    const { run } = await folderWith();
    const program = ['sh', '-c', 'cat - /dev/fd/3; echo "$QUORATE_VARIABLE_SOURCES"'];
    const setup = `set -a; WRITTEN=1; FETCHED=$(printf 'a\\nNONE=b')`;
    const [token, ca, sources] = run(workerScript(REQUEST, { program, setup })).stdout.split('\n');
    expect(token).toBe(REQUEST.token);
    expect(ca).toBe(REQUEST.ca);
    const names = sources?.split(',').filter((name) => /^\??[A-Za-z]/.test(name));
    expect(names?.toSorted()).toEqual(['?FETCHED', 'WRITTEN']);
  });

  it('an instance powers off after its worker', async () => {
    const { run } = await folderWith({ 'bin/systemd-run': '#!/bin/sh\nexit 1' });
    const machine = 'poweroff() { echo off; }; sleep() { false; }; id() { echo 0; }';
    // The set-up must not signal the watchdog, which has already ended.
    const options = { region: 'eu-west-1', setup: 'kill() { :; }', program: ['sh', '-c', 'cat'] };
    expect(run(`${machine}\n${userData(REQUEST, options, 1000)}`).stdout).toBe(`${REQUEST.token}\noff\n`);
  });

  it('a worker starts only once on a machine that is reached over SSH', async () => {
    const { run, read } = await folderWith();
    const script = [
      'set -e; quorate_find_scope() { quorate_scope=; }; sleep() { wait; }',
      code('pools/fleeting/start-in-background'),
      'quorate_start_in_background "$@"; wait',
    ].join('\n');
    expect(run(script, 'm1', 'missing', '')).toMatchObject({ status: 127, stderr: 'missing is not installed\n' });
    expect(run(script, 'm1', 'sh', 'echo first\n').stdout).toBe('started m1\n');
    expect(run(script, 'm1', 'sh', 'echo second\n').stdout).toBe('started m1\n');
    expect(read('.local/state/quorate-machines/m1/log')).toBe('first\n');
  });

  it('a gitlab-runner reports the streams, the outputs and the exit code of a command', async () => {
    const { run, read } = await folderWith();
    const command = '(echo out; echo error >&2; echo kept >"$QUORATE_OUTPUTS/file"; exit 3)';
    const lines = framedLines({ command: [] }, command, { name: '0123456789ab', stopping: 'group' });
    const { status, stdout } = run(['set -e', 'cd work', ...lines].join('\n'));
    const frames = stdout.split('\n').flatMap((line) => readFrame(line) ?? []);
    const textOf = (stream: string) =>
      frames.map((frame) => ('data' in frame && frame.kind === stream ? frame.data.toString('latin1') : '')).join('');
    expect(status).toBe(3);
    expect(textOf('stdout')).toMatch(/^out\n\xff0123456789ab/);
    expect(textOf('stderr')).toMatch(/^error\n\xff0123456789ab/);
    expect(frames.at(-1)).toEqual({ kind: 'exit', code: 3, hasFiles: true });
    expect(read(`work/${OUTPUTS_FOLDER}/file`)).toBe('kept\n');
  });
});
