import { readdirSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { fromBufferPromise } from 'yauzl';
import { blobHash, digester } from '../../../../node/blobs/bytes/blob-hash.ts';
import type { BlobStore } from '../../../../node/blobs/api/blob-store.ts';
import { type ArtifactPlan, selectEntries, buildUpload } from '../../../../layers/gitlab/connector/artifacts.ts';
import { type DependencyDownloadOptions, fetchDependencies } from '../../../../layers/gitlab/connector/dependencies.ts';
import { readJob } from '../../../../layers/gitlab/connector/translation/received-job.ts';
import { type Digest, formatName, parseName } from '../../../../src/content/cas/digest.ts';
import { buildTree, type TreeEntry, TreeFolders, walkTree } from '../../../../src/content/cas/tree.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';

const PLAN: ArtifactPlan = {
  name: 'out',
  type: 'archive',
  format: 'zip',
  paths: ['dist', '*.xml'],
  exclude: ['dist/skip/**'],
  untracked: false,
  when: 'always',
  expireIn: '',
};

/** Blobs in memory. */
class Blobs implements Pick<BlobStore, 'open' | 'put'> {
  readonly kept = new Map<string, Buffer>();

  async put({ hash }: { readonly hash: string }, source: AsyncIterable<Uint8Array>) {
    const bytes = await buffer(source);
    const hasher = await blobHash('sha256');
    hasher.update(bytes);
    expect(hasher.digest()).toBe(hash);
    this.kept.set(hash, bytes);
    return { size: bytes.length, existed: false, copies: 1 };
  }

  async open({ hash }: { readonly hash: string }) {
    const bytes = this.kept.get(hash) ?? Buffer.alloc(0);
    return {
      size: bytes.length,
      stream: (async function* () {
        yield bytes;
      })(),
    };
  }
}

/** What a job has left: files with their text, and a link. */
async function outputs(files: Readonly<Record<string, string>>) {
  const blobs = new Blobs();
  const digestOf = await digester('sha256');
  const keep = (bytes: Uint8Array): Digest => {
    const digest = digestOf(bytes);
    blobs.kept.set(digest.hash, Buffer.from(bytes));
    return digest;
  };
  const entries = Object.entries(files).map(([path, content]): TreeEntry => ({
    kind: 'file',
    path,
    digest: keep(Buffer.from(content)),
    executable: true,
    mode: null,
  }));
  const tree = buildTree([...entries, { kind: 'symlink', path: 'build/dist/link', target: 'a' }], digestOf);
  for (const { bytes } of tree.directories.values()) keep(bytes);
  return { blobs, root: formatName(tree.root) };
}

const LEFT = {
  'build/dist/a': 'A',
  'build/dist/skip/b': 'B',
  'build/junit.xml': '<x/>',
  'build/other': 'O',
  'untracked/dist/a': 'A',
  'untracked/new': 'N',
};

async function fileOf(upload: ReturnType<typeof buildUpload>): Promise<Buffer> {
  const body = await buffer(upload.body);
  return body.subarray(body.indexOf('\r\n\r\n') + 4, body.lastIndexOf('\r\n--'));
}

it('an artifact is one folder of the outputs, and a raw one is one file', async () => {
  const { blobs, root } = await outputs({ 'artifacts/1/a/b': '', 'artifacts/1/c': '', 'artifacts/10/d': '' });
  const plan = { name: '', type: 'sast', format: 'zip', when: 'always', expireIn: '', folder: 'artifacts/1' } as const;
  expect((await selectEntries(blobs, root, plan)).map(({ path }) => path).toSorted()).toEqual(['a', 'a/b', 'c']);
  await expect(selectEntries(blobs, root, { ...plan, format: 'raw' })).rejects.toThrow('must be one file, not 2');
});

it('an archive gets no special bits, unknown paths or times before 1970 from the list of a job', async () => {
  const { blobs, root } = await outputs({
    'a/d/e\n': '',
    'a.attributes': '-1 6750 ./d\n5 4755 ./d/e//n\n5 777 ./../x\n',
  });
  const plan = { ...PLAN, folder: 'a' };
  const zip = await fromBufferPromise(await fileOf(buildUpload(blobs, plan, await selectEntries(blobs, root, plan))));
  const found = await Array.fromAsync(zip.eachEntry(), (entry) => [
    entry.externalFileAttributes >>> 16,
    entry.getLastModDate().getTime(),
  ]);
  expect(found).toEqual([
    [0o40750, 0],
    [0o100755, 5000],
  ]);
});

it('an artifact of version 0.2 has the files that match its patterns, and untracked files on request', async () => {
  const { blobs, root } = await outputs(LEFT);
  const pathsOf = async (plan: ArtifactPlan) =>
    (await selectEntries(blobs, root, plan)).map(({ path }) => path).toSorted();
  expect(await pathsOf(PLAN)).toEqual(['dist/a', 'dist/link', 'junit.xml']);
  expect(await pathsOf({ ...PLAN, paths: [], untracked: true })).toEqual(['dist/a', 'new']);
  expect(await pathsOf({ ...PLAN, paths: [''] })).toEqual(['dist/a', 'dist/link', 'junit.xml', 'other']);
});

it('a report is sent compressed', async () => {
  const { blobs, root } = await outputs(LEFT);
  const plan = { ...PLAN, format: 'gzip', type: 'junit', paths: ['junit.xml'] };
  const file = await fileOf(buildUpload(blobs, plan, await selectEntries(blobs, root, plan)));
  expect(gunzipSync(file).toString()).toBe('<x/>');
});

it('a dependent job receives the contents of an archive, and equal files produce equal archives', async () => {
  const { blobs, root } = await outputs(LEFT);
  const make = async () => await fileOf(buildUpload(blobs, PLAN, await selectEntries(blobs, root, PLAN)));
  let archive = await make();
  expect(archive).toEqual(await make());
  expect((await fromBufferPromise(archive)).entryCount).toBe(3);

  /** What is on the disk when an archive is requested. */
  let present: readonly string[] = [];
  const server = createServer(({ headers }, response) => {
    present = readdirSync(folder.path, { recursive: true, encoding: 'utf8' }).filter((path) => path.includes('/'));
    response.writeHead(headers['job-token'] === 'token' ? 200 : 403).end(archive);
  });
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  const folder = await makeTempFolder('gitlab');
  onTestFinished(async () => {
    server.close();
    server.closeAllConnections();
    await folder.remove();
  });
  const store = new Blobs();
  const fetchFor = async (token: string, ids = [1], some: Partial<DependencyDownloadOptions> = {}) => {
    const dependencies = ids.map((id) => ({ id, name: 'first', token, artifacts_file: { filename: 'x' } }));
    return await fetchDependencies(readJob({ id: 2, token: 'x', dependencies }), {
      server: { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` },
      blobs: store,
      folder: folder.path,
      stallMs: 10_000,
      signal: new AbortController().signal,
      maxBytes: 1.5 * archive.length,
      hasRoom: () => true,
      ...some,
    });
  };
  const found: Record<string, string> = {};
  const folders = new TreeFolders(async (name) => store.kept.get(name.hash) ?? Buffer.alloc(0));
  for await (const entry of walkTree(parseName((await fetchFor('token')) ?? ''), folders)) {
    if (entry.kind === 'file')
      found[entry.path] = `${entry.executable} ${await text((await store.open(entry.digest)).stream)}`;
    if (entry.kind === 'symlink') found[entry.path] = entry.target;
  }
  expect(found).toEqual({
    'dependencies.attributes': expect.stringMatching(/^false \d+ 755 \.\/junit.xml\n\d+ 755 \.\/dist\/a\n$/),
    'dependencies/dist/a': 'true A',
    'dependencies/dist/link': 'a',
    'dependencies/junit.xml': 'true <x/>',
  });
  await expect(fetchFor('token', [1, 2])).rejects.toMatchObject({ code: 'tooLarge' });
  expect(present).toEqual([]);
  await expect(fetchFor('token', [1], { hasRoom: () => false })).rejects.toThrow(/no room/);
  archive = archive.subarray(0, 100);
  await expect(fetchFor('token')).rejects.toMatchObject({ code: 'invalidRequest' });
  await expect(fetchFor('other')).rejects.toMatchObject({ code: 'notFound' });
});

it.each(['zip', 'gzip', 'raw'])('an upload as %s fails if a blob cannot be read to its end', async (format) => {
  const { blobs, root } = await outputs(LEFT);
  const plan = { ...PLAN, format, paths: ['junit.xml'] };
  const entries = await selectEntries(blobs, root, plan);
  blobs.open = async () => ({
    size: 4,
    stream: (async function* () {
      yield Buffer.from('<x');
      throw new Error('the holder is gone');
    })(),
  });
  await expect(buffer(buildUpload(blobs, plan, entries).body)).rejects.toThrow('the holder is gone');
});
