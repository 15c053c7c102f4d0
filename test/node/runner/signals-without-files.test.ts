import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { signalSession } from '../../../node/runner/exec/exec-process.ts';
import { jobInContainer } from '../../../node/runner/processes/container-processes.ts';
import { tempFolder } from '../server/storage/temp-folder.ts';
import { createWithoutFiles } from './without-files.ts';

test('a command in a job gets signals while the runner process cannot open files', async () => {
  const withoutFiles = await createWithoutFiles();
  const command = spawn('sleep', ['1000'], { detached: true, stdio: 'ignore' });
  const exit = once(command, 'exit');
  withoutFiles(() => signalSession(command.pid ?? expect.fail('it was not started'), 'SIGKILL', 'runs'));
  expect(await exit).toEqual([null, 'SIGKILL']);
});

test('a container gets signals through its runtime while the runner process cannot open files', async () => {
  const withoutFiles = await createWithoutFiles();
  const folder = await tempFolder();
  const files = { log: join(folder, 'log'), pid: join(folder, 'pid') };
  writeFileSync(files.log, '');
  writeFileSync(files.pid, String(process.pid));
  const sent: unknown[] = [];
  const all = {
    groups: new Map<string, string>(),
    start: <Result>(launch: () => Result) => launch(),
    join: () => expect.fail('nothing joins it'),
    signal: (...signal: unknown[]) => void sent.push(signal),
    hasSurvivors: () => false,
    close: () => ({ used: null, outOfMemory: null }),
  };
  withoutFiles(() => jobInContainer(all, files).signal(7, 'SIGTERM'));
  expect(sent).toEqual([[7, 'SIGTERM']]);
});
