import { mkdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { attemptLayout } from '../../../../node/platform/attempts/attempt-layout.ts';
import { HeldDevices } from '../../../../node/runner/adb/held-devices.ts';
import type { Enclose } from '../../../../node/runner/launch/enclosure.ts';
import type { LaunchListener } from '../../../../node/runner/launch/launcher.ts';
import { chooseMakePipe } from '../../../../node/runner/system/make-pipe.ts';
import { startAttempt, type AttemptResult } from '../../../../node/runner/attempts/start-attempt.ts';
import { randomJob, silent, tempDataDir } from '../support.ts';

const PROCESSES = {
  groups: new Map<string, string>(),
  start: <Result>(launch: () => Result) => launch(),
  join: <Request>(request: Request) => request,
  signal: () => undefined,
  hasSurvivors: () => false,
  close: () => ({ used: null, outOfMemory: null }),
};

/** An attempt whose first process has just started. */
async function start(enclose: Enclose) {
  const layout = attemptLayout(tempDataDir(), { job: randomJob(), attempt: 1 });
  for (const folder of [layout.work, layout.outputs, layout.tmp]) mkdirSync(folder, { recursive: true });
  const listeners: LaunchListener[] = [];
  const results: AttemptResult[] = [];
  const started = startAttempt(
    {
      logger: silent,
      launcher: {
        name: 'posixSpawn',
        adoptsOrphans: true,
        launch: (_, to) => listeners.push(to),
        leftBehind: () => 'nothing',
        close() {},
      },
      enclosures: new Map([['process', enclose]]),
      heldDevices: new HeldDevices(),
      makePipe: await chooseMakePipe(),
      processes: { create: () => PROCESSES },
    },
    { path: null, graceMs: 0, openOutputMs: 0, deviceRecords: '' },
    { job: randomJob(), attempt: 1, spec: { command: ['x'] }, timeoutMs: null, idleTimeoutMs: null, env: {} },
    layout,
    { exited: () => undefined, ended: (result) => void results.push(result) },
  );
  expect(started.kind).toBe('started');
  const [listener] = listeners;
  return { results, exit: () => listener?.exited({ exitCode: 1, signal: null, usage: null }) };
}

it('ends an attempt although what its isolation needed cannot be cleaned up', async () => {
  function fail(): never {
    throw new Error('too many open files');
  }
  const { results, exit } = await start((_assignment, { work }) => ({
    kind: 'ready',
    request: { executable: '/x', argv: ['x'], env: {}, cwd: work, stdin: '/dev/null' },
    failure: fail,
    release: fail,
  }));
  exit();
  await expect
    .poll(() => results)
    .toMatchObject([{ process: { kind: 'exited', exit: { exitCode: 1 } }, failure: null }]);
});
