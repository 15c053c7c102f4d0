import { readFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ProvenRead } from '../../../../node/blobs/index.ts';
import { ProvenReads } from '../../../../node/blobs/workers/proven-reads.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import type { BlobClient } from '../../../../node/server/blobs/blob-client.ts';
import { BucketDownloads, usableUrl } from '../../../../node/worker/remote/files/bucket-downloads.ts';
import type { FileTransfers } from '../../../../node/worker/remote/files/file-transfers.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type BlobName, type Digest, formatName } from '../../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../../src/content/cas/directory.ts';
import { makeCertificate } from '../../../support/certificate.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { bytesOf, sample } from '../../blobs/support.ts';
import { memoryFolder } from '../../server/storage/temp-folder.ts';
import { listen } from './listen.ts';
import { serveFiles } from './serve-files.ts';

const SIZE = 2 * 1024 * 1024;
const CONTENT = sample(1, SIZE);
const OTHER = sample(2, SIZE);
const SIGNATURE = 'secret-signature';
const { signal } = new AbortController();

const sending =
  (bytes: Uint8Array): RequestListener =>
  (_, response) =>
    response.end(bytes);

async function bucketThat(answer: RequestListener): Promise<string> {
  return (await listen(createServer(answer))).url;
}

/** A member that has all blobs, and gives each of them the same address. */
async function memberWithBucket(bucketUrl: string) {
  const blobs = new Map<string, Uint8Array>();
  const read = ({ hash }: BlobName): Uint8Array<ArrayBuffer> => new Uint8Array(blobs.get(hash) ?? []);
  const put = (bytes: Uint8Array): Digest => {
    blobs.set(digestOf(bytes).hash, bytes);
    return digestOf(bytes);
  };
  /** How each file was served: `address`, or the offset from which the member has sent it. */
  const served: ('address' | number)[] = [];
  const proven = new ProvenReads({
    readFolder: async (name) => read(name),
    readMany: async (names) => names.map(read),
    async open(name, { start }) {
      served.push(start);
      return { size: read(name).length, stream: singleChunk(read(name).slice(start)) };
    },
    async addressOf(name) {
      served.push('address');
      return { address: `${bucketUrl}/object?X-Amz-Signature=${SIGNATURE}`, size: read(name).length };
    },
  });
  const member = await serveFiles({
    workers: { readProven: (request: ProvenRead) => proven.read(request) },
  } as BlobClient);
  /** Gives the worker a job with this file as its input. @returns the root */
  const assignFile = (digest: Digest): Digest => {
    const files = [{ name: 'file', digest, executable: false, mode: null }];
    const root = put(encodeDirectory({ files, directories: [], symlinks: [] }));
    member.assign(blobs.size, { inputs: { rootDigest: formatName(root) } });
    return root;
  };
  const expectLoaded = async (transfers: FileTransfers, content: Buffer): Promise<void> => {
    const folder = join(await memoryFolder(), 'work');
    await transfers.materialise([{ root: assignFile(put(content)), at: '' }], folder, signal, 'shared');
    expect(readFileSync(join(folder, 'file')).equals(content)).toBe(true);
  };
  return { ...member, served, put, assignFile, expectLoaded };
}

