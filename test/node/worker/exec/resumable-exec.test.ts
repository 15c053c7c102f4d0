import { randomBytes } from 'node:crypto';
import { type Duplex, duplexPair } from 'node:stream';
import { pino } from 'pino';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ToProcess } from '../../../../node/runner/protocol/exec-messages.ts';
import { createFrameDecoder, encodeFrame } from '../../../../node/runner/protocol/frames.ts';
import { ExecHere, type MemberExec } from '../../../../node/worker/exec/exec-here.ts';
import { type FromMachine, processChannel, type ToMachine } from '../../../../node/worker/exec/process-channel.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { Transport } from '../../../../src/client/http/transport.ts';
import { execInJob, type ExecSession } from '../../../../src/client/streams/exec-in-job.ts';
import { jobId } from '../../../src/builders.ts';
import { BASE, FakeCore } from '../../server/http/fake-core.ts';
import { serve } from '../../server/http/serving.ts';

const REQUEST = { by: 'ann', job: jobId(1), attempt: 1, command: ['cat'], terminal: null };
const EXIT = { exitCode: 7, signal: null };

/** Creates a machine whose processes copy their input, as `cat` does. */
function machine() {
  const processes: Duplex[] = [];
  const openExec = (): Duplex => {
    const [process, runner] = duplexPair();
    const decoder = createFrameDecoder<ToProcess>();
    runner.write(encodeFrame({ kind: 'started' }));
    runner.on('error', () => {}).on('drain', () => runner.resume());
    runner.on('data', (chunk: Buffer) => {
      for (const message of decoder.push(chunk).flatMap((one) => (one.kind === 'message' ? one.message : []))) {
        if (!runner.writable) return;
        if (message.kind === 'endOfInput') runner.end(encodeFrame({ kind: 'exited', ...EXIT }));
        else if (!runner.write(encodeFrame({ ...message, kind: 'output', stream: 'stdout' }))) runner.pause();
      }
    });
    processes.push(process);
    return process;
  };
  const logger = pino({ enabled: false });
  return { processes, here: new ExecHere({ logger, supervisor: () => ({ openExec }) }, { mode: 'allowed' }) };
}

type Step = `to ${ToMachine['kind']}` | `from ${FromMachine['kind']}`;

/** The real client, and two members whose connections to the machine break instead of passing on certain messages. */
async function cluster(isCut: (step: Step) => boolean = () => false) {
  const { here, processes } = machine();
  const core = new FakeCore();
  core.exec.open = async (_identity, _id, { resumable }) => {
    const channel = processChannel(
      here.open({ ...REQUEST, resumable: resumable && { ...resumable, project: 'p' } }),
      'worker',
    );
    return {
      close: () => channel.close(),
      send: async (message) => (isCut(`to ${message.kind}`) ? channel.close() : channel.send(message)),
      async *messages() {
        for await (const message of channel.messages()) {
          if (isCut(`from ${message.kind}`)) throw new Fault('peerUnreachable', 'cut');
          yield message;
        }
      },
    };
  };
  const members = [await serve(core), await serve(core)] as const;
  const transport = new Transport({ urls: members.map(({ port }) => `http://127.0.0.1:${port}`) });
  return { core, members, processes, exec: () => execInJob(transport, BASE, { command: ['cat'] }) };
}

function cutAt(wanted: Step, ...times: readonly number[]): (step: Step) => boolean {
  let seen = 0;
  return (step) => step === wanted && times.includes((seen += 1));
}

async function expectCopy(session: ExecSession): Promise<void> {
  const sent = randomBytes(1_500_000);
  void session.write(sent);
  session.endInput();
  const received: Uint8Array[] = [];
  let next = await session.output.next();
  for (; !next.done; next = await session.output.next()) received.push(next.value.data);
  expect(Buffer.concat(received).equals(sent)).toBe(true);
  expect(next.value).toEqual(EXIT);
}

function fakeTimers(...toFake: ('setTimeout' | 'clearTimeout' | 'setInterval' | 'clearInterval')[]): void {
  vi.useFakeTimers({ toFake });
  onTestFinished(() => void vi.useRealTimers());
}

