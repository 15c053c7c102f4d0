import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { INITIAL_FRAMED_READING, readFramedLog } from '../../../../layers/gitlab/runner-api/translation/framed-log.ts';
import type { ProtocolVariable } from '../../../../layers/gitlab/runner-api/translation/script.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';
import { hostingParts } from '../../../node/server/hosted/hosting-replica.ts';
import { recorded } from './recorded.ts';
import { type GivenJob, serveRunners } from './serve-runners.ts';

const RUNNER = { info: { shell: 'bash', features: { raw_variables: true } } };
const NAME = '0123456789ab';
const BEGIN = `quorate:begin:${NAME};\n`;
const MARK = `\xff${NAME}`;
const FAILED = { state: 'failed', failure_reason: 'script_failure', exit_code: 1 };

const frame = (stream: string, number: number, data: string) => `quorate:${stream}:${number}:${btoa(data)};\n`;
/** The frames of a command that prints `out`. */
const framesOf = (exit: string) =>
  `${BEGIN}${frame('stdout', 0, `out${MARK}`)}${frame('stderr', 0, MARK)}quorate:exit:${exit};\n`;

/** The outputs, as Latin-1, after all parts of a log were read. */
function read(...parts: readonly string[]) {
  const outputs = { stdout: '', stderr: '' };
  let reading = INITIAL_FRAMED_READING;
  for (const part of parts) {
    const next = readFramedLog(reading, Buffer.from(part, 'latin1'), 0);
    for (const { stream, data, offset } of next.pieces) {
      expect(offset).toBe(outputs[stream].length);
      outputs[stream] += Buffer.from(data).toString('latin1');
    }
    reading = next.reading;
  }
  return outputs;
}

async function givenJob(spec: Partial<JobSpec> = {}) {
  const served = await serveRunners();
  const { replica } = served.core;
  replica.system({ kind: 'raiseLevel', level: 3 });
  const secret = { project: 'default', name: 'KEY' };
  replica.local({ kind: 'setSecret', ...secret, sealed: hostingParts().sealer.seal(secret, 'value of the key') });
  replica.pass(1);
  const n = served.submit({ secrets: ['KEY'], ...spec });
  const job = (await served.requestJob(RUNNER)) ?? expect.fail('there is a job');
  const end = async (log: string, report: object) => {
    expect((await served.send(job, 0, log)).status).toBe(202);
    expect((await served.report(job, report)).status).toBe(200);
    return replica.job(n).past[0];
  };
  return { ...served, n, job, end };
}

/** Starts the script of a job as a runner does: in a process group of its own, and ending at the first failure. */
async function start(shell: string, job: GivenJob, files: readonly string[] = []) {
  const { path, remove } = await makeTempFolder('fleet');
  onTestFinished(remove);
  const work = join(path, 'work');
  await mkdir(work);
  for (const name of files) await writeFile(join(work, name), '');
  const { steps, variables } = job as unknown as { steps: [{ script: string[] }]; variables: ProtocolVariable[] };
  const env = { PATH: process.env['PATH'], ...Object.fromEntries(variables.map(({ key, value }) => [key, value])) };
  const script = `trap 'exit 1' TERM\n${steps[0].script.join('\n')}`;
  const child = spawn(shell, ['-ec', script], { cwd: work, env, detached: true, stdio: ['ignore', 'pipe', 'ignore'] });
  const signal = (name: NodeJS.Signals): void => void process.kill(-(child.pid ?? NaN), name);
  onTestFinished(() => {
    try {
      signal('SIGKILL');
    } catch {
      // All of its processes have ended.
    }
  });
  let log = '';
  child.stdout.setEncoding('latin1').on('data', (text: string) => (log += text));
  const ended = once(child, 'close').then(([code]) => code as number);
  const untilOutput = async (stdout: string): Promise<void> => {
    while (read(log).stdout !== stdout) await once(child.stdout, 'data');
  };
  return { work, signal, ended, untilOutput, log: () => log };
}

