import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { pino } from 'pino';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { digestHeader, NO_RECEIPT } from '../../../../node/blobs/workers/transfer-format.ts';
import { createClusterKey } from '../../../../node/platform/libp2p/cluster-key.ts';
import { createNodeKey, encodeNodeKey, nodeIdOf } from '../../../../node/platform/libp2p/identity.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import { type BlobClient, startBlobClient } from '../../../../node/server/blobs/blob-client.ts';
import type { StoredCache } from '../../../../node/worker/control/control.ts';
import { isUnavailable } from '../../../../node/worker/files/file-failures.ts';
import { JobCaches } from '../../../../node/worker/files/job-caches.ts';
import { ClusterImages } from '../../../../node/worker/images/cluster-images.ts';
import type { FileAnswer } from '../../../../node/worker/protocol/files.ts';
import { type FileTransfers, openFileTransfers } from '../../../../node/worker/remote/files/file-transfers.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { type BlobName, type Digest, formatName, parseName } from '../../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../../src/content/cas/directory.ts';
import { rankHolders } from '../../../../src/content/cas/placement.ts';
import type { ContentName } from '../../../../src/content/content-name.ts';
import { parseManifest } from '../../../../src/content/images/manifest.ts';
import { architectureOf } from '../../../../src/content/images/platform.ts';
import type { Job, LiveJob } from '../../../../src/jobs/job.ts';
import { jobId } from '../../../src/builders.ts';
import { MemoryLog } from '../../../support/bucket/memory-log.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { removeFolder } from '../../../support/temp-folder.ts';
import { bytesOf, sample } from '../../blobs/support.ts';
import { memoryFolder, newFolder } from '../../server/storage/temp-folder.ts';
import { RETENTION_MS, serveFiles, TREE_BYTES } from './serve-files.ts';

const MIB = 1024 * 1024;
const { signal } = new AbortController();
const logger = pino({ level: 'silent' });

let store: BlobClient;
let storeFolder: string;
beforeAll(async () => {
  const key = await createNodeKey();
  const folder = (storeFolder = await newFolder());
  const identity = { self: nodeIdOf(key), privateKey: encodeNodeKey(key), clusterKey: createClusterKey() };
  const network = { ...identity, clusterId: 'test', listen: { host: '127.0.0.1', port: 0 }, advertise: [] };
  const entry = new URL('../../../../node/blob-thread.ts', import.meta.url);
  const trees = { filesFolder: join(folder, 'inputs'), filesBytes: 0 };
  store = await startBlobClient(
    {
      entry,
      logger,
      bucketLog: new MemoryLog(Date.now).of('member'),
      readDiscards: async () => [],
      releaseNames: async () => false,
      onFatal: (error) => expect.fail(error.message),
    },
    { folder, capacityBytes: 1024 * MIB, copies: 1, trees, network },
  );
});
afterAll(async () => {
  await store.close();
  await removeFolder(storeFolder);
});

async function put(content: string | Uint8Array): Promise<Digest> {
  const digest = digestOf(Buffer.from(content));
  await store.store.put(digest, singleChunk(Buffer.from(content)));
  return digest;
}

function folderWith(digest: Digest): Uint8Array {
  return encodeDirectory({
    files: [{ name: 'file', digest, executable: false, mode: null }],
    directories: [],
    symlinks: [],
  });
}

async function workWith(files: Record<string, string | Uint8Array>): Promise<string> {
  const work = join(await memoryFolder(), 'work');
  mkdirSync(work);
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(work, path)), { recursive: true });
    writeFileSync(join(work, path), content);
  }
  return work;
}

/** With a project and a retention that the member must ignore. */
function keep(transfers: FileTransfers, { id }: LiveJob, work: string) {
  const claims = { keepUntil: 1e15, project: 'rich', acknowledge: 'written' } as const;
  return transfers.keep({ work, outputs: work, patterns: [], owner: { job: id, kind: 'outputs' }, ...claims });
}

async function fetchTree(transfers: FileTransfers, root: BlobName): Promise<string> {
  const folder = join(await memoryFolder(), 'work');
  await transfers.materialise([{ root, at: '' }], folder, signal, 'shared');
  return folder;
}

