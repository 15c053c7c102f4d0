import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { pino } from 'pino';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { BulkSettings } from '../../../../node/blobs/network/start-network.ts';
import { type BlobClient, startBlobClient } from '../../../../node/server/blobs/blob-client.ts';
import { NEEDS_PER_MESSAGE } from '../../../../node/server/blobs/need-sender.ts';
import { createClusterKey } from '../../../../node/platform/libp2p/cluster-key.ts';
import { createNodeKey, encodeNodeKey, nodeIdOf } from '../../../../node/platform/libp2p/identity.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { newFolder, tempFolder } from '../storage/temp-folder.ts';
import { bytesOf, chunksOf, filesIn, nameOf, sample } from '../../blobs/support.ts';
import { MemoryLog } from '../../../support/bucket/memory-log.ts';
import { removeFolder } from '../../../support/temp-folder.ts';

const MIB = 1024 * 1024;

async function settings(): Promise<BulkSettings> {
  const key = await createNodeKey();
  return {
    self: nodeIdOf(key),
    privateKey: encodeNodeKey(key),
    clusterKey: createClusterKey(),
    clusterId: 'test-cluster',
    listen: { host: '127.0.0.1', port: 0 },
    advertise: [],
  };
}

async function start(folder: string): Promise<BlobClient> {
  const client = await open(folder);
  onTestFinished(() => client.close());
  return client;
}

async function open(folder: string): Promise<BlobClient> {
  return await startBlobClient(
    {
      entry: new URL('../../../../node/blob-thread.ts', import.meta.url),
      logger: pino({ level: 'silent' }),
      bucketLog: new MemoryLog(Date.now).of('member'),
      readDiscards: async () => [],
      releaseNames: async () => false,
      onFatal: (error) => {
        throw error;
      },
    },
    {
      folder,
      capacityBytes: 1024 * MIB,
      copies: 2,
      trees: { filesFolder: join(folder, 'inputs'), filesBytes: MIB },
      network: await settings(),
    },
  );
}

/** For the tests that leave nothing behind that others notice, because its thread takes long to start. */
let blobs: BlobClient;
let sharedFolder: string;
beforeAll(async () => {
  sharedFolder = await newFolder();
  blobs = await open(sharedFolder);
});
afterAll(async () => {
  await blobs.close();
  await removeFolder(sharedFolder);
});

test('bytes of any size round-trip through the thread, whole and in ranges', async () => {
  const blobs = await start(await tempFolder());
  for (const size of [0, 1, 256 * 1024, 5 * MIB + 17]) {
    const bytes = sample(size, size);
    const name = nameOf(bytes);
    // The one without bytes is there before.
    expect(await blobs.store.stat(name)).toEqual(size === 0 ? { size } : null);
    expect(await blobs.store.put(name, chunksOf(bytes, 60_000), { size })).toMatchObject({ size, existed: false });
    expect(await blobs.store.stat(name)).toEqual({ size });
    expect((await bytesOf((await blobs.store.open(name)).stream)).equals(bytes)).toBe(true);
    const part = await blobs.store.open(name, { start: size >> 1, end: size });
    expect((await bytesOf(part.stream)).equals(bytes.subarray(size >> 1))).toBe(true);
  }
  expect(await blobs.figures()).toMatchObject({ blobs: 4, damaged: 0, evicted: 0 });
  const nowhere = nameOf(Buffer.from('nowhere'));
  expect(await blobs.store.missing([nameOf(sample(1, 1)), nowhere])).toEqual([nowhere]);
});

test('errors keep their codes, and errors of the source are rethrown unchanged', async () => {
  const name = nameOf(Buffer.from('something'));
  const wrong = blobs.store.put(name, chunksOf(Buffer.from('other')));
  await expect(wrong).rejects.toMatchObject({ name: 'Rejection', code: 'hashMismatch' });
  await expect(blobs.store.open(name)).rejects.toMatchObject({ code: 'notFound' });
  const mine = new Fault('timedOut', 'the body stopped coming');
  async function* stalling() {
    yield Buffer.alloc(10);
    throw mine;
  }
  await expect(blobs.store.put(name, stalling())).rejects.toBe(mine);
});

test('a refused put closes its source, even one that never ends', async () => {
  let left = false;
  async function* endless() {
    try {
      for (;;) yield Buffer.alloc(1000);
    } finally {
      left = true;
    }
  }
  const name = nameOf(Buffer.from('something'));
  const refused = blobs.store.put(name, endless(), { size: 2 * 1024 * MIB });
  await expect(refused).rejects.toMatchObject({ code: 'diskFull' });
  while (!left) await new Promise((resolve) => setTimeout(resolve, 5));
});

