import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { readTool, runTool } from '../../../node/platform/run-tool.ts';
import { tempFolder } from '../server/storage/temp-folder.ts';

it('gives a tool its input, its folder and only its own variables', async () => {
  const options = { input: 'in\n', cwd: '/', env: { OWN: 'own' } };
  expect(await readTool(['/bin/sh', '-c', 'read -r line; echo $line $PWD $OWN $HOME'], options)).toBe('in / own\n');
});

it.each([
  [['sh', '-c', 'echo bad >&2; exit 3'], {}, 'exited', /^Command failed: sh -c .*\nbad\n$/],
  [['sh', '-c', 'kill -9 $$'], {}, 'signalled', /^Command failed/],
  [['/no/such/program'], {}, 'notStarted', /ENOENT/],
  [['true'], { cwd: '/dev/null' }, 'notStarted', /ENOTDIR/],
  [['true'], { signal: AbortSignal.abort() }, 'aborted', /aborted/],
  [['echo', 'abc'], { outputBytes: 3 }, 'tooMuchOutput', /too much/],
])('%j with %j fails as %s', async (command, options, kind, message) => {
  expect((await runTool(command, options)).end.kind).toBe(kind);
  await expect(readTool(command, options)).rejects.toThrow(message);
});

it('lets a tool clean up when its time is over, and does not believe its exit code', async () => {
  const cwd = await tempFolder();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const script = 'trap ": >cleaned; exit 0" TERM; : >ready; while :; do sleep 0.05; done';
  const running = runTool(['sh', '-c', script], { cwd, timeoutMs: 3_600_000 });
  await readTool(['sh', '-c', 'until [ -e ready ]; do sleep 0.05; done'], { cwd });
  vi.advanceTimersByTime(3_600_000);
  expect(await running).toMatchObject({ end: { kind: 'timedOut' }, error: expect.any(Error) as Error });
  expect(existsSync(join(cwd, 'cleaned'))).toBe(true);
});
