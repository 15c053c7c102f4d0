import { createHash, randomBytes } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { duplexPair } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { ExecProcesses } from '../../../../node/runner/exec/exec-processes.ts';
import type { Terminal } from '../../../../node/runner/protocol/exec-messages.ts';
import { pipeStreams } from '../../../../node/runner/exec/process-streams.ts';
import { createNodeLauncher } from '../../../../node/runner/launch/launcher-node.ts';
import type { ProcessExit } from '../../../../node/runner/launch/launcher.ts';
import { makeNamedInputPipe, makeNamedPipe } from '../../../../node/runner/system/make-pipe.ts';
import { ExecClient } from './exec-client.ts';
import { type ConnectedNode, pidIn, randomJob, runs, silent, tempDataDir, until, useSharedNode } from '../support.ts';

const TERMINAL: Terminal = { columns: 100, rows: 30, type: 'vt100' };

describe.each(['posixSpawn', 'node'] as const)('a command in a job started by %s', (launcher) => {
  const shared = useSharedNode({ launcher, path: '/usr/bin:/bin' });

  test('has the environment, the folder and the user of the job, and its own streams', async () => {
    const { node, key, open } = await runningJob(shared());
    const client = open(['sh', '-c', 'echo "$SHADE $PWD $(id -u)"; cat; echo oops >&2; exit 7']);
    client.type('hello');
    client.send({ kind: 'endOfInput' });
    expect(await client.end()).toEqual({ kind: 'exited', exitCode: 7, signal: null });
    expect(client.text()).toBe(`green ${node.layout(key).work} ${process.getuid?.()}\nhello`);
    expect(client.text('stderr')).toBe('oops\n');
    expect(node.output(key)).toBe('');
  });

  test('passes 10 MB through unchanged, however slowly the client reads', async () => {
    const { open } = await runningJob(shared());
    const client = open(['cat']);
    const input = randomBytes(10 * 1024 * 1024);
    client.stream.pause();
    for (let at = 0; at < input.length; at += 50_000) {
      client.send({ kind: 'input', data: input.subarray(at, at + 50_000) });
    }
    client.send({ kind: 'endOfInput' });
    await until(() => client.stream.writableLength > 1024 * 1024);
    client.stream.resume();
    expect(await client.end()).toMatchObject({ kind: 'exited', exitCode: 0 });
    expect(hash(client.bytes())).toBe(hash(input));
  });

  test('ends with its client', async () => {
    const { node, key, open } = await runningJob(shared());
    const client = open(['sh', '-c', 'echo $$ > ../outputs/pid; trap "" HUP; sleep 1000']);
    const pid = await pidIn(join(node.layout(key).outputs, 'pid'));
    client.stream.destroy();
    await until(() => !runs(pid));
  });

  test('ends with the job, and does not keep it alive', async () => {
    const { node, key, open, finish } = await runningJob(shared());
    const client = open(['sh', '-c', 'trap "" TERM HUP; echo ready; while :; do sleep 1; done']);
    await until(() => client.text() === 'ready\n');
    finish();
    expect((await node.ended(key)).end).toMatchObject({ outcome: 'succeeded' });
    expect(await client.end()).toEqual({ kind: 'exited', exitCode: null, signal: 'SIGKILL', jobEnded: true });
  });

  test('is refused once the first process has ended, though others still write the output of the job', async () => {
    const { open, finish } = await runningJob(shared(), 'sleep 1000 &');
    const client = open(['sleep', '1000']);
    await until(() => client.messages.length > 0);
    finish();
    expect(await client.end()).toMatchObject({ jobEnded: true });
    const late = open(['sleep', '1000']);
    expect(await late.end()).toMatchObject({ kind: 'refused', error: { kind: 'rejection', code: 'wrongState' } });
  });

  test('adds its output to the log of the job if it runs on behalf of the job', async () => {
    const { node, key } = await runningJob(shared(), 'echo first');
    const command = ['sh', '-c', 'head -c 300000 /dev/zero | tr "\\0" x; echo error >&2; touch ../outputs/finish'];
    const client = new ExecClient(node.supervisor.openExec({ key, command, terminal: null, role: 'job' }));
    await client.end();
    await node.ended(key);
    expect(node.output(key) === `first\n${'x'.repeat(300_000)}`).toBe(true);
    expect(node.output(key, 'stderr')).toBe('error\n');
  });

  test('that does not exist is reported as by a shell', async () => {
    const { open } = await runningJob(shared());
    const client = open(['frobnicate']);
    expect(await client.end()).toMatchObject({ kind: 'exited', exitCode: 127 });
    expect(client.text('stderr')).toBe('quorate: command not found: frobnicate\r\n');
  });

  test('is refused when the job does not run', async () => {
    const client = new ExecClient(
      shared().supervisor.openExec({ key: { job: randomJob(), attempt: 1 }, command: ['true'], terminal: null }),
    );
    expect(await client.end()).toMatchObject({ kind: 'refused', error: { kind: 'rejection', code: 'wrongState' } });
  });
});