/** A member with a job whose input is one file. */
async function withInput(content: string | Uint8Array) {
  const member = await serveFiles(store);
  const file = await put(content);
  const root = await put(folderWith(file));
  const job = member.assign(1, { inputs: { rootDigest: formatName(root) } });
  return { member, file, root, job };
}

describe('a worker', () => {
  it('stores and reads many files with few requests, and keeps them across a restart', async () => {
    const member = await serveFiles(store);
    const many = Array.from({ length: 600 }, (_, at) => [`many/${at % 40}/${at}`, `file ${at}`] as const);
    const files = { ...Object.fromEntries(many), empty: '', medium: sample(1, MIB / 2), large: sample(2, 2 * MIB) };
    const job = member.assign(1, {});
    const transfers = await member.transfers();
    const before = Date.now();
    const { outputs, sealed } = (await keep(transfers, job, await workWith(files)))!;
    expect(sealed).toMatchObject({ root: outputs.rootDigest, bytes: outputs.bytes });
    expect(member.macs.isSealed(job, 'outputs', sealed!)).toBe(true);
    expect(member.macs.isSealed(job, 'outputs', { ...sealed!, bytes: 1 })).toBe(false);
    for (const { project, acknowledge, keepUntil } of member.puts) {
      expect(project).toBe('team');
      expect(acknowledge).toBe('durable');
      expect(keepUntil - RETENTION_MS).toSatisfy((at: number) => at >= before && at <= Date.now());
    }
    expect(member.paths.splice(0).length).toBeLessThan(many.length / 8);

    member.assign(2, { inputs: { rootDigest: outputs.rootDigest } });
    const folder = await fetchTree(await member.transfers(), parseName(outputs.rootDigest));
    const isDifferent = ([path, content]: [string, string | Buffer]) =>
      !readFileSync(join(folder, path)).equals(Buffer.from(content));
    expect(Object.entries(files).filter(isDifferent)).toEqual([]);
    // The folders, the question for addresses, the remaining small files, and each of the others.
    expect(member.paths.splice(0)).toHaveLength(5);

    await fetchTree(await member.transfers(), parseName(outputs.rootDigest));
    expect(member.paths).toEqual(['read', 'read', 'read']);
  });

  it('continues a large file where its connection was cut, and reads a changed folder again', async () => {
    const content = sample(3, 2 * MIB);
    const { member, root } = await withInput(content);
    const transfers = await member.transfers();
    member.troubles.push('badGateway', 'changed', 'none', 'cut', 'cut');
    expect(readFileSync(join(await fetchTree(transfers, root), 'file')).equals(content)).toBe(true);
    expect(member.paths).toHaveLength(6);
  });

  it.each([
    ['in parts', ['badGateway', 'none', 'cut', 'none', 504, 'oldMember', 'cut'], 2],
    ['again to a member that accepts no parts', ['badGateway', 'oldMember'], 3],
  ] as const)('sends a file whose request was cut %s', async (_, troubles, writes) => {
    const member = await serveFiles(store);
    const content = sample(40 + writes, 3 * MIB);
    member.troubles.push(...troubles);
    const kept = await keep(await member.transfers(), member.assign(1, {}), await workWith({ content }));
    expect(kept?.sealed).toMatchObject({ bytes: 3 * MIB });
    expect((await bytesOf((await store.store.open(digestOf(content))).stream)).equals(content)).toBe(true);
    expect(member.paths.filter((path) => path === 'write')).toHaveLength(writes);
  });

  it('may send parts only for its own attempt and within its limit, and gets no receipt for a mere hash', async () => {
    const member = await serveFiles(store);
    const { id } = member.assign(1, {});
    const digest = await put(sample(50, 5 * MIB));
    const path = `writePart?job=${id}&kind=outputs&name=${formatName(digest)}&size=${digest.size}&offset=${digest.size}`;
    const ask = async (worker: string): Promise<unknown> =>
      JSON.parse((await member.ask(worker, path, new Uint8Array())).text);
    expect(await ask('other')).toMatchObject({ code: 'forbidden' });
    expect(await ask('one')).toMatchObject({ offset: 0, stored: false, receipt: '0'.repeat(64) });
    expect(await ask('one')).toMatchObject({ code: 'tooLarge' });
  });

  it.each([413, 403, 407, 431, 302, 200])('reports a page with %i, and 413 at once', async (status) => {
    const member = await serveFiles(store);
    member.troubles.push(status);
    const transfers = await member.transfers(status === 413 ? undefined : 0);
    const kept = keep(transfers, member.assign(1, {}), await workWith({ file: sample(6, MIB) }));
    await expect(kept).rejects.toThrow(new RegExp(`a proxy .* ${status}`));
    await expect(kept).rejects.toMatchObject(status === 413 ? { code: 'tooLarge' } : { causedBy: 'machine' });
  });

  it.each([404, 403, 'foreignJson', 'silent'] as const)('stores outputs after two tries met %s', async (trouble) => {
    const member = await serveFiles(store);
    member.troubles.push(trouble, trouble);
    const transfers = await member.transfers(trouble === 'silent' ? 600 : undefined);
    const kept = await keep(transfers, member.assign(1, {}), await workWith({ file: sample(7, MIB) }));
    expect(kept?.sealed).toMatchObject({ bytes: MIB });
  });

  it('reads a batch of small files again that was changed', async () => {
    const { member, root } = await withInput('small');
    member.troubles.push('changed', 'none', 'changed');
    expect(readFileSync(join(await fetchTree(await member.transfers(), root), 'file'), 'utf8')).toBe('small');
    // The first answer had the file with the root, so the member does not send it again by itself.
    expect(member.paths).toHaveLength(4);
  });

  it('stores small outputs with one request, and reads what is new in a tree with one', async () => {
    const member = await serveFiles(store);
    const writer = await member.transfers();
    const reader = await member.transfers();
    const shared = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`lib/${at % 10}/${at}`, `lib ${at}`]));
    for (const number of [1, 2]) {
      const job = member.assign(number, {});
      const { outputs, sealed } = (await keep(
        writer,
        job,
        await workWith({ ...shared, 'src/a/b': `main ${number}` }),
      ))!;
      expect(member.paths.splice(0)).toEqual(['write']);
      expect(sealed).toMatchObject({ root: outputs.rootDigest, bytes: outputs.bytes });
      expect(member.macs.isSealed(job, 'outputs', sealed!)).toBe(true);
      member.assign(10 + number, { inputs: { rootDigest: outputs.rootDigest } });
      const folder = await fetchTree(reader, parseName(outputs.rootDigest));
      expect(readFileSync(join(folder, 'src/a/b'), 'utf8')).toBe(`main ${number}`);
      const requests = member.paths.splice(0);
      if (number === 2) expect(requests).toEqual(['read']);
    }
  });

  it('divides small files into requests that members accept', async () => {
    const member = await serveFiles(store);
    const files = Object.fromEntries(Array.from({ length: 7 }, (_, at) => [`${at}`, sample(20 + at, MIB / 4)]));
    const { outputs } = (await keep(await member.transfers(), member.assign(1, {}), await workWith(files)))!;
    member.assign(2, { inputs: { rootDigest: outputs.rootDigest } });
    member.paths.length = 0;
    expect(readdirSync(await fetchTree(await member.transfers(), parseName(outputs.rootDigest)))).toHaveLength(7);
    expect(member.paths).toHaveLength(3);
  });

  it('does not keep a large file whose bytes were changed', async () => {
    const { member, root } = await withInput(sample(4, MIB));
    member.troubles.push('none', 'changed');
    await expect(fetchTree(await member.transfers(), root)).rejects.toMatchObject({ code: 'corrupt' });
    const cached = readdirSync(join(member.options.dataDir, 'inputs'), { recursive: true, withFileTypes: true });
    expect(cached.filter((entry) => entry.isFile())).toEqual([]);
  });

  it.each([
    ['before the request', 0],
    ['while it stores the blobs', 1],
  ])('stores no outputs at a member that is cut off %s', async (_, connectedFor) => {
    let asked = 0;
    const member = await serveFiles(store, {
      reachesLeader: () => asked++ < connectedFor,
      catchUp: () => Promise.reject(new Fault('noLeader', 'no leader answered')),
    });
    const { id } = member.assign(1, {});
    const body = Buffer.concat([digestHeader(digestOf(Buffer.from('out'))), Buffer.from('out')]);
    expect(await member.ask('one', `write?job=${id}&kind=outputs`, body)).toMatchObject({ status: 503 });
    expect(member.puts).toHaveLength(connectedFor);
  });

  it('names an input that the cluster does not have', async () => {
    const member = await serveFiles(store);
    const missing = digestOf(Buffer.from('missing'));
    const root = await put(folderWith(missing));
    member.assign(1, { inputs: { rootDigest: formatName(root) } });
    const refusal = { code: 'notFound', message: expect.stringContaining(missing.hash) };
    await expect(fetchTree(await member.transfers(), root)).rejects.toMatchObject(refusal);
  });

  it('refuses inputs that do not fit on its disk, before it reads a file', async () => {
    const member = await serveFiles(store);
    const root = await put(folderWith({ ...digestOf(Buffer.from('huge')), size: 2 ** 50 }));
    member.assign(1, { inputs: { rootDigest: formatName(root) } });
    const refusal = { code: 'diskFull', causedBy: 'machine' };
    await expect(fetchTree(await member.transfers(), root)).rejects.toMatchObject(refusal);
    expect(member.paths).toEqual(['read']);
  });

  it('blames its machine, and not the job, while no member accepts outputs', async () => {
    const member = await serveFiles(store);
    const job = member.assign(1, {});
    const transfers = await member.transfers(0);
    const work = await workWith({ file: 'text' });
    member.troubles.push('badGateway', 'badGateway');
    await expect(keep(transfers, job, work)).rejects.toMatchObject({ causedBy: 'machine' });
    await expect(transfers.checkDisk([])).rejects.toMatchObject({ causedBy: 'machine' });
    await transfers.checkDisk([]);
    expect(await keep(transfers, job, work)).toMatchObject({ outputs: { bytes: 4 } });
  });

  it('does not blame its machine if the members cannot reach each other, so that its outputs wait', async () => {
    const member = await serveFiles(store);
    const job = member.assign(1, {});
    const transfers = await member.transfers(0);
    member.troubles.push('tooFewCopies');
    await expect(keep(transfers, job, await workWith({ file: 'text' }))).rejects.toSatisfy(isUnavailable);
  });

  it('gets caches, and images of the cluster and of its mirror', async () => {
    const stored: StoredCache[] = [];
    const provided: string[] = [];
    const layer = sample(5, MIB);
    const describe = async (content: string | Uint8Array, mediaType: string) => {
      const digest = await put(content);
      return { mediaType, digest: formatName(digest), size: digest.size };
    };
    const config = await describe('{}', 'application/vnd.docker.container.image.v1+json');
    const layers = [await describe(layer, 'application/vnd.docker.image.rootfs.diff.tar')];
    const mediaType = 'application/vnd.docker.distribution.manifest.v2+json';
    const image = await describe(JSON.stringify({ mediaType, config, layers }), mediaType);
    const platform = { os: 'linux', architecture: architectureOf(process.arch) };
    const index = await put(JSON.stringify({ manifests: [{ ...image, platform }] }));
    const member = await serveFiles(store, {
      caches: {
        find: async () => (stored.length === 0 ? null : ({ ...stored.at(-1), content: 'tree' } as ContentName)),
        set: async (cache) => void stored.push(cache),
        recordUse() {},
      },
      images: { find: async () => ({ manifest: index, hasRepository: true }) },
      mirror: {
        has: (registry) => registry === 'docker.io',
        async manifest(_repository, reference) {
          const name = reference === '12' ? index : parseName(reference);
          const bytes = await bytesOf((await store.store.open(name)).stream);
          return { name, bytes, manifest: parseManifest(bytes) };
        },
        provide: async (_repository, _kind, name) => void provided.push(formatName(name)),
      },
    });
    const { blobs, trees, caches: names, images: imageNames, mirror } = member.remote();

    const job = member.assign(1, { caches: [{ key: 'deps', path: 'a/deps', ttl: '1h' }] });
    const folders = { take: async () => null, keep: async () => undefined, trim: async () => undefined };
    const removeFolder = (path: string) => rm(path, { recursive: true, force: true });
    const caches = new JobCaches(
      { trees, blobs, names, folders, removeFolder, logger },
      { hasPlainUser: false, role: 'worker' },
    );
    const kept = { 'a/deps/old': sample(6, MIB) };
    expect(await caches.store(job, await workWith(kept), 'succeeded')).toBeNull();
    member.paths.length = 0;
    expect(await caches.store(job, await workWith({ ...kept, 'a/deps/new': 'new' }), 'succeeded')).toBeNull();
    // The new file and its folders share a request. The old file would need its own.
    expect(member.paths.filter((path) => path === 'write')).toHaveLength(1);
    expect(stored.at(-1)).toMatchObject({ project: 'team', name: 'deps', bytes: MIB + 3, ttlMs: 3_600_000 });
    const work = join(await workWith({ 'work/input': '' }), 'work');
    await caches.restore(job, work, signal);
    expect(readdirSync(join(work, 'a/deps'))).toEqual(['new', 'old']);

    const images = new ClusterImages({ names: imageNames, mirror, blobs, trees });
    for (const name of ['team/app:1', 'debian:12']) {
      member.jobs.set('one', []);
      member.assign(2, { image: name });
      await rm(join(member.options.dataDir, 'inputs', digestOf(layer).hash.slice(0, 2)), {
        recursive: true,
        force: true,
      });
      const found = (await images.find(name)) ?? (await images.findMirrored(name));
      const read = async (folder: string) => readFileSync(join(folder, 'blobs/sha256', digestOf(layer).hash));
      expect((await images.withLayout(found!, { temporary: work, signal }, read)).equals(layer)).toBe(true);
    }
    expect(provided.toSorted()).toEqual([config.digest, layers[0]!.digest].toSorted());
    await expect(images.find('team/app:2')).rejects.toMatchObject({ code: 'forbidden' });
  });
});

