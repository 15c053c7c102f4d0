import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type AddressedRun, LOCATE_TREE_LIMITS, type ProvenRead } from '../../../../node/blobs/index.ts';
import { ProvenReads } from '../../../../node/blobs/workers/proven-reads.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import type { BlobClient } from '../../../../node/server/blobs/blob-client.ts';
import { READ_REASONS } from '../../../../node/server/workers/file-rights.ts';
import { TreeInBucket } from '../../../../node/worker/remote/files/tree-in-bucket.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type BlobName, type Digest, formatName } from '../../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../../src/content/cas/directory.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { sample } from '../../blobs/support.ts';
import { memoryFolder } from '../../server/storage/temp-folder.ts';
import { listen } from './listen.ts';
import { serveFiles } from './serve-files.ts';

/** The files are too large for a member to send any of them with the root. */
const FILE_BYTES = 130 * 1024;
const PACKED = Array.from({ length: 64 }, (_, at) => sample(at, at === 0 ? 4 * FILE_BYTES : FILE_BYTES));
const LARGE = sample(100, 2 * 1024 * 1024);
const PACK = Buffer.concat(PACKED);
const { signal } = new AbortController();

function runOf(address: string, from: number, to: number): AddressedRun {
  const blobs = PACKED.slice(from, to).map((bytes) => digestOf(bytes));
  const offset = Buffer.concat(PACKED.slice(0, from)).length;
  return { address, offset, size: blobs.reduce((sum, { size }) => sum + size, 0), blobs };
}

/** @param change alters what the bucket sends; null makes it refuse */
async function setUp(change: (bytes: Buffer) => Buffer | null = (bytes) => bytes) {
  const bucketReads: string[] = [];
  const bucket = createServer(({ url = '', headers: { range } }, response) => {
    bucketReads.push(url);
    const [first = 0, last = 0] = range?.match(/\d+/g)?.map(Number) ?? [];
    const bytes = change(range === undefined ? LARGE : PACK.subarray(first, last + 1));
    if (bytes === null) response.writeHead(403).end();
    else response.writeHead(range === undefined ? 200 : 206).end(bytes);
  });
  const { url } = await listen(bucket);
  const located = {
    runs: [runOf(`${url}/pack`, 0, 32), runOf(`${url}/pack`, 32, 64)],
    large: [{ ...digestOf(LARGE), address: `${url}/large` }],
  };
  const stored = new Map<string, Uint8Array>();
  const read = ({ hash }: BlobName): Uint8Array<ArrayBuffer> => new Uint8Array(stored.get(hash) ?? []);
  const put = (bytes: Uint8Array): Digest => {
    stored.set(digestOf(bytes).hash, bytes);
    return digestOf(bytes);
  };
  const proven = new ProvenReads({
    readFolder: async (name) => read(name),
    readMany: async (names) => names.map(read),
    open: async (name, { start }) => ({ size: read(name).length, stream: singleChunk(read(name).slice(start)) }),
    addressOf: async () => null,
  });
  const member = await serveFiles({
    workers: {
      readProven: (request: ProvenRead) => proven.read(request),
      locateTree: async () => Buffer.from(JSON.stringify(located)),
    },
  } as unknown as BlobClient);
  const transfers = await member.transfers();
  /** The first file is the large one, which makes the worker decide at once. */
  const expectLoaded = async (contents: readonly Buffer[] = [LARGE, ...PACKED]): Promise<void> => {
    const files = contents.map((bytes, at) => ({ name: `${at}`, digest: put(bytes), executable: false, mode: null }));
    const root = put(encodeDirectory({ files, directories: [], symlinks: [] }));
    member.assign(stored.size, { inputs: { rootDigest: formatName(root) } });
    const folder = join(await memoryFolder(), 'work');
    await transfers.materialise([{ root, at: '' }], folder, signal, 'shared');
    for (const [at, bytes] of contents.entries()) expect(readFileSync(join(folder, `${at}`)).equals(bytes)).toBe(true);
  };
  return { ...member, located, bucketReads, expectLoaded };
}