describe('a shell in a job', () => {
  const shared = useSharedNode({ path: '/usr/bin:/bin' });

  test('has a terminal with a size, a prompt and ctrl-C', async () => {
    const { open } = await runningJob(shared());
    // Unlike dash, it never misses a ctrl-C that comes while it starts a command.
    const client = open(['bash', '--norc'], TERMINAL);
    await until(() => /[$#] $/.test(client.text()));
    client.type('stty size; echo $TERM; tty\n');
    await until(() => /\/dev\/pts\/\d+\r\n.*[$#] $/.test(client.text()));
    expect(client.text()).toMatch(/30 100\r\nvt100\r\n\/dev\/pts\//);
    client.send({ kind: 'resize', size: { columns: 120, rows: 40 } });
    client.type('stty size\n');
    await until(() => client.text().includes('40 120\r\n'));
    client.type('bash -c "echo started; exec sleep 1000"\n');
    await until(() => /[\r\n]started\r\n/.test(client.text()));
    client.type('\x03');
    await until(() => /\^C[^$#]*[$#] $/.test(client.text()));
    client.type('exit 5\n');
    expect(await client.end()).toEqual({ kind: 'exited', exitCode: 5, signal: null });
  });

  test('leaves no process behind when its client is gone', async () => {
    const { node, key, open } = await runningJob(shared());
    const client = open(['bash', '-i'], TERMINAL);
    client.type('nohup sh -c "echo \\$\\$ > ../outputs/pid; exec sleep 1000" & disown -a\n');
    const pid = await pidIn(join(node.layout(key).outputs, 'pid'));
    client.stream.destroy();
    await until(() => !runs(pid));
  });

  test('may ignore its input: other commands continue, and a disconnect is detected', async () => {
    const { node, key, open } = await runningJob(shared());
    const client = open(['sh', '-c', 'stty raw; echo $$ > ../outputs/pid; exec sleep 1000'], TERMINAL);
    const pid = await pidIn(join(node.layout(key).outputs, 'pid'));
    for (let sent = 0; sent < 100; sent += 1) client.type('x'.repeat(10_000));
    const other = open(['true']);
    expect(await other.end()).toMatchObject({ exitCode: 0 });
    client.stream.destroy();
    await until(() => !runs(pid));
  });
});

test('a command waits until the job can be entered', async () => {
  const launcher = createNodeLauncher();
  let isReady = false;
  const request = { executable: '/bin/cat', argv: ['cat'], env: {}, cwd: '/' };
  const entrance = {
    project: 'default',
    processes: { join: <Request>(request: Request) => request },
    tmp: tempDataDir(),
    owner: undefined,
    ending: () => null,
    output: { join: () => expect.fail('only its client gets its output') },
    enter: () => (isReady ? ({ kind: 'ready', request } as const) : ({ kind: 'notReady' } as const)),
  };
  const pipes = { makePipe: makeNamedPipe, makeInputPipe: makeNamedInputPipe };
  const entranceOf = () => entrance;
  const all = new ExecProcesses(
    { logger: silent, launcher, openTerminal: null, entranceOf, ...pipes },
    { graceMs: 100 },
  );
  const [client, server] = duplexPair();
  const key = { job: randomJob(), attempt: 1 };
  const connection = all.open({ kind: 'exec', key, command: ['cat'], terminal: null }, server);
  connection.receive({ kind: 'input', data: Buffer.from('early') });
  connection.receive({ kind: 'endOfInput' });
  isReady = true;
  const received = new ExecClient(client);
  await until(() => received.messages.at(-1)?.kind === 'exited');
  expect(received.text()).toBe('early');
});

test('the streams of a command are named pipes where a system offers no others', async () => {
  const streams = pipeStreams(
    { makePipe: makeNamedPipe, makeInputPipe: makeNamedInputPipe },
    join(tempDataDir(), 'pipe'),
  );
  const exited = new Promise<ProcessExit>((resolve, reject) => {
    const request = { executable: '/bin/cat', argv: ['cat'], env: {}, cwd: '/', ...streams.launch };
    createNodeLauncher().launch(request, { failed: reject, exited: resolve });
  });
  streams.opened();
  streams.input.write(Buffer.from('through named pipes'), () => {});
  streams.input.end();
  const [stdout] = streams.outputs;
  expect(Buffer.concat(await Array.fromAsync(stdout?.stream ?? [])).toString()).toBe('through named pipes');
  expect(await exited).toMatchObject({ exitCode: 0 });
  streams.close();
});

/** @param first what its shell does before it waits */
async function runningJob(node: ConnectedNode, first = '') {
  const script = `${first}
    touch ../outputs/runs; while [ ! -e ../outputs/finish ]; do sleep 0.02; done`;
  const key = node.start({ command: ['sh', '-c', script], env: { SHADE: 'green' } });
  const { outputs } = node.layout(key);
  await until(() => existsSync(join(outputs, 'runs')));
  return {
    node,
    key,
    open: (command: readonly string[], terminal: Terminal | null = null) =>
      new ExecClient(node.supervisor.openExec({ key, command, terminal })),
    finish: () => writeFileSync(join(outputs, 'finish'), ''),
  };
}

function hash(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}
