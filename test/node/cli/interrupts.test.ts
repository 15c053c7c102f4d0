import { spawn, type ChildProcess, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterEach, describe, expect, it } from 'vitest';
import {
  answerJson,
  END_EVENT,
  type FakeHandler,
  JOB_ID,
  jobView,
  logEvent,
} from '../../support/command-line/fake-api.ts';
import { cleanEnvironment } from '../../support/nodes/node-process.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { useFakeCommandLine } from '../../support/command-line/use-fake-command-line.ts';

const cli = useFakeCommandLine();
let child: ChildProcess | null = null;

afterEach(() => {
  child?.kill('SIGKILL');
  child = null;
});

/** A job that writes `ready` and then goes on until it is cancelled. */
function endlessJob(): { readonly cancelled: Promise<void>; readonly handler: FakeHandler } {
  const cancelled = Promise.withResolvers<void>();
  const handler: FakeHandler = async ({ method, path }, response) => {
    if (path.endsWith('/cancel')) {
      cancelled.resolve();
      return answerJson(response, jobView({ state: 'running' }));
    }
    if (method === 'POST') return answerJson(response, jobView({ state: 'queued', attempts: [] }), 201);
    if (path.endsWith('/logs')) {
      response.write(logEvent('stdout', 'ready'));
      await cancelled.promise;
      return response.end(END_EVENT);
    }
    if (path.endsWith('/wait')) await cancelled.promise;
    return answerJson(response, jobView({ state: 'cancelled', signal: 'SIGTERM', exitCode: null }));
  };
  cli.api.handler = handler;
  return { cancelled: cancelled.promise, handler };
}

const startRun = () => start(['run', '--', 'x']);

/** @param stdin `open`: nothing comes in, and no end */
function start(args: readonly string[], stdin: 'ignore' | 'open' = 'ignore') {
  const started = spawn(QUORATE, args, {
    env: cleanEnvironment({ QUORATE_URL: cli.api.url }),
    stdio: [stdin === 'open' ? 'pipe' : 'ignore', 'pipe', 'pipe'],
  }) as ChildProcessByStdio<Writable | null, Readable, Readable>;
  child = started;
  const ready = once(started.stdout, 'data');
  const exit = once(started, 'exit');
  const stderr = text(started.stderr);
  return { started, ready, exit, stderr, interrupt: (signal: NodeJS.Signals = 'SIGINT') => started.kill(signal) };
}

describe('quorate run', () => {
  it.each([
    ['SIGINT', 130],
    ['SIGTERM', 143],
  ] as const)('cancels the job at %s, waits for its end, and ends with %d', async (signal, code) => {
    const job = endlessJob();
    const run = startRun();
    await run.ready;
    run.interrupt(signal);
    await job.cancelled;
    expect(await run.exit).toEqual([code, null]);
    expect(await run.stderr).toContain(`job ${JOB_ID} cancelled`);
  });

  it('exits immediately on the second interrupt and prints the id', async () => {
    const cancelAsked = Promise.withResolvers<void>();
    const { handler } = endlessJob();
    cli.api.handler = (request, response) => {
      if (!request.path.endsWith('/cancel')) return handler(request, response);
      return cancelAsked.resolve();
    };
    const run = startRun();
    await run.ready;
    run.interrupt();
    await cancelAsked.promise;
    run.interrupt();
    expect(await run.exit).toEqual([130, null]);
    expect(await run.stderr).toMatch(
      new RegExp(
        `detached from job ${JOB_ID}, which may still be running \\(interrupted\\)\\n  next: .*cancel ${JOB_ID}`,
      ),
    );
  });

  it('cancels a job whose submission was not answered yet, once it is', async () => {
    const job = endlessJob();
    const { handler } = job;
    const asked = Promise.withResolvers<void>();
    const answer = Promise.withResolvers<void>();
    cli.api.handler = async (request, response) => {
      if (request.method === 'POST' && !request.path.endsWith('/cancel')) {
        asked.resolve();
        await answer.promise;
      }
      return handler(request, response);
    };
    const run = startRun();
    await asked.promise;
    run.interrupt();
    setTimeout(() => answer.resolve(), 100);
    await job.cancelled;
    expect(await run.exit).toEqual([130, null]);
  });
});

