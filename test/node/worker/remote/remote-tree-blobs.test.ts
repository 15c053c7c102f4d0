import { expect, it } from 'vitest';
import type { Downloads, BlobRoute } from '../../../../node/worker/remote/files/downloads.ts';
import { RemoteTreeBlobs } from '../../../../node/worker/remote/files/remote-tree-blobs.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Digest } from '../../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../../src/content/cas/directory.ts';
import { digestOf } from '../../../support/digest-of.ts';

const OTHER_PARTS = {
  bucket: { isPaused: true, pause() {}, readRun: async () => new Uint8Array() },
  isCached: () => false,
  clock: () => 0,
  check: async () => undefined,
};

it("a worker asks for a file with its job's size, even if the tree of another job declares a wrong one", async () => {
  const asked: BlobRoute['name'][] = [];
  const downloads = {
    stream: ({ name }: BlobRoute) => asked.push(name),
    many: async (routes: readonly BlobRoute[]) => routes.map(({ name }) => asked.push(name)),
  } as unknown as Downloads;
  const blobs = new RemoteTreeBlobs({ ...OTHER_PARTS, downloads });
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

function setUpTrees() {
  const stored = new Map<string, Uint8Array>();
  const asked: string[][] = [];
  const pathOf = ({ name, parent }: BlobRoute): string[] => [...(parent === null ? [] : pathOf(parent)), name.hash];
  const whole = async (route: BlobRoute) => {
    asked.push(pathOf(route));
    return stored.get(route.name.hash);
  };
  const root = async (route: BlobRoute) => ({ bytes: await whole(route), ahead: [] });
  const downloads = { whole, root, many: (routes: readonly BlobRoute[]) => Promise.all(routes.map(whole)) };
  const folderOf = (files: readonly Digest[], folders: readonly Digest[] = []): Digest => {
    const bytes = encodeDirectory({
      files: files.map((digest, at) => ({ name: `file${at}`, digest, executable: false, mode: null })),
      directories: folders.map((digest, at) => ({ name: `folder${at}`, digest })),
      symlinks: [],
    });
    stored.set(digestOf(bytes).hash, bytes);
    return digestOf(bytes);
  };
  const blobs = new RemoteTreeBlobs({ ...OTHER_PARTS, downloads: downloads as unknown as Downloads });
  return { blobs, asked, folderOf };
}

const tool = digestOf(Buffer.from('tool'));
const source = digestOf(Buffer.from('source'));

it('a worker downloads only the folders that a job reads', async () => {
  const { blobs, asked, folderOf } = setUpTrees();
  const sources = folderOf([source]);
  const root = folderOf([], [folderOf([tool]), sources]);
  using _ = blobs.admit(root);
  await blobs.readFolder(root);
  await blobs.prefetchFolders([sources]);
  await blobs.readFolder(sources);
  await blobs.readMany([source]);
  expect(asked).toEqual([[root.hash], [root.hash, sources.hash], [root.hash, sources.hash, source.hash]]);
});

it('a file in a folder of an earlier job is requested through the root of the current one', async () => {
  const { blobs, asked, folderOf } = setUpTrees();
  const tools = folderOf([tool]);
  (await blobs.enter(folderOf([], [tools])))[Symbol.dispose]();
  await expect(blobs.readMany([tool])).rejects.toMatchObject({ code: 'blobUnavailable' });
  const root = folderOf([source], [tools]);
  asked.length = 0;
  using _ = blobs.admit(root);
  await blobs.readFolder(root);
  await blobs.readFolder(tools);
  await blobs.readMany([tool]);
  expect(asked).toEqual([[root.hash], [root.hash, tools.hash, tool.hash]]);
});

it('no route leads through the tree of another job that declares a wrong size for a folder', async () => {
  const { blobs, asked, folderOf } = setUpTrees();
  const tools = folderOf([tool]);
  const wrong = folderOf([], [{ ...tools, size: 1 }]);
  const right = folderOf([], [tools]);
  using admitted = new DisposableStack();
  for (const root of [wrong, right]) {
    admitted.use(blobs.admit(root));
    await blobs.readFolder(root);
  }
  await blobs.readFolder(tools);
  await blobs.readMany([tool]);
  expect(asked.slice(2).map(([root]) => root)).toEqual([right.hash, right.hash]);
});