describe('a worker that lacks a tree of many files', () => {
  it('loads each run once, and asks a member for no file', async () => {
    const member = await setUp();
    await member.expectLoaded();
    expect(member.bucketReads.toSorted()).toEqual(['/large', '/pack', '/pack']);
    expect(member.paths.filter((path) => path === 'locate')).toHaveLength(1);
    // The first small file may be needed before the worker has decided.
    expect(member.read.filter((hash) => hash !== digestOf(PACKED[0] ?? LARGE).hash)).toEqual([]);
    expect(member.pauses).toEqual([]);
  });

  it.each<[string, (bytes: Buffer) => Buffer | null]>([
    ['refuses', () => null],
    ['sends only a part', (bytes) => bytes.subarray(0, bytes.length / 2)],
    ['changes a pack', (bytes) => (bytes === LARGE ? bytes : Buffer.from(bytes).fill(7, 0, 10))],
    ['changes a large file', (bytes) => (bytes === LARGE ? Buffer.from(bytes).fill(7, 0, 10) : bytes)],
  ])('uses a member if the bucket %s', async (_, change) => {
    const member = await setUp(change);
    await member.expectLoaded();
    expect(member.pauses).toHaveLength(1);
  });

  it('uses a member of version 0.4', async () => {
    const member = await setUp();
    member.unknownPaths.add('locate');
    await member.expectLoaded();
    expect(member.bucketReads).toEqual([]);
  });

  it('does not ask a cluster without a bucket again for a while', async () => {
    const member = await setUp();
    Object.assign(member.located, { runs: [], large: [], hasBucket: false });
    const countAfterNewTree = async (seed: number): Promise<number> => {
      await member.expectLoaded([sample(seed, LARGE.length), ...PACKED.map((_, at) => Buffer.from(`${seed} ${at}`))]);
      return member.paths.filter((path) => path === 'locate').length;
    };
    expect(await countAfterNewTree(101)).toBe(1);
    expect(await countAfterNewTree(102)).toBe(1);
    const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + LIMITS.bucketPauseMs);
    onTestFinished(() => clock.mockRestore());
    expect(await countAfterNewTree(103)).toBe(2);
  });

  it('asks for no addresses if the tree has few files, or most of them are cached', async () => {
    const member = await setUp();
    await member.expectLoaded(PACKED.slice(0, 40));
    await member.expectLoaded();
    expect(member.paths).not.toContain('locate');
  });
});

it('a member locates only a tree that the worker may read as a tree', async () => {
  const member = await setUp();
  const name = formatName(digestOf(LARGE));
  const statusFor = async (worker: string, tickets: readonly string[] = []): Promise<number> =>
    (await member.ask(worker, 'locate', { root: { name, tickets } })).status;
  const inputs = formatName(digestOf(PACK));
  member.assign(1, { inputs: { rootDigest: inputs } });
  const ticketFor = (kind: 'blob' | 'tree'): string =>
    member.macs.ticket('one' as NodeId, name, { kind, reason: READ_REASONS.inputs(inputs) });
  expect(await statusFor('one')).toBe(403);
  expect(await statusFor('one', [ticketFor('blob')])).toBe(403);
  expect(await statusFor('other', [ticketFor('tree')])).toBe(403);
  expect(await statusFor('one', [ticketFor('tree')])).toBe(200);
});

describe('the runs of a tree', () => {
  const files = PACKED.map((bytes) => digestOf(bytes));
  const runs = [runOf('first', 0, 32), runOf('second', 32, 64)];

  function treeWith({ freeBytes = PACK.length, cached = [] as readonly Digest[] }) {
    const machine = { freeBytes, now: 0 };
    const tree = new TreeInBucket({
      listFiles: () => files,
      locate: async () => ({ runs, large: [], member: new URL('http://127.0.0.1:1') }),
      isCached: (file) => cached.includes(file),
      bucket: {
        isPaused: false,
        pause() {},
        readRun: async ({ offset, size }) => PACK.subarray(offset, offset + size),
      },
      memory: machine,
      clock: () => machine.now,
    });
    const countRead = async (from: number, to: number) => (await tree.read(files.slice(from, to))).size;
    return { tree, machine, countRead };
  }

  it('stay within their memory, and return it', async () => {
    const freeBytes = 40 * FILE_BYTES;
    const { tree, machine, countRead } = treeWith({ freeBytes });
    expect(await countRead(0, 16)).toBe(16);
    expect(await countRead(32, 33)).toBe(0);
    expect(await countRead(16, 32)).toBe(16);
    expect(await countRead(33, 34)).toBe(1);
    tree.close();
    expect(machine.freeBytes).toBe(freeBytes);
  });

  it('are not loaded for a small part of their bytes', async () => {
    const { countRead } = treeWith({ cached: files.slice(0, 20) });
    expect(await countRead(20, 64)).toBe(32);
  });

  it('are not loaded at addresses that may have expired', async () => {
    const { machine, countRead } = treeWith({});
    expect(await countRead(0, 32)).toBe(32);
    machine.now = LOCATE_TREE_LIMITS.keptMs;
    expect(await countRead(32, 64)).toBe(0);
  });
});
