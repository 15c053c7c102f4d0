import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runProgram } from '../../../node/pools/run-program.ts';
import { isAlive } from '../../support/processes.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { NEVER, programFolder } from './program-context.ts';

it('returns the outputs and any exit code', async () => {
  const result = await runProgram(['sh', '-c', 'cat; echo bad >&2; exit 3'], { signal: NEVER, input: 'in' });
  expect(result).toEqual({ exitCode: 3, stdout: 'in', stderr: 'bad' });
});

it.each([
  [['/no/such/program'], 30_000, 'refused', 'cannot run'],
  [['yes'], 30_000, 'unreachable', 'printed more than'],
  [['sleep', '60'], 1, 'unreachable', 'did not answer'],
  [['sh', '-c', 'kill -9 $$'], 30_000, 'unreachable', 'SIGKILL'],
])('fails for %j', async (command, timeoutMs, kind, text) => {
  const error = { kind, message: expect.stringContaining(text) as string };
  await expect(runProgram(command, { signal: NEVER, timeoutMs })).rejects.toMatchObject(error);
});

it('kills the children of a program that is aborted', async () => {
  const cwd = await programFolder();
  const abort = new AbortController();
  const running = runProgram(['sh', '-c', 'sleep 60 & echo $! >pid; wait'], { signal: abort.signal, cwd });
  const pid = await waitUntil('the child', () => Number(readFileSync(join(cwd, 'pid'), 'utf8')) || null);
  abort.abort();
  await expect(running).rejects.toMatchObject({ kind: 'unreachable' });
  await waitUntil('its end', () => (isAlive(pid) ? null : true));
});
