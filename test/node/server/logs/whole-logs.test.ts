import { mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { attemptLayout, runnerLayout, runnerRoot } from '../../../../node/platform/attempts/attempt-layout.ts';
import { wholeLogs } from '../../../../node/server/logs/whole-logs.ts';
import { createLogReader } from '../../../../node/worker/logs/log-reader.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import { tempFolder } from '../storage/temp-folder.ts';

const KEY = { job: '00000000-0000-7000-8000-000000000000' as JobId, attempt: 1 };

/** The attempt has written six bytes. */
async function withFile(text: string, outcome: 'succeeded' | 'lost' = 'succeeded') {
  const dataDir = realpathSync(await tempFolder());
  const layout = attemptLayout(runnerLayout(runnerRoot(dataDir)).attempts, KEY);
  mkdirSync(layout.root, { recursive: true });
  writeFileSync(layout.stdout, text);
  const reader = wholeLogs(createLogReader(dataDir), {
    find: async () => ({ past: [{ ...KEY, outcome, logBytes: 6 }] }),
  });
  const pieces = () => reader.read(KEY, { stream: 'both', follow: false, tail: null }, new AbortController().signal);
  return { reader, read: async () => Buffer.concat(await Array.fromAsync(pieces(), ({ data }) => data)).toString() };
}

it.each(['', 'hel'])('a file of which a power failure has left %j is not served as the log', async (text) => {
  const { reader, read } = await withFile(text);
  await expect(read()).rejects.toMatchObject({ code: 'logUnavailable' });
  await expect(reader.tail(KEY, 1)).rejects.toMatchObject({ code: 'logUnavailable' });
});

it('a whole log is served, and so is what remains of a lost attempt', async () => {
  expect(await (await withFile('hello\n')).read()).toBe('hello\n');
  expect(await (await withFile('hel', 'lost')).read()).toBe('hel');
});
