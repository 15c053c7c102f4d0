import { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { EndCause } from '../../../../node/runner/attempts/job-process.ts';
import { startExec } from '../../../../node/runner/exec/exec-process.ts';
import type { ProcessLauncher, LaunchListener } from '../../../../node/runner/launch/launcher.ts';
import { createFrameDecoder } from '../../../../node/runner/protocol/frames.ts';

const CANCELLED: EndCause = { outcome: 'cancelled', reason: null };
const STOPPED: EndCause = { outcome: 'lost', reason: null, causedBy: 'stoppedRunner' };

/** `events.exit` ends its first process with 0. */
async function runningCommand() {
  let ending: EndCause | null = null;
  const client = new PassThrough();
  const started = Promise.withResolvers<LaunchListener>();
  const launcher: ProcessLauncher = {
    name: 'node',
    adoptsOrphans: false,
    launch(_, listener) {
      started.resolve(listener);
      return 2 ** 30;
    },
    // So no signal is sent to the pid, which no process has.
    leftBehind: () => 'nothing',
    close() {},
  };
  // Another process keeps the output open.
  const output = new Socket();
  const over = Promise.withResolvers<void>();
  const start = startExec(
    {
      launcher,
      processes: { join: (request) => request },
      streams: {
        launch: { stdin: '', stdout: '', stderr: '' },
        giveTo() {},
        opened() {},
        outputs: [{ name: 'stdout', stream: output }],
        input: { write: () => 'more', end() {} },
        resize() {},
        close: () => output.destroy(),
      },
      client,
      jobEnding: () => ending,
      joinLog: null,
      graceMs: 100,
      done: over.resolve,
    },
    { executable: '/bin/true', argv: ['true'], env: {}, cwd: '/' },
  );
  const listener = await started.promise;
  const events = {
    exit: () => listener.exited({ exitCode: 0, signal: null, usage: null }),
    jobExit: () => start.kind === 'started' && start.process.jobEnded(),
    cancel: () => (ending = CANCELLED),
    runnerStop: () => (ending = STOPPED),
  };
  return { start, over, output, client, events };
}

const ENDS = {
  interrupted: { kind: 'exited', exitCode: null, signal: 'SIGTERM', jobEnded: true },
  complete: { kind: 'exited', exitCode: 0, signal: null },
};

test.each([
  ['interrupted', ['cancel', 'exit']],
  ['interrupted', ['exit', 'runnerStop']],
  ['interrupted', ['jobExit', 'exit', 'runnerStop']],
  ['complete', ['exit', 'cancel']],
  ['complete', ['exit', 'jobExit']],
  ['complete', ['jobExit', 'exit']],
] as const)('a command that exits with 0 is %s after %j', async (end, order) => {
  const { output, client, events } = await runningCommand();
  const sent = client.toArray();
  for (const name of order) events[name]();
  output.emit('close');
  const frames = createFrameDecoder().push(Buffer.concat(await sent));
  expect(frames.at(-1)).toEqual({ kind: 'message', message: ENDS[end] });
});

test('the output of a complete command waits for a slow client after the job has ended', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const { output, events } = await runningCommand();
  output.emit('data', Buffer.alloc(1024 * 1024));
  events.exit();
  events.jobExit();
  vi.advanceTimersByTime(60_000);
  expect(output.destroyed).toBe(false);
});

test('nothing of a command is left when its client leaves after the first process has ended', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const { start, over, events } = await runningCommand();
  events.exit();
  expect(vi.getTimerCount()).toBe(1);
  if (start.kind === 'started') start.process.clientGone();
  await over.promise;
  expect(vi.getTimerCount()).toBe(0);
});
