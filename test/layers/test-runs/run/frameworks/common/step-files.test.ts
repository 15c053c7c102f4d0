import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { linesIn } from '../../../../../../layers/test-runs/run/frameworks/common/step-files.ts';
import { projectFolder } from '../../../../../support/workloads/project-folder.ts';

async function read(content: string, maxLength?: number): Promise<readonly string[]> {
  return Array.fromAsync(linesIn(join((await projectFolder({ log: content })).path, 'log'), maxLength));
}

test('ends lines only at line feeds', async () => {
  const long = '日本'.repeat(50_000);
  expect(await read(`a\r\n\n${long}\nb\u2028c\rd`)).toEqual(['a', '', long, 'b\u2028c\rd']);
});

test('keeps both ends of a line that is too long', async () => {
  const lines = await read(`first${'x'.repeat(300_000)}last\nnext\n`, 100);
  expect(lines).toEqual([expect.stringMatching(/^firstx+\n.*\nx+last$/), 'next']);
  expect(lines[0]).toHaveLength(100);
});

test('takes only a missing file for an empty one', async () => {
  const log = join((await projectFolder({})).path, 'log');
  expect(await Array.fromAsync(linesIn(log))).toEqual([]);
  await symlink(log, log);
  await expect(Array.fromAsync(linesIn(log))).rejects.toMatchObject({ code: 'ELOOP' });
});