describe('a worker of a cluster with a bucket', () => {
  it('loads a large file from there, without its own credential', async () => {
    const headers: string[] = [];
    const url = await bucketThat((request, response) => {
      headers.push(...Object.keys(request.headers));
      response.end(CONTENT);
    });
    const member = await memberWithBucket(url);
    await member.expectLoaded(await member.transfers(), CONTENT);
    expect(member.served).toEqual(['address']);
    expect(member.pauses).toEqual([]);
    expect(headers).not.toContain('authorization');
  });

  const failures: Record<string, () => Promise<string>> = {
    'refuses connections': async () => {
      const server = createServer();
      const { url } = await listen(server);
      server.close();
      return url;
    },
    'has a certificate of an unknown authority': async () => {
      const { certificateFile, keyFile } = makeCertificate(await memoryFolder());
      const tls = { cert: readFileSync(certificateFile), key: readFileSync(keyFile) };
      return `https://127.0.0.1:${(await listen(createSecureServer(tls, sending(CONTENT)))).port}`;
    },
    'refuses an expired address': () =>
      bucketThat(({ url }, response) => response.writeHead(403).end(`<Error>${url}</Error>`)),
    redirects: () => bucketThat(({ url }, response) => response.writeHead(307, { location: url }).end()),
    'sends other bytes': () => bucketThat(sending(OTHER)),
    'sends a short page': () => bucketThat(sending(Buffer.from('<p>Please log in'))),
    'sends too many other bytes': () => bucketThat(sending(Buffer.concat([OTHER, OTHER]))),
  };

  it.each(Object.entries(failures))('uses a member, also for the next file, if the bucket %s', async (_, start) => {
    const member = await memberWithBucket(await start());
    const transfers = await member.transfers();
    await member.expectLoaded(transfers, CONTENT);
    await member.expectLoaded(transfers, OTHER);
    expect(member.served.lastIndexOf('address')).toBe(0);
    expect(member.pauses).toHaveLength(1);
    expect(member.pauses[0]).not.toContain(SIGNATURE);
  });

  it('gets only the rest of a truncated object from a member', async () => {
    const member = await memberWithBucket(await bucketThat(sending(CONTENT.subarray(0, 1000))));
    await member.expectLoaded(await member.transfers(), CONTENT);
    expect(member.served).toEqual(['address', 1000]);
  });

  it('does not blame the bucket for a wrong size in a tree', async () => {
    const member = await memberWithBucket(await bucketThat(sending(CONTENT)));
    const root = member.assignFile({ ...member.put(CONTENT), size: SIZE + 1 });
    const folder = join(await memoryFolder(), 'work');
    const loading = (await member.transfers()).materialise([{ root, at: '' }], folder, signal, 'shared');
    await expect(loading).rejects.toMatchObject({ code: 'invalidTree' });
    expect(member.pauses).toEqual([]);
  });
});

describe('a member with a bucket', () => {
  it('gives an address only to a worker that accepts one, and has proven its right', async () => {
    const member = await memberWithBucket('http://127.0.0.1:1');
    const file = member.put(CONTENT);
    const foreign = member.put(OTHER);
    const root = { name: formatName(member.assignFile(file)), tickets: [] };
    const read = { root, steps: [[0, file.hash]], wanted: [1], offset: 0 };
    const direct = { ...read, direct: true };
    expect((await member.ask('other', 'read', direct)).status).toBe(403);
    expect((await member.ask('one', 'read', { ...direct, steps: [[0, foreign.hash]] })).status).toBe(403);
    expect(member.served).toEqual([]);
    await member.ask('one', 'read', read);
    await member.ask('one', 'read', direct);
    expect(member.served).toEqual([0, 'address']);
  });
});

describe('downloads from a bucket', () => {
  const MEMBER = new URL('http://127.0.0.1:1');

  function setUp(stallMs: number, clock = () => 0) {
    const pauses: string[] = [];
    const downloads = new BucketDownloads({ onPause: (reason) => pauses.push(reason), clock }, { stallMs });
    const read = (address: string) => bytesOf(downloads.read({ address, size: SIZE }, MEMBER));
    return { downloads, pauses, read };
  }

  it.each<[string, RequestListener]>([
    ['before its answer', () => {}],
    ['within its answer', (_, response) => response.write('x')],
  ])('end when it hangs %s', async (_, answer) => {
    const { downloads, read } = setUp(50);
    await read(await bucketThat(answer));
    expect(downloads.isPaused).toBe(true);
  });

  it('end when it sends too slowly', async () => {
    let now = 0;
    const { pauses, read } = setUp(60_000, () => (now += 40_000));
    await read(await bucketThat(sending(CONTENT)));
    expect(pauses).toEqual([expect.stringContaining('too slowly')]);
  });

  it('begin again after a pause', () => {
    let now = 0;
    const { downloads } = setUp(60_000, () => now);
    downloads.pause('a reason');
    now = LIMITS.bucketPauseMs - 1;
    expect(downloads.isPaused).toBe(true);
    now += 1;
    expect(downloads.isPaused).toBe(false);
  });

  it("pass the worker's proxy with the address as it was signed", async () => {
    const asked: string[] = [];
    const proxy = await bucketThat(({ url = '' }, response) => {
      asked.push(url);
      response.end(CONTENT);
    });
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv('HTTP_PROXY', proxy).stubEnv('NO_PROXY', 'other.invalid');
    const address = 'http://bucket.s3.invalid/object?X-Amz-Security-Token=a%2Bb%2Fc%3D';
    expect((await setUp(60_000).read(address)).equals(CONTENT)).toBe(true);
    expect(asked).toEqual([address]);
  });

  it('do not take the loopback address of a distant member for that of this machine', () => {
    const address = 'http://127.0.0.1:9000/object';
    expect(usableUrl(address, MEMBER).href).toBe(address);
    expect(() => usableUrl(address, new URL('https://member.invalid'))).toThrow(/on the machine of a member/);
  });
});