describe('quorate run with a reader that goes away', () => {
  it('cancels the job and exits like a local program', async () => {
    const cancelled = Promise.withResolvers<void>();
    cli.api.handler = ({ method, path }, response) => {
      if (path.endsWith('/logs')) {
        const timer = setInterval(() => response.write(logEvent('stdout', 'line\n')), 5);
        void cancelled.promise.then(() => {
          clearInterval(timer);
          response.end(END_EVENT);
        });
        return undefined;
      }
      if (path.endsWith('/cancel')) cancelled.resolve();
      if (method === 'POST') return answerJson(response, jobView({ state: 'running' }), 201);
      return answerJson(response, jobView({ state: 'cancelled', exitCode: null }));
    };
    const started = spawn('bash', ['-c', '"$0" run -- yes | head -n 2; echo "${PIPESTATUS[0]}"', QUORATE], {
      env: cleanEnvironment({ QUORATE_URL: cli.api.url }),
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    child = started;
    expect(await text(started.stdout)).toBe('line\nline\n141\n');
  });
});

/** Runs a command in front of `head -n 1`, and prints its exit code. */
async function beforeHead(args: readonly string[]) {
  const started = spawn('bash', ['-c', '"$0" "$@" | head -n 1; echo "${PIPESTATUS[0]}"', QUORATE, ...args], {
    env: cleanEnvironment({ QUORATE_URL: cli.api.url }),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  child = started;
  const [stdout, stderr] = await Promise.all([text(started.stdout), text(started.stderr)]);
  return { stdout, stderr };
}

describe('a command whose reader goes away while there is nothing more to write', () => {
  it('ends at once, and cancels the job, when it is run', async () => {
    let cancelled = false;
    cli.api.handler = ({ method, path }, response) => {
      // Neither the log nor the job ends.
      if (path.endsWith('/logs')) return response.write(logEvent('stdout', 'line\n'));
      if (path.endsWith('/wait')) return undefined;
      cancelled ||= path.endsWith('/cancel');
      return answerJson(response, jobView({ state: 'running' }), method === 'POST' ? 201 : 200);
    };
    const { stdout, stderr } = await beforeHead(['run', '--', 'x']);
    expect(stdout).toBe('line\n141\n');
    expect(stderr).toContain(`cancellation of job ${JOB_ID} was requested`);
    expect(cancelled).toBe(true);
  });

  it('exits immediately and silently when it is logs -f', async () => {
    cli.api.handler = ({ path }, response) => {
      if (!path.endsWith('/logs')) return answerJson(response, jobView({ state: 'running' }));
      return response.write(logEvent('stdout', 'line\n'));
    };
    expect(await beforeHead(['logs', '-f', JOB_ID])).toEqual({ stdout: 'line\n0\n', stderr: '' });
  });

  it('exits immediately and silently when it is events', async () => {
    const event = { id: '6.0', at: '2026-01-02T03:04:05.678Z', kind: 'runner', subject: 'r', runner: null };
    cli.api.handler = (_request, response) =>
      response.write(`id: 6.0\nevent: event\ndata: ${JSON.stringify(event)}\n\n`);
    const { stdout, stderr } = await beforeHead(['events']);
    expect(stdout).toMatch(/r {2}was removed\n0\n$/);
    expect(stderr).toBe('');
  });
});

/** Resolves with the first request whose path ends so; it is never answered. */
function holdAt(end: string, others: FakeHandler): Promise<void> {
  const asked = Promise.withResolvers<void>();
  cli.api.handler = (request, response) => (request.path.endsWith(end) ? asked.resolve() : others(request, response));
  return asked.promise;
}

describe('an interrupt', () => {
  const GROUP = '019a0000-0000-7000-9000-000000000001';

  it('of wait leaves unfinished jobs running, and shows how to continue', async () => {
    const slow = JOB_ID.replace(/1$/, '2');
    const asked = holdAt(`${slow}/wait`, ({ path }, response) =>
      answerJson(response, jobView({ id: path.split('/')[3] ?? '' })),
    );
    const wait = start(['wait', JOB_ID, slow]);
    await Promise.all([wait.ready, asked]);
    wait.interrupt();
    expect(await wait.exit).toEqual([130, null]);
    expect(await wait.stderr).toBe(
      `quorate: stopped waiting for 1 job, which will continue (interrupted)\n  next: quorate wait ${slow}, or quorate job cancel ${slow}\n`,
    );
  });

  it('of group wait shows how to continue', async () => {
    const open = { state: 'open', counts: {} };
    const asked = holdAt('/wait', (_request, response) => answerJson(response, open));
    const wait = start(['group', 'wait', GROUP]);
    await asked;
    wait.interrupt('SIGTERM');
    expect(await wait.exit).toEqual([143, null]);
    expect(await wait.stderr).toMatch(/stopped waiting for group .*\(interrupted\)\n {2}next: quorate group wait/);
  });

  const taken: FakeHandler = ({ body }, response) => response.end(body.replaceAll(/.+/g, '{"id":$&}'));

  it('of batch reports what was accepted, even while its input is idle', async () => {
    cli.api.handler = taken;
    const batch = start(['batch', '-'], 'open');
    batch.started.stdin?.write('"a"\n');
    await batch.ready;
    batch.interrupt();
    expect(await batch.exit).toEqual([130, null]);
    expect(await batch.stderr).toMatch(
      /stopped after submitting at least 1 job of the batch.*\(interrupted\)\n {2}next: .*quorate job list/,
    );
  });

  it('of batch --wait reports that the jobs continue', async () => {
    const asked = holdAt('/wait', taken);
    const batch = start(['batch', '--wait', '-'], 'open');
    batch.started.stdin?.end('"a"\n"b"\n');
    await asked;
    batch.interrupt();
    expect(await batch.exit).toEqual([130, null]);
    expect(await batch.stderr).toMatch(/stopped waiting for 2 jobs, which will continue.*\n {2}next: quorate wait a b/);
  });

  it('of logs -f reports that the job continues, with --json as problem details', async () => {
    cli.api.handler = ({ path }, response) => {
      if (!path.endsWith('/logs')) return answerJson(response, jobView({ state: 'running' }));
      return response.write(logEvent('stdout', 'ready'));
    };
    const text = start(['logs', '-f', JOB_ID]);
    await text.ready;
    text.interrupt();
    expect(await text.exit).toEqual([130, null]);
    expect(await text.stderr).toMatch(/stopped following job .*\(interrupted\)\n {2}next: quorate logs -f/);
    const json = start(['logs', '-f', '--json', JOB_ID]);
    await json.ready;
    json.interrupt();
    expect(await json.exit).toEqual([130, null]);
    expect(JSON.parse(await json.stderr)).toMatchObject({ code: 'interrupted', exitCode: 130 });
  });
});

describe('quorate logs -f', () => {
  it('exits silently when its reader goes away', async () => {
    cli.api.handler = ({ path }, response) => {
      if (!path.endsWith('/logs')) return answerJson(response, jobView({ state: 'running' }));
      const timer = setInterval(() => response.write(logEvent('stdout', 'line\n')), 5);
      return response.on('close', () => clearInterval(timer));
    };
    const started = spawn('sh', ['-c', '"$0" logs -f "$1" | head -n 2; echo end', QUORATE, JOB_ID], {
      env: cleanEnvironment({ QUORATE_URL: cli.api.url }),
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    child = started;
    const [stdout, stderr] = await Promise.all([text(started.stdout), text(started.stderr)]);
    expect(stdout).toBe('line\nline\nend\n');
    expect(stderr).toBe('');
  });
});
