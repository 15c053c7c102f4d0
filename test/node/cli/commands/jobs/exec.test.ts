import { describe, expect, it } from 'vitest';
import { execInJob } from '../../../../../node/cli/commands/jobs/exec.ts';
import { UnreachableError } from '../../../../../src/client/http/client-error.ts';
import type { ExecOptions, ExecSession } from '../../../../../src/client/streams/exec-in-job.ts';
import { fakeContext } from '../../../../support/command-line/fake-terminal.ts';

const REQUEST = { command: ['yes'], streams: { terminal: 'none', input: 'empty' } } as const;

/** A command that writes a line and then nothing until its connection is closed. */
function quietCommand() {
  const closed = Promise.withResolvers<void>();
  const reading = Promise.withResolvers<void>();
  async function* output(): ExecSession['output'] {
    yield { stream: 'stdout', data: Buffer.from('y\n') };
    reading.resolve();
    await closed.promise;
    throw new UnreachableError([{ url: 'ws://node', reason: 'the connection was cut' }]);
  }
  const exec = async (_: string, { signal }: ExecOptions): Promise<ExecSession> => {
    signal?.addEventListener('abort', () => closed.resolve());
    return { output: output(), write: async () => {}, endInput() {}, resize() {}, close: closed.resolve };
  };
  return { client: { jobs: { exec } }, reading: reading.promise };
}

describe('a command in a job', () => {
  it('ends when nobody reads its output any more, as in a pipe to `head`', async () => {
    const context = fakeContext();
    const { client, reading } = quietCommand();
    const code = execInJob(context, client, 'id', REQUEST);
    await reading;
    context.terminal.emit('error', Object.assign(new Error('no reader'), { code: 'EPIPE' }));
    expect(await code).toBe(141);
    expect(context.terminal.written).toBe('y\n');
  });

  it('has the exit code of its job if it is the main command and both end together', async () => {
    async function* output(): ExecSession['output'] {
      yield { stream: 'stdout', data: Buffer.from('out') };
      return { exitCode: null, signal: 'SIGKILL', jobEnded: true };
    }
    const session = { output: output(), write: async () => {}, endInput() {}, resize() {}, close() {} };
    const client = { jobs: { exec: async () => session } };
    const context = fakeContext();
    const request = { ...REQUEST, role: 'job', jobEnded: async () => 3 } as const;
    expect(await execInJob(context, client, 'id', request)).toBe(3);
    expect(context.terminal.written).toBe('out');
  });

  it('fails if it ended with its job, although an older machine reports 0', async () => {
    async function* output(): ExecSession['output'] {
      yield { stream: 'stdout', data: Buffer.from('half') };
      return { exitCode: 0, signal: null, jobEnded: true };
    }
    const session = { output: output(), write: async () => {}, endInput() {}, resize() {}, close() {} };
    expect(await execInJob(fakeContext(), { jobs: { exec: async () => session } }, 'id', REQUEST)).toBe(1);
  });

  it('ends without a message when it is interrupted', async () => {
    const context = fakeContext();
    const { client, reading } = quietCommand();
    const code = execInJob(context, client, 'id', REQUEST);
    await reading;
    context.signal('SIGINT');
    expect(await code).toBe(130);
    expect(context.terminal.written).toBe('y\n');
  });
});