describe.each(['sh', 'bash'])('the script of a job in %s', (shell) => {
  const run = async (script: string, spec: Partial<JobSpec> = {}, files: readonly string[] = []) =>
    await start(shell, (await givenJob({ command: ['sh', '-c', script], ...spec })).job, files);

  it('passes on every byte of both streams and the exit code, and does not wait for processes that stay', async () => {
    const { ended, log } = await run(`seq 30000 & seq 30000 >&2; wait; printf '\\0\\r\\377'; sleep 1000 & exit 7`);
    const numbers = Array.from({ length: 30_000 }, (_, n) => `${n + 1}\n`).join('');
    expect(await ended).toBe(7);
    expect(read(log())).toEqual({ stdout: `${numbers}\0\r\xff`, stderr: numbers });
    expect(log()).toMatch(/\nquorate:exit:7:;\n$/);
  });

  it('passes on an unfinished line at once, and what the command writes while it is stopped', async () => {
    const started = await run(`trap 'echo stopped; exit 3' TERM; printf ready; while :; do sleep 0.05; done`);
    await started.untilOutput('ready');
    started.signal('SIGTERM');
    await started.ended;
    expect(read(started.log()).stdout).toBe('readystopped\n');
  });

  it('shows the command only its own files, and has QUORATE_OUTPUTS without `outputs`', async () => {
    const spec = { inputs: { folders: ['a'] }, workdir: '-a/b' };
    const { ended, log, work } = await run('ls -A ../..; echo x > "$QUORATE_OUTPUTS/x"', spec, ['.quorate-inputs']);
    expect(await ended).toBe(0);
    expect(read(log()).stdout).toBe('-a\n');
    expect(log()).toContain('quorate:exit:0:files;');
    expect(await readdir(join(work, '.quorate-outputs'))).toEqual(['x']);
    expect(await readFile(join(work, '.quorate-folders'), 'utf8')).toContain('/work.outputs\n');
  });

  it.runIf(process.platform === 'linux')(
    'kills the processes that the command leaves, also in a new session',
    async () => {
      const { ended, log } = await run(`sleep 1000 & echo $!; setsid sh -c 'sleep 1000 >/dev/null & echo $!' | cat`);
      expect(await ended).toBe(0);
      const commandOf = (pid: string): Promise<string> => readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
      const left = read(log()).stdout.trim().split('\n');
      await expect.poll(() => Promise.all(left.map(commandOf))).toEqual(['', '']);
    },
  );

  it.each([
    [1000, []],
    [1_000_000, ['.quorate-folders']],
  ])('has something to upload only if its log may be cut: %i bytes', async (bytes, files) => {
    const { ended, log, work } = await run(`head -c ${bytes} /dev/zero; exit 5`);
    expect(await ended).toBe(5);
    expect(await readdir(work)).toEqual(files);
    expect(log()).toMatch(/\nquorate:exit:5:;\n$/);
  });

  it('gives variables that are settings of the runner only to the command', async () => {
    const env = { GIT_STRATEGY: 'clone', CI_DEBUG_TRACE: 'a  "$b', http_proxy: 'http://proxy.invalid' };
    const { job } = await givenJob({ command: ['sh', '-c', 'echo "$GIT_STRATEGY $CI_DEBUG_TRACE $http_proxy"'], env });
    expect((job['variables'] as ProtocolVariable[]).filter(({ key }) => key in env)).toMatchObject([
      { value: 'empty' },
    ]);
    const { ended, log } = await start(shell, job);
    expect(await ended).toBe(0);
    expect(read(log()).stdout).toBe(`${Object.values(env).join(' ')}\n`);
  });

  it('lets the runner read all folders', async () => {
    const { ended, work } = await run('mkdir -p a/b; chmod 0 a/b a', { outputs: ['a'] });
    expect(await ended).toBe(0);
    expect((await stat(join(work, 'a/b'))).mode & 0o777).toBe(0o500);
    await chmod(join(work, 'a'), 0o700);
  });

  it('does not start the command without its inputs', async () => {
    const { ended, log } = await run('true', { inputs: { folders: ['a'] } });
    expect(await ended).toBe(1);
    expect(log()).toMatch(/the input files were not downloaded\n$/);
  });
});