describe('a worker with the addresses of two members', () => {
  async function withTwoMembers() {
    const a = await serveFiles(store);
    const b = await serveFiles(store);
    b.placement.self = 'b' as NodeId;
    const options = { ...a.options, urls: [a.url, b.url], patienceMs: 60_000 };
    const transfers = await openFileTransfers({ bucketPaused() {} }, options);
    let seed = 100;
    /** Loads a new tree with a file of each member. @returns their hashes */
    async function load(size: number): Promise<readonly string[]> {
      const contents = [a, b].map(({ placement: { self, holders } }) => {
        for (;;) {
          const content = sample((seed += 1), size);
          if (rankHolders(digestOf(content), holders)[0] === self) return content;
        }
      });
      const digests = await Promise.all(contents.map(put));
      const files = digests.map((digest, at) => ({ name: `${at}`, digest, executable: false, mode: null }));
      const root = await put(encodeDirectory({ files, directories: [], symlinks: [] }));
      for (const member of [a, b]) {
        member.assign(seed, { inputs: { rootDigest: formatName(root) } });
        member.read.length = member.paths.length = 0;
      }
      const folder = await fetchTree(transfers, root);
      expect(files.map(({ name }) => digestOf(readFileSync(join(folder, name))))).toEqual(digests);
      return digests.map(({ hash }) => hash);
    }
    return { a, b, load, options };
  }

  async function withKnownHolders() {
    const { a, b, load, options } = await withTwoMembers();
    await expect.poll(() => load(MIB / 4).then(() => a.read.length)).toBe(1);
    await load(100);
    return { a, b, load, options, other: a.paths.length === 0 ? a : b };
  }

  it('reads each file from its holder, unless the bytes are few', async () => {
    const { a, b, load, other } = await withKnownHolders();
    expect(other.paths).toEqual([]);
    for (const size of [MIB / 4, MIB]) {
      const [ofA, ofB] = await load(size);
      expect(a.read).toEqual([ofA]);
      expect(b.read).toEqual([ofB]);
    }
  });

  it.each([
    ['changed', MIB / 4],
    ['oldMember', MIB / 4],
    ['cut', MIB],
    ['busy', MIB],
  ] as const)('reads through its own member after a holder met %s', async (trouble, size) => {
    const { load, other } = await withKnownHolders();
    other.troubles.push(trouble);
    await load(size);
    expect(other.paths).toEqual(['read']);
    await load(size);
    expect(other.paths).toEqual(trouble === 'busy' ? ['read'] : []);
  });

  it('does not wait for a holder that freezes in the middle of an answer', async () => {
    const { load, options, other } = await withKnownHolders();
    // The time is short only once the holder has been asked, so no earlier request is repeated there.
    Object.defineProperty(options, 'patienceMs', { get: () => (other.read.length > 0 ? 1200 : 60_000) });
    other.troubles.push('frozen');
    expect(await load(MIB)).toHaveLength(2);
  });

  it('reads through one member if they do not say which blobs they hold', async () => {
    const { a, b, load } = await withTwoMembers();
    for (const { unknownPaths } of [a, b]) unknownPaths.add('placement');
    await load(MIB);
    expect(new Set([a.read.length, b.read.length])).toEqual(new Set([0, 2]));
  });
});

