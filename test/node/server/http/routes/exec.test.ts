import { once } from 'node:events';
import { createConnection } from 'node:net';
import { PassThrough } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type ClientOptions, WebSocket } from 'ws';
import type { FromProcess, ToProcess } from '../../../../../node/runner/protocol/exec-messages.ts';
import type { ProcessChannel } from '../../../../../node/worker/exec/process-channel.ts';
import { EXEC_ALIVE_MS, type ExecAnswer } from '../../../../../src/api/views/exec-messages.ts';
import { jobPrincipal, JOB_SCOPES } from '../../../../../src/access/auth.ts';
import { EXEC_START_TIMEOUT_MS } from '../../../../../node/server/http/routes/exec.ts';
import { execInJob } from '../../../../../src/client/streams/exec-in-job.ts';
import { Transport } from '../../../../../src/client/http/transport.ts';
import { BASE, FakeCore } from '../fake-core.ts';
import { serve } from '../serving.ts';

const PATH = `/v1/jobs/${BASE}/exec`;
const START = { type: 'start', command: ['sh'], terminal: { columns: 80, rows: 24 } };

/** A process that the test plays. */
class FakeChannel implements ProcessChannel {
  readonly received: ToProcess[] = [];
  readonly #messages = new PassThrough({ objectMode: true, highWaterMark: 1 });
  isClosed = false;
  /** Input is accepted once it resolves. */
  reads: Promise<void> = Promise.resolve();

  async send(message: ToProcess): Promise<void> {
    if (message.kind === 'input') await this.reads;
    this.received.push(message);
  }