describe('a log with frames', () => {
  it.each(['jobs-17.5', 'jobs-19.4'])(
    'has only the output among the messages of %s, however it is divided',
    async (file) => {
      const { body } = recorded(file, 'script').find(({ request }) => request.method === 'PATCH')?.request ?? {};
      const frames = [
        BEGIN,
        frame('stdout', 0, 'one\xff'),
        frame('stderr', 0, `two${MARK}`),
        frame('stdout', 0, 'one\xff'),
        frame('stdout', 1, `01${MARK.slice(0, 5)}`),
        frame('stdout', 2, `${MARK.slice(5)}later`),
      ];
      const log = (body as string).replace(/^(.*)a=1 b=two\n/m, (_, time: string) => time + frames.join(time));
      await fc.assert(
        fc.property(fc.array(fc.nat({ max: log.length }), { maxLength: 20 }), (cuts) => {
          const places = [0, ...cuts.toSorted((a, b) => a - b), log.length];
          const parts = places.slice(1).map((end, i) => log.slice(places[i], end));
          expect(read(...parts)).toEqual({ stdout: 'one\xff01', stderr: 'two' });
        }),
      );
    },
  );

  it('is read and masked by a node that did not give out the job', async () => {
    const { n, job, restart, end, log } = await givenJob();
    expect(job['variables']).toContainEqual(expect.objectContaining({ key: 'KEY', masked: false }));
    await restart();
    await end(`Running\n${BEGIN}${frame('stdout', 0, 'a value of')}${frame('stdout', 1, ' the key\n')}`, FAILED);
    expect(log(n)).toBe('a ***\n');
  });

  it('is not used while a member may not understand it', async () => {
    const { submit, requestJob } = await serveRunners();
    submit();
    expect(JSON.stringify(await requestJob(RUNNER))).not.toMatch(/framed_|quorate:/);
  });

  const SUCCESS = { state: 'success' };
  const LIMIT = "\n\x1b[33;1mJob's log exceeded limit of 4194304 bytes.\n";
  const NO_UPLOAD = 'Missing gitlab-runner. Uploading artifacts is disabled.';
  const UNCONFIRMED = {
    outcome: 'failed',
    reason: expect.stringMatching(/^its outputs could not be kept: its runner uploaded nothing/) as string,
  };
  const cutBoth = (why: string) => ({ cut: ['stdout', 'stderr'], reason: `stdout cut ${why}; stderr cut ${why}` });
  it.each<[string, string, object, object]>([
    ['a success', framesOf('0:'), SUCCESS, { outcome: 'succeeded', exitCode: 0, reason: null }],
    ['a failure of the command', framesOf('42:'), FAILED, { outcome: 'failed', exitCode: 42, reason: null }],
    [
      'a command that never ran',
      '\x1b[31mno value of the key\x1b[0m\nJob succeeded\n',
      SUCCESS,
      { outcome: 'failed', exitCode: null, reason: 'its runner did not start the command: no *** | Job succeeded' },
    ],
    [
      'outputs that were not uploaded',
      `${framesOf('0:files')}${NO_UPLOAD}\n`,
      SUCCESS,
      { outcome: 'failed', reason: `its outputs could not be kept: ${NO_UPLOAD}` },
    ],
    ['no outputs to upload', `${framesOf('0:')}${NO_UPLOAD}\n`, SUCCESS, { outcome: 'succeeded' }],
    [
      'a failure after the command',
      `${framesOf('0:')}ERROR: Job failed\n`,
      FAILED,
      { outcome: 'failed', reason: 'its runner failed after the command: ERROR: Job failed' },
    ],
    [
      'a failure of the runner',
      `${BEGIN}quorate:stdout:0:dmFs\nERROR: no pod\n`,
      { state: 'failed', failure_reason: 'runner_system_failure' },
      { outcome: 'lost', reason: 'its runner reports runner_system_failure: ERROR: no pod' },
    ],
    [
      'the limit of the runner',
      `${BEGIN}${frame('stdout', 0, 'a')}quorate:std${LIMIT}`,
      FAILED,
      { outcome: 'failed', exitCode: 1, ...cutBoth('at the output_limit of its gitlab-runner') },
    ],
    ['no upload and a log that is cut before the command', LIMIT, SUCCESS, UNCONFIRMED],
    ['no upload and a log that is cut in the output', BEGIN + LIMIT, SUCCESS, UNCONFIRMED],
    ['no upload and a log that is cut after the command', framesOf('0:files') + LIMIT, SUCCESS, UNCONFIRMED],
    ['no upload and a log without its end', BEGIN, SUCCESS, UNCONFIRMED],
    ['a log that is cut after a command without files', framesOf('0:') + LIMIT, SUCCESS, { outcome: 'succeeded' }],
    [
      'a missing frame',
      framesOf('0:').replace('stdout:0', 'stdout:1'),
      SUCCESS,
      { cut: ['stdout'], reason: 'stdout cut because its gitlab-runner lost a part of it' },
    ],
  ])('shows %s', async (_what, log, report, expected) => {
    expect(await (await givenJob()).end(log, report)).toMatchObject(expected);
  });
});