describe('a command whose connections are cut', () => {
  it.each<Step>([
    'from attached',
    'from started',
    'from output',
    'from read',
    'from exited',
    'to read',
    'to input',
    'to endOfInput',
  ])('runs once and passes each byte once, if the lost message is: %s', async (step) => {
    const { exec, processes } = await cluster(cutAt(step, 1, 7, 19));
    await expectCopy(await exec());
    expect(processes).toHaveLength(1);
  });

  it('continues at another member when its own stops', async () => {
    const { exec, members } = await cluster();
    const session = await exec();
    await Promise.all([expectCopy(session), members[0].server.close()]);
  });

  it('ends when its client closes it, even if that message is lost', async () => {
    const { exec, processes } = await cluster(cutAt('to hangUp', 1));
    const session = await exec();
    session.close();
    await expect(session.output.next()).rejects.toThrow('was closed');
    expect(processes[0]?.destroyed).toBe(true);
  });

  it('ends at once when its token is revoked', async () => {
    fakeTimers('setInterval', 'clearInterval');
    const { exec, processes, core } = await cluster();
    const session = await exec();
    core.anonymous = null;
    vi.advanceTimersByTime(LIMITS.tokenCheckMs);
    await expect(session.output.next()).rejects.toMatchObject({ code: 'unauthenticated' });
    expect(processes[0]?.destroyed).toBe(true);
  });

  it('fails without an exit code when the runner process is gone', async () => {
    const { exec, processes } = await cluster();
    const session = await exec();
    processes[0]?.destroy();
    await expect(session.output.next()).rejects.toMatchObject({ name: 'ApiError' });
    expect(processes).toHaveLength(1);
  });

  it.each(['unknownField', 'needsUpgrade'] as const)('is not started again where resuming gets %s', async (code) => {
    const { exec, processes, core } = await cluster(cutAt('from started', 1));
    const { open } = core.exec;
    core.exec.open = (...asked) => (asked[2].resumable ? Promise.reject(new Rejection(code, 'old')) : open(...asked));
    await expect(exec()).rejects.toMatchObject({ code: 'peerUnreachable' });
    expect(processes).toHaveLength(1);
    await expectCopy(await exec());
  });
});

describe('the machine of a resumable command', () => {
  async function started() {
    const { here, processes } = machine();
    const channel = processChannel(here.open({ ...REQUEST, resumable: { project: 'p' } }));
    const messages = channel.messages();
    const { id } = (await messages.next()).value as { readonly id: string };
    await channel.send({ kind: 'read', bytes: 0 });
    await messages.next();
    const resume = (other: Partial<MemberExec> = {}) =>
      here.open({ ...REQUEST, resumable: { project: 'p', id }, ...other });
    return { channel, messages, resume, process: processes[0]! };
  }

  it('lets only the same caller resume it, in the same job', async () => {
    const { resume } = await started();
    expect(() => resume({ by: 'bob' })).toThrow(Rejection);
    expect(() => resume({ job: jobId(2) })).toThrow(Rejection);
    expect(resume).not.toThrow();
  });

  it('ends it when its client has not returned in time', async () => {
    fakeTimers('setTimeout', 'clearTimeout');
    const { channel, resume, process } = await started();
    channel.close();
    await vi.advanceTimersByTimeAsync(LIMITS.execResumeMs - 1);
    const second = resume();
    await vi.advanceTimersByTimeAsync(LIMITS.execResumeMs);
    expect(process.destroyed).toBe(false);
    second.destroy();
    await vi.advanceTimersByTimeAsync(LIMITS.execResumeMs);
    expect(process.destroyed).toBe(true);
    expect(resume).toThrow('no longer has it');
  });

  it('limits what it holds for a client that ignores flow control', async () => {
    const { channel, messages, process } = await started();
    const failed = expect(Array.fromAsync(messages)).rejects.toMatchObject({ code: 'tooLarge' });
    for (let parts = 0; parts < 64; parts += 1) {
      await channel.send({ kind: 'input', data: Buffer.alloc(LIMITS.execBufferBytes / 16) });
      await new Promise(setImmediate);
    }
    await failed;
    expect(process.destroyed).toBe(true);
  });
});