describe('a member', () => {
  const reading = (root: BlobName, hashes: readonly string[] = [], tickets: readonly string[] = []) => ({
    root: { name: formatName(root), tickets },
    steps: hashes.map((hash, at) => [at, hash]),
    wanted: [hashes.length],
    offset: 0,
  });

  it('lets a worker read only what is in the trees of its current attempts', async () => {
    const secret = await put('secret');
    const { member, root, file } = await withInput(folderWith(secret));
    const status = async (worker: string, request: object) => (await member.ask(worker, 'read', request)).status;
    expect(await status('one', reading(root, [file.hash]))).toBe(200);
    expect(await status('other', reading(root, [file.hash]))).toBe(403);
    expect(await status('nobody', reading(root, [file.hash]))).toBe(401);
    expect(await status('one', reading(secret))).toBe(403);
    expect(await status('one', reading(root, [secret.hash]))).toBe(403);
    // The file has the bytes of a folder.
    expect(await status('one', reading(root, [file.hash, secret.hash]))).toBe(403);
    expect(await status('one', { ...reading(root), wanted: [0, 0] })).toBe(413);
    const withSteps = (...steps: unknown[]) => status('one', { ...reading(root), steps });
    for (const folder of [-1, 1, 2]) expect(await withSteps([folder, file.hash], [0, file.hash])).toBe(403);
    for (const step of [null, [0], [0.5, file.hash], [0, 0]]) expect(await withSteps(step)).toBe(400);
    member.jobs.set('one', []);
    expect(await status('one', reading(root))).toBe(403);
  });

  it('accepts a ticket only from its worker, for its blob, and while its reason lasts', async () => {
    const root = await put(folderWith(await put('a')));
    const otherRoot = await put(folderWith(await put('b')));
    const findJob = async () => ({ past: [{ outputs: { rootDigest: formatName(root) } }] }) as unknown as Job;
    const member = await serveFiles(store, { findJob });
    for (const worker of ['one', 'other']) member.assign(2, { inputs: { outputsOf: [{ job: jobId(1) }] } }, worker);
    expect((await member.ask('one', 'findOutputs', { job: jobId(3) })).status).toBe(403);
    const { tickets } = (await member.ask('one', 'findOutputs', { job: jobId(1) })).json<FileAnswer<'findOutputs'>>();
    const status = async (worker: string, name: BlobName) =>
      (await member.ask(worker, 'read', reading(name, [], [tickets![0]![1]]))).status;
    expect(await status('one', root)).toBe(200);
    expect(await status('other', root)).toBe(403);
    expect(await status('one', otherRoot)).toBe(403);
    member.jobs.set('one', []);
    expect(await status('one', root)).toBe(403);
  });

  it('catches up before it refuses a job that it does not know', async () => {
    const root = await put(folderWith(await put('c')));
    const catchUp = async (): Promise<void> => void member.assign(1, { inputs: { rootDigest: formatName(root) } });
    const member = await serveFiles(store, { catchUp });
    expect((await member.ask('one', 'read', reading(root))).status).toBe(200);
  });

  it('seals no tree with a blob that the attempt has not stored, and names no cache without a seal', async () => {
    const member = await serveFiles(store);
    const { id: job } = member.assign(1, { caches: [{ key: 'deps', path: 'deps' }] });
    const folder = folderWith(await put('of another project'));
    const root = formatName(digestOf(folder));
    const body = Buffer.concat([digestHeader(digestOf(folder)), folder]);
    const { receipt } = (await member.ask('one', `write?job=${job}&kind=cache`, body)).json<{ receipt: string }>();
    const seal = { job, kind: 'cache', root, stored: null, receipt, path: [] };
    const refused = [
      await member.ask('one', 'seal', seal),
      await member.ask('one', 'seal', { ...seal, receipt: NO_RECEIPT, stored: { name: root, tickets: [] } }),
      await member.ask('one', 'setCache', { job, name: 'deps', digest: root, bytes: 18, seal: '' }),
      await member.ask('one', 'findCache', { project: 'other', name: 'deps', fallbacks: [] }),
      await member.ask('one', 'findCache', { project: 'team', name: 'deps', fallbacks: ['d'] }),
      await member.ask('other', `write?job=${job}&kind=cache`, body),
    ];
    expect(refused.map(({ status }) => status)).toEqual(refused.map(() => 403));
  });

  it('seals a tree with its upload only if the upload has all its blobs', async () => {
    const member = await serveFiles(store);
    const { id: job } = member.assign(1, {});
    const file = Buffer.from('of another project');
    const inner = folderWith(await put(file));
    const directories = [{ name: 'inner', digest: await put(inner) }];
    const root = encodeDirectory({ files: [], directories, symlinks: [] });
    const write = async (...blobs: readonly Uint8Array[]) => {
      const body = Buffer.concat(blobs.flatMap((bytes) => [digestHeader(digestOf(bytes)), bytes]));
      const path = `write?job=${job}&kind=outputs&root=${formatName(digestOf(root))}`;
      return Object.keys((await member.ask('one', path, body)).json<object>());
    };
    expect(await write(root)).toEqual(['receipt']);
    expect(await write(inner, root)).toEqual(['receipt']);
    expect(await write(file, inner, root)).toEqual(['receipt', 'sealed']);
  });

  it('sends nothing ahead that a file or a manifest names', async () => {
    const secret = Buffer.from('a secret of another project');
    const { member, root, file } = await withInput(folderWith(await put(secret)));
    const ticket = member.macs.ticket('one' as NodeId, formatName(file), {
      kind: 'blob',
      reason: `inputs ${formatName(root)}`,
    });
    for (const request of [reading(root), reading(root, [file.hash]), reading(file, [], [ticket])]) {
      const { status, text } = await member.ask('one', 'read', { ...request, ahead: true });
      expect(status).toBe(200);
      expect(text).not.toContain(secret.toString());
    }
  });

  it('checks the hashes of what a worker stores, and limits its sum', async () => {
    const member = await serveFiles(store);
    const path = `write?job=${member.assign(1, {}).id}&kind=outputs`;
    const write = async (bytes: Uint8Array, digest = digestOf(bytes)) =>
      (await member.ask('one', path, Buffer.concat([digestHeader(digest), bytes]))).json<{ code?: string }>().code;
    expect(await write(Buffer.from('lie'), digestOf(Buffer.from('abc')))).toBe('hashMismatch');
    expect(await write(Buffer.from('ab'), digestOf(Buffer.from('abc')))).toBe('invalidRequest');
    expect(await write(sample(7, TREE_BYTES / 2))).toBeUndefined();
    expect(await write(Buffer.alloc(0), digestOf(sample(8, TREE_BYTES / 2)))).toBe('tooLarge');
  });
});
