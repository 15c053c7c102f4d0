import { chmod, mkdir, rename, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findOutputs } from '../../../../../node/worker/trees/outputs/find-outputs.ts';
import type { ScannedEntry } from '../../../../../node/blobs/trees/scan-folder.ts';
import { treeOf } from '../../../../../node/blobs/trees/tree-of-folder.ts';
import { UserOutputs } from '../../../../../node/worker/trees/outputs/user-outputs.ts';
import { makeTempFolder } from '../../../../support/temp-folder.ts';

async function setUp() {
  const temp = await makeTempFolder('user-outputs');
  onTestFinished(() => temp.remove());
  // As a data folder that is reached through a link.
  await mkdir(join(temp.path, 'real/work/sub/deep'), { recursive: true });
  await symlink('real', join(temp.path, 'data'));
  const work = join(temp.path, 'data/work');
  const outputs = join(temp.path, 'data/outputs');
  await mkdir(outputs);
  for (const name of ['sub/a', 'sub/deep/b', 'z']) await writeFile(join(work, name), 'mine');
  const secret = join(temp.path, 'secret');
  await mkdir(join(secret, 'deep'), { recursive: true });
  for (const name of ['a', 'deep/b']) await writeFile(join(secret, name), 'root');
  await chmod(secret, 0o700);
  const replace = async (): Promise<void> => {
    await rename(join(work, 'sub'), join(work, 'before'));
    await symlink(secret, join(work, 'sub'));
  };
  const look = new UserOutputs({ work, outputs });
  const find = (...patterns: readonly string[]) => findOutputs({ work, outputs, patterns }, look);
  const expectAt = (file: number, path: string): void => look.expectAt(file, path);
  return { work, look, find, expectAt, replace };
}

test('the outputs of another user are found as others are', async () => {
  const { find, expectAt } = await setUp();
  const { entries, bytes } = await treeOf(find('sub', 'z'), { expectAt });
  expect(entries.map(({ path }) => path)).toEqual(['sub', 'sub/a', 'sub/deep', 'sub/deep/b', 'z']);
  expect(bytes).toBe(12);
});

test('a file is not read after a folder above it was replaced by a link', async () => {
  const { find, expectAt, replace } = await setUp();
  async function* replaced(): AsyncGenerator<ScannedEntry, void> {
    yield* await Array.fromAsync(find('.'));
    await replace();
  }
  await expect(treeOf(replaced(), { expectAt })).rejects.toMatchObject({
    code: 'invalidTree',
    message: expect.stringMatching(/was replaced/),
  });
});

test('a folder is not listed after one above it was replaced by a link', async () => {
  const { work, look, find, replace } = await setUp();
  const found: string[] = [];
  const listing = (async () => {
    for await (const { path } of find('sub')) {
      found.push(path);
      if (path === 'sub/deep') await replace();
    }
  })();
  await expect(listing).rejects.toMatchObject({ code: 'invalidTree' });
  expect(found).toEqual(['sub', 'sub/a', 'sub/deep']);
  expect(() => look.describe(join(work, 'sub/deep/b'), 'sub/deep/b')).toThrow('was replaced');
});