  async *messages(): AsyncGenerator<FromProcess, void> {
    for await (const message of this.#messages) yield message as FromProcess;
  }

  close(): void {
    this.isClosed = true;
    this.#messages.end();
  }

  async say(message: FromProcess): Promise<void> {
    await new Promise((resolve) => this.#messages.write(message, resolve));
  }
}

async function open(start: object = START, options: ClientOptions = {}, protocols: readonly string[] = []) {
  const core = new FakeCore();
  const channel = new FakeChannel();
  const asked: unknown[] = [];
  core.exec.open = async (identity, id, command) => {
    asked.push([identity.principal.id, id, command]);
    return channel;
  };
  const served = await serve(core);
  const client = connect(served.port, options, protocols);
  await once(client.socket, 'open');
  client.socket.send(JSON.stringify(start));
  return { ...served, channel, asked, ...client };
}

function connect(port: number, options: ClientOptions = {}, protocols: readonly string[] = []) {
  const socket = new WebSocket(`ws://127.0.0.1:${port}${PATH}`, ['quorate.exec.v1', ...protocols], options);
  onTestFinished(() => socket.terminate());
  const answers: ExecAnswer[] = [];
  const output: Buffer[] = [];
  socket.on('message', (data: Buffer, isBinary) => {
    if (isBinary) output.push(data);
    else answers.push(JSON.parse(data.toString()) as ExecAnswer);
  });
  return { socket, answers, output, closed: new Promise<number>((resolve) => socket.once('close', resolve)) };
}

async function refusal(port: number, options: ClientOptions = {}, protocols: readonly string[] = []): Promise<number> {
  const { socket } = connect(port, options, protocols);
  socket.on('error', () => {});
  const [, response] = (await once(socket, 'unexpected-response')) as [unknown, { readonly statusCode: number }];
  return response.statusCode;
}

describe('GET /v1/jobs/ID/exec', () => {
  it('connects a WebSocket with a process', async () => {
    const { channel, asked, socket, answers, output, closed } = await open();
    socket.send(Buffer.from('\0hello'));
    socket.send(JSON.stringify({ type: 'resize', columns: 100, rows: 30 }));
    socket.send(JSON.stringify({ type: 'endOfInput' }));
    await expect.poll(() => channel.received.length).toBe(3);
    expect(asked).toEqual([['local', BASE, { command: ['sh'], terminal: { columns: 80, rows: 24, type: 'xterm' } }]]);
    expect(channel.received).toEqual([
      { kind: 'input', data: Buffer.from('hello') },
      { kind: 'resize', size: { columns: 100, rows: 30 } },
      { kind: 'endOfInput' },
    ]);
    await channel.say({ kind: 'started' });
    await channel.say({ kind: 'output', stream: 'stdout', data: Buffer.from('out') });
    await channel.say({ kind: 'output', stream: 'stderr', data: Buffer.from('err') });
    await channel.say({ kind: 'exited', exitCode: 3, signal: null });
    channel.close();
    expect(await closed).toBe(1000);
    expect(answers).toEqual([{ type: 'started' }, { type: 'exit', exitCode: 3, signal: null }]);
    expect(output.map(String)).toEqual(['\x01out', '\x02err']);
  });

  it('times out when a client sends no command', async () => {
    const { port } = await serve();
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const { socket, answers, closed } = connect(port);
    await once(socket, 'open');
    vi.advanceTimersByTime(EXEC_START_TIMEOUT_MS);
    await closed;
    expect(answers).toMatchObject([{ type: 'error', code: 'timedOut' }]);
  });

  it('refuses a command that is too long for a message, and the client reports that', async () => {
    const { port } = await serve();
    const transport = new Transport({ urls: [`http://127.0.0.1:${port}`] });
    const started = execInJob(transport, BASE, { command: ['x'.repeat(300_000)] });
    await expect(started).rejects.toMatchObject({ code: 'tooLarge' });
  });

  it('sends regular keep-alive messages', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const { socket, answers } = await open();
    vi.advanceTimersByTime(EXEC_ALIVE_MS);
    await once(socket, 'message');
    expect(answers).toEqual([{ type: 'alive' }]);
  });

  it('ends the process when the token of its client is revoked', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const { core, channel, asked, answers, closed } = await open();
    await expect.poll(() => asked.length).toBe(1);
    core.anonymous = null;
    vi.advanceTimersByTime(EXEC_ALIVE_MS);
    await closed;
    expect(channel.isClosed).toBe(true);
    expect(answers).toMatchObject([{ type: 'alive' }, { type: 'error', code: 'unauthenticated' }]);
  });

  it('closes the connection only after the client has received everything', async () => {
    const { channel, socket, answers, closed } = await open(START, { autoPong: false });
    const pinged = once(socket, 'ping') as Promise<[Buffer]>;
    await channel.say({ kind: 'exited', exitCode: 0, signal: null });
    channel.close();
    const first = await Promise.race([pinged, closed]);
    expect(first).toEqual([expect.any(Buffer)]);
    expect(answers).toMatchObject([{ type: 'exit' }]);
    socket.pong((await pinged)[0]);
    expect(await closed).toBe(1000);
  });

  it('ends the process when the client disconnects', async () => {
    const { channel, socket, asked } = await open();
    await expect.poll(() => asked.length).toBe(1);
    socket.terminate();
    await expect.poll(() => channel.isClosed).toBe(true);
  });

  it('ends the process when the client stops answering pings, although its connection is open', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const alive = await open();
    const silent = await open(START, { autoPong: false });
    let silentMs = 0;
    for (; !silent.channel.isClosed; silentMs += EXEC_ALIVE_MS) {
      const pinged = once(alive.socket, 'ping');
      vi.advanceTimersByTime(EXEC_ALIVE_MS);
      await pinged;
    }
    expect(silentMs).toBeGreaterThanOrEqual(30 * 60_000);
    expect(alive.channel.isClosed).toBe(false);
  });

  it('ends the process when the node stops', async () => {
    const { channel, server, asked, closed } = await open();
    await expect.poll(() => asked.length).toBe(1);
    await server.close();
    await closed;
    expect(channel.isClosed).toBe(true);
  });

