import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { type TreeItem, writeTree } from '../../../node/client/write-tree.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

it('a tree that cannot be written fails only when nothing more is being written', async () => {
  const temp = await makeTempFolder('write-tree');
  onTestFinished(() => temp.remove());
  const failed = Promise.withResolvers<void>();
  const longAfterFailure = async (): Promise<void> => {
    await failed.promise;
    for (let turn = 0; turn < 20; turn += 1) await nextTurn();
  };
  async function* items(): AsyncGenerator<TreeItem> {
    yield { path: 'slow', kind: 'file' };
    yield { path: 'gone', kind: 'file' };
    await longAfterFailure();
    yield { path: 'late', kind: 'directory' };
  }
  async function* bytes(): AsyncGenerator<Uint8Array> {
    await longAfterFailure();
    yield Uint8Array.of(1);
  }
  const read = async ({ path }: TreeItem) => {
    if (path === 'slow') return { bytes: bytes(), mode: 0o644 };
    failed.resolve();
    throw new Error('gone');
  };
  let written = 0;
  await expect(writeTree(temp.path, items(), read, () => (written += 1))).rejects.toThrow('gone');
  expect(written).toBe(2);
});
