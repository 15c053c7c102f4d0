import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type Duplex, duplexPair } from 'node:stream';
import { pino } from 'pino';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { relayToJob } from '../../../node/client/relay-to-job.ts';
import { type Entrance, ExecProcesses } from '../../../node/runner/exec/exec-processes.ts';
import { LocalPorts } from '../../../node/runner/exec/local-ports.ts';
import { createNodeLauncher } from '../../../node/runner/launch/launcher-node.ts';
import type { ToProcess } from '../../../node/runner/protocol/exec-messages.ts';
import { createFrameDecoder } from '../../../node/runner/protocol/frames.ts';
import type { RunnerSupervisor } from '../../../node/runner/protocol/ports.ts';
import { makeNamedInputPipe, makeNamedPipe } from '../../../node/runner/system/make-pipe.ts';
import { ExecHere } from '../../../node/worker/exec/exec-here.ts';
import { type FromMachine, processChannel } from '../../../node/worker/exec/process-channel.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { Transport } from '../../../src/client/http/transport.ts';
import { connectToJob } from '../../../src/client/streams/connect-to-job.ts';
import { jobId } from '../../src/builders.ts';
import { BASE, FakeCore } from '../server/http/fake-core.ts';
import { serve } from '../server/http/serving.ts';

const KEY = { job: jobId(1), attempt: 1 };
const NEVER = new AbortController().signal;
const logger = pino({ enabled: false });

/** The runner's part for a job that is a plain process. */
function machine() {
  const entrance = { project: 'p', createPorts: () => new LocalPorts() } as Partial<Entrance> as Entrance;
  const pipes = { makePipe: makeNamedPipe, makeInputPipe: makeNamedInputPipe };
  const processes = new ExecProcesses(
    { logger, launcher: createNodeLauncher(), openTerminal: null, entranceOf: () => entrance, ...pipes },
    { graceMs: 100 },
  );
  const openExec: RunnerSupervisor['openExec'] = (request): Duplex => {
    const [node, runner] = duplexPair();
    const connection = processes.open({ kind: 'exec', ...request }, runner);
    const decoder = createFrameDecoder<ToProcess>();
    runner.on('data', (chunk: Buffer) => {
      for (const decoded of decoder.push(chunk)) if (decoded.kind === 'message') connection.receive(decoded.message);
    });
    node.once('close', () => runner.destroy());
    runner.on('error', () => {}).once('close', () => connection.closed());
    return node;
  };
  const here = new ExecHere({ logger, supervisor: () => ({ openExec }) }, { mode: 'allowed' });
  return { here, endJob: () => processes.jobEnded(KEY) };
}

/** The real client and a member, whose connection to the machine breaks instead of passing on certain messages. */
async function cluster(isCut: (message: FromMachine) => boolean = () => false) {
  const { here, endJob } = machine();
  const core = new FakeCore();
  core.exec.open = async (_identity, _id, wanted) => {
    const resumable = wanted.resumable && { ...wanted.resumable, project: 'p' };
    const port = 'port' in wanted ? wanted.port : 0;
    const channel = processChannel(here.open({ by: 'ann', ...KEY, port, resumable }), 'worker');
    return {
      ...channel,
      async *messages() {
        for await (const message of channel.messages()) {
          if (isCut(message)) throw new Fault('peerUnreachable', 'cut');
          yield message;
        }
      },
    };
  };
  const transport = new Transport({ urls: [`http://127.0.0.1:${(await serve(core)).port}`] });

  /** Both ends of a forwarded connection. `relayed` resolves with the error of the relay, or with null. */
  async function forward() {
    const inJob = await listen();
    const entry = await listen();
    const local = connect({ host: '127.0.0.1', port: entry.port, allowHalfOpen: true }).on('error', () => {});
    onTestFinished(() => void local.destroy());
    const open = (signal: AbortSignal) => connectToJob(transport, BASE, { port: inJob.port, signal });
    const relayed = relayToJob(await entry.accepted, open, NEVER).then(
      () => null,
      (error: unknown) => error,
    );
    return { local, job: await inJob.accepted, relayed };
  }
  return { core, transport, forward, endJob };
}

async function listen() {
  const accepted = Promise.withResolvers<Socket>();
  const server = createServer({ allowHalfOpen: true }, (socket) => accepted.resolve(socket.on('error', () => {})));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { server, port: (server.address() as AddressInfo).port, accepted: accepted.promise };
}

async function readToEnd(socket: Socket): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync<Buffer>(socket.iterator({ destroyOnReturn: false })));
}

describe('a forwarded connection', () => {
  it.each(['local', 'job'] as const)('stays open in the other direction when the %s end closes', async (first) => {
    const ends = await (await cluster()).forward();
    const second = first === 'local' ? 'job' : 'local';
    const data = randomBytes(3 * LIMITS.execBufferBytes);
    ends[first].end(data);
    expect(data.equals(await readToEnd(ends[second]))).toBe(true);
    ends[second].end(data);
    expect(data.equals(await readToEnd(ends[first]))).toBe(true);
    expect(await ends.relayed).toBeNull();
  });

  it.each(['output', 'endOfOutput'])('loses nothing when the way to the machine breaks at %s', async (kind) => {
    let seen = 0;
    const { forward } = await cluster((message) => message.kind === kind && (seen += 1) === 1);
    const { local, job, relayed } = await forward();
    job.end('answer');
    expect(String(await readToEnd(local))).toBe('answer');
    local.end('question');
    expect(String(await readToEnd(job))).toBe('question');
    expect(await relayed).toBeNull();
  });

  it.each(['local', 'job'] as const)('passes on a reset of the %s end', async (first) => {
    const ends = await (await cluster()).forward();
    const other = ends[first === 'local' ? 'job' : 'local'];
    ends[first].write('part');
    await once(other, 'data');
    ends[first].resetAndDestroy();
    expect(await once(other, 'error')).toMatchObject([{ code: 'ECONNRESET' }]);
  });

  it('delivers what the job has sent before its end, and then closes', async () => {
    const { forward, endJob } = await cluster();
    const { local, job, relayed } = await forward();
    job.write('first');
    await once(local, 'readable');
    endJob();
    job.end(' last');
    expect(String(await readToEnd(local))).toBe('first last');
    expect(await relayed).toBeNull();
  });

  it('is reset if its server outlives the job', async () => {
    const { forward, endJob } = await cluster();
    const { local, job, relayed } = await forward();
    job.write('part');
    await once(local, 'data');
    const reset = once(local, 'error');
    vi.useFakeTimers({ toFake: ['setTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    endJob();
    vi.advanceTimersByTime(LIMITS.portDrainMs);
    vi.useRealTimers();
    expect(await relayed).toMatchObject({ code: 'wrongState', message: expect.stringContaining('the job has ended') });
    expect(await reset).toMatchObject([{ code: 'ECONNRESET' }]);
  });

  it('frees its place at the machine when nothing listens', async () => {
    const { transport } = await cluster();
    const { server, port } = await listen();
    await once(server.close(), 'close');
    for (let tries = 0; tries <= LIMITS.execProcesses; tries += 1) {
      await expect(connectToJob(transport, BASE, { port })).rejects.toMatchObject({
        code: 'wrongState',
        message: `nothing listens on port ${port} of the job`,
      });
    }
  });

  it('says that a node of version 0.4 is too old', async () => {
    const { core, transport } = await cluster();
    core.exec.open = () => Promise.reject(new Rejection('invalidRequest', 'type: expected "start"', { field: 'type' }));
    await expect(connectToJob(transport, BASE, { port: 80 })).rejects.toMatchObject({ code: 'needsUpgrade' });
  });
});