  it('sends no more output than a client with a window has read, also while the process reads nothing', async () => {
    const { channel, socket, output, answers } = await open({ ...START, window: 10 });
    const { promise, resolve } = Promise.withResolvers<void>();
    channel.reads = promise;
    socket.send(Buffer.from('\0unread'));
    const more = [1, 2, 3].map(() => channel.say({ kind: 'output', stream: 'stdout', data: Buffer.alloc(10) }));
    await expect.poll(() => output.length).toBe(1);
    socket.send(JSON.stringify({ type: 'read', bytes: 10 }));
    await expect.poll(() => output.length).toBe(2);
    socket.send(JSON.stringify({ type: 'read', bytes: 10 }));
    await Promise.all(more);
    await expect.poll(() => output.length).toBe(3);
    expect(answers).toEqual([]);
    resolve();
    await expect.poll(() => answers).toEqual([{ type: 'read', bytes: 6 }]);
  });

  it('reports errors as messages, which a web page can read', async () => {
    const { port } = await serve();
    for (const [start, problem] of [
      [START, { code: 'wrongState' }],
      [
        { ...START, command: [] },
        { code: 'invalidRequest', field: 'command' },
      ],
      [{ ...START, command: ['rm', 'a\0b'] }, { detail: 'command[1]: must not contain NUL' }],
      [{ ...START, command: ['\ud800'] }, { detail: 'command[0]: must not contain an unpaired surrogate' }],
      [{ ...START, frobs: 1 }, { code: 'unknownField' }],
      ['nonsense', { code: 'invalidRequest' }],
    ] as const) {
      const { socket, answers, closed } = connect(port);
      await once(socket, 'open');
      socket.send(JSON.stringify(start));
      await closed;
      expect(answers).toMatchObject([{ type: 'error', ...problem }]);
    }
  });

  it('needs a token that may write jobs, in the header or among the subprotocols', async () => {
    const { port, core, logged } = await serve();
    core.anonymous = null;
    core.addToken('writer', ['jobs:write']);
    core.addToken('reader', ['jobs:read']);
    core.tokensByText.set('job', { principal: jobPrincipal({ id: BASE, attempt: 1 }), scopes: JOB_SCOPES });
    expect(await refusal(port)).toBe(401);
    expect(await refusal(port, {}, ['quorate.token.reader'])).toBe(403);
    expect(await refusal(port, {}, ['quorate.token.job'])).toBe(403);
    for (const [options, protocols] of [
      [{ headers: { authorization: 'Bearer writer' } }, []],
      [{}, ['quorate.token.writer']],
    ] as const) {
      const { socket } = connect(port, options, protocols);
      await once(socket, 'open');
      expect(socket.protocol).toBe('quorate.exec.v1');
    }
    expect(logged()).not.toContain('quorate.token');
  });

  it('refuses pages of other sites, which browsers let open WebSockets', async () => {
    const { port } = await serve();
    expect(await refusal(port, { origin: 'https://evil.example' })).toBe(403);
    expect(await refusal(port, { headers: { host: 'evil.example' } })).toBe(403);
    const { socket } = connect(port, { origin: `http://127.0.0.1:${port}` });
    await once(socket, 'open');
  });

  it.each([
    ['answers an upgrade that closely follows another answer', '/healthz', /200 OK.*must have the subprotocol/s],
    ['closes a connection that upgrades while an answer is pending', `/v1/jobs/${BASE}`, /^$/],
  ])('%s', async (_, first, expected) => {
    const core = new FakeCore();
    core.jobs.get = () => new Promise(() => {});
    const { port, ask } = await serve(core);
    const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: 127.0.0.1:${port}\r\n`;
    const socket = createConnection(port, '127.0.0.1');
    socket.write(`${get(first)}\r\n${get(PATH)}Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n`);
    expect(await readText(socket)).toMatch(expected);
    expect((await ask('GET', '/healthz')).status).toBe(200);
  });

  it('answers requests without a WebSocket, and ignores offers of other protocols elsewhere', async () => {
    const { ask } = await serve();
    expect((await ask('GET', PATH)).problem()).toMatchObject({ code: 'invalidRequest' });
    const headers = { connection: 'Upgrade', upgrade: 'websocket' };
    expect((await ask('GET', '/healthz', { headers })).status).toBe(200);
    expect((await ask('GET', PATH, { headers: { ...headers, upgrade: 'h2c' } })).status).toBe(400);
  });
});
