import { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startExec } from '../../../../node/runner/exec/exec-process.ts';
import type { Launcher, LaunchListener } from '../../../../node/runner/launch/launcher.ts';

test('nothing of a command is left when its client leaves after the first process has ended', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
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
      client: new PassThrough(),
      joinLog: null,
      graceMs: 100,
      done: over.resolve,
    },
    { executable: '/bin/true', argv: ['true'], env: {}, cwd: '/' },
  );
  (await started.promise).exited({ exitCode: 0, signal: null, usage: null });
  expect(vi.getTimerCount()).toBe(1);
  if (start.kind === 'started') start.process.clientGone();
  await over.promise;
  expect(vi.getTimerCount()).toBe(0);
});
