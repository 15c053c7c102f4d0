import { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startExec } from '../../../../node/runner/exec/exec-process.ts';
import type { Launcher, LaunchListener } from '../../../../node/runner/launch/launcher.ts';
import { createFrameDecoder } from '../../../../node/runner/protocol/frames.ts';

/** A command whose first process has just exited with 0. */
async function exitedCommand(isJobEnding: () => boolean) {
  const client = new PassThrough();
  const started = Promise.withResolvers<LaunchListener>();
  const launcher: Launcher = {
    name: 'node',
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
      isJobEnding,
      joinLog: null,
      graceMs: 100,
      done: over.resolve,
    },
    { executable: '/bin/true', argv: ['true'], env: {}, cwd: '/' },
  );
  (await started.promise).exited({ exitCode: 0, signal: null, usage: null });
  return { start, over, output, client };
}

test('a command that exits just before its runner gets TERM has ended with its job', async () => {
  let isEnding = false;
  const { over, output, client } = await exitedCommand(() => isEnding);
  const sent = client.toArray();
  output.emit('close');
  isEnding = true;
  await over.promise;
  const frames = createFrameDecoder().push(Buffer.concat(await sent));
  expect(frames.at(-1)).toMatchObject({ message: { kind: 'exited', jobEnded: true } });
});

test('nothing of a command is left when its client leaves after the first process has ended', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const { start, over } = await exitedCommand(() => false);
  expect(vi.getTimerCount()).toBe(1);
  if (start.kind === 'started') start.process.clientGone();
  await over.promise;
  expect(vi.getTimerCount()).toBe(0);
});
