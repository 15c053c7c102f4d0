import { expect, it } from 'vitest';
import type { Downloads, Route } from '../../../../node/worker/remote/files/downloads.ts';
import { RemoteTreeBlobs } from '../../../../node/worker/remote/files/remote-tree-blobs.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { encodeDirectory } from '../../../../src/content/cas/directory.ts';
import { digestOf } from '../../../support/digest-of.ts';

it("a worker asks for a file with its job's size, even if the tree of another job declares a wrong one", async () => {
  const asked: Route['name'][] = [];
  const downloads = {
    stream: ({ name }: Route) => asked.push(name),
    many: async (routes: readonly Route[]) => routes.map(({ name }) => asked.push(name)),
  } as unknown as Downloads;
  const blobs = new RemoteTreeBlobs({ downloads, check: async () => undefined });
  const file = digestOf(Buffer.alloc(LIMITS.batchedBlobBytes + 1));
  for (const digest of [{ ...file, size: file.size + 1 }, file]) {
    const files = [{ name: 'file', digest, executable: false, mode: null }];
    const folder = encodeDirectory({ files, directories: [], symlinks: [] });
    blobs.own.set(digestOf(folder).hash, folder);
    await blobs.enter(digestOf(folder));
  }
  await blobs.open(file);
  await blobs.readMany([file]);
  expect(asked).toEqual([file, file]);
});