test('an upload whose hash is known at the end keeps what arrived before its source failed', async () => {
  const { uploads } = blobs.store;
  const bytes = sample(7, 2 * MIB + 17);
  const id = await uploads.begin();
  const lost = new Fault('timedOut', 'the body stopped coming');
  async function* failing() {
    yield* chunksOf(bytes.subarray(0, MIB + 5), 60_000);
    throw lost;
  }
  await expect(uploads.append(id, 0, failing())).rejects.toBe(lost);
  expect(await uploads.size(id)).toBe(MIB + 5);
  await expect(uploads.append(id, 0, chunksOf(bytes))).rejects.toMatchObject({ code: 'conflict' });
  expect(await uploads.append(id, MIB + 5, chunksOf(bytes.subarray(MIB + 5)))).toBe(bytes.length);
  expect(await uploads.finish(id, nameOf(bytes))).toEqual({ size: bytes.length, existed: false, copies: 1 });
  expect((await bytesOf((await blobs.store.open(nameOf(bytes))).stream)).equals(bytes)).toBe(true);
  await expect(uploads.drop(id)).rejects.toMatchObject({ code: 'notFound' });
});

test('a reader that stops early, or never starts, does not block others', async () => {
  const bytes = sample(1, 8 * MIB);
  await blobs.store.put(nameOf(bytes), chunksOf(bytes, MIB));
  await blobs.store.open(nameOf(bytes));
  for await (const chunk of (await blobs.store.open(nameOf(bytes))).stream) {
    expect(chunk.length).toBeGreaterThan(0);
    break;
  }
  expect((await bytesOf((await blobs.store.open(nameOf(bytes))).stream)).equals(bytes)).toBe(true);
});

test('reading a damaged blob fails, and its file is moved to quarantine', async () => {
  const folder = await tempFolder();
  const blobs = await start(folder);
  const bytes = sample(1, 2 * MIB);
  const name = nameOf(bytes);
  await blobs.store.put(name, chunksOf(bytes, MIB));
  const path = join(folder, 'sha256', name.hash.slice(0, 2), name.hash);
  const rotten = await readFile(path);
  rotten[MIB]! ^= 1;
  await writeFile(path, rotten);
  await expect(bytesOf((await blobs.store.open(name)).stream)).rejects.toMatchObject({ code: 'corrupt' });
  expect(await blobs.store.stat(name)).toBeNull();
  expect(await filesIn(folder)).toEqual([name.hash]);
  expect((await blobs.figures()).damaged).toBe(1);
});

test('that content is no longer needed is reported with the next message, or after a while', async () => {
  const posted = vi.spyOn(Worker.prototype, 'postMessage');
  onTestFinished(() => posted.mockRestore());
  const sent = (): readonly unknown[] => posted.mock.calls.splice(0).map(([message]) => message as unknown);
  const name = nameOf(sample(1, 1));
  const need = { project: 'team', use: 'inputs', content: 'blob', digest: `sha256:${name.hash}` } as const;
  const add = { kind: 'some', added: [need], dropped: [] } as const;
  const drop = { kind: 'some', added: [], dropped: [need] } as const;
  for (const change of [add, drop, add, drop]) blobs.need(change);
  const found = blobs.store.stat(name);
  for (const change of [add, drop]) blobs.need(change);
  const changes = [[add], [drop, add], [drop]].map((some) => ({ args: [some] }));
  expect(sent()).toMatchObject([...changes, { kind: 'call' }, { args: [[add]] }]);
  await found;
  await expect.poll(() => posted.mock.calls.length).toBeGreaterThan(0);
  expect(sent()).toEqual([{ kind: 'notify', method: 'needAll', args: [[drop]] }]);
});

test('a call that follows a large set of needs sees the whole set', async () => {
  const blobs = await start(await tempFolder());
  const bytes = sample(1, 100);
  const name = nameOf(bytes);
  await blobs.store.put(name, chunksOf(bytes));
  const need = { project: 'team', use: 'inputs', content: 'blob', digest: `sha256:${name.hash}` } as const;
  const others = Array.from({ length: NEEDS_PER_MESSAGE }, (_, n) => ({ ...need, project: `other/${n}` }));
  blobs.need({ kind: 'all', needed: [...others, need] });
  expect(await blobs.space.measure('team', 'exact')).toMatchObject({ bytes: bytes.length });
});

test('requests after the stop are refused', async () => {
  const blobs = await start(await tempFolder());
  await blobs.close();
  await expect(blobs.store.stat(nameOf(sample(1, 1)))).rejects.toMatchObject({ code: 'stopping' });
});

test('a store that cannot be opened is reported', async () => {
  const folder = await tempFolder();
  await writeFile(join(folder, 'file'), '');
  await expect(start(join(folder, 'file', 'blobs'))).rejects.toMatchObject({ name: 'Fault', code: 'diskFailed' });
});
