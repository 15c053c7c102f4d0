import { execFileSync } from 'node:child_process';
import { createHash, hash } from 'node:crypto';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { buildJobTrees } from '../../../../../layers/gitlab/pipelines/project/job-trees.ts';
import { openProject } from '../../../../../layers/gitlab/pipelines/project/open-project.ts';
import { PackCatalog } from '../../../../../layers/gitlab/pipelines/project/packs/pack-catalog.ts';
import { storeSources } from '../../../../../layers/gitlab/pipelines/project/store-sources.ts';
import type { QuorateClient } from '../../../../../src/client/client.ts';
import { ApiError } from '../../../../../src/client/http/client-error.ts';
import { parseName } from '../../../../../src/content/cas/digest.ts';
import { TreeFolders, walkTree } from '../../../../../src/content/cas/tree.ts';
import { isProtectedKey } from '../../../../../src/content/content-name.ts';
import { joinIndex } from '../../../../../layers/gitlab/rules/job/script/get-sources.ts';
import { FOLDERS } from '../../../../../layers/gitlab/rules/job/ci-job.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

const KIB = 1024;
/** The files of `repository` have over 1 MiB, which they need once more as objects. */
const SMALL_UPLOAD_BYTES = 32 * KIB;

/** Bytes that cannot be compressed. */
const noise = (seed: string, bytes: number): Buffer =>
  createHash('shake128', { outputLength: bytes }).update(seed).digest();

function refusal(code: 'notFound' | 'forbidden'): ApiError {
  return new ApiError(
    { type: 'about:blank', title: '', status: code === 'notFound' ? 404 : 403, code, detail: '' },
    '',
  );
}

/** Stores blobs and names, and counts what it receives. */
class FakeCluster {
  readonly blobs = new Map<string, Uint8Array>([[hash('sha256', ''), new Uint8Array()]]);
  readonly names = new Map<string, { readonly digest: string; readonly bytes: number }>();
  received = { bytes: 0, questions: 0 };

  readonly client = {
    blobs: {
      missing: async (names: readonly string[]) => {
        this.received.questions += names.length;
        return names.filter((name) => !this.blobs.has(parseName(name).hash));
      },
      putAll: async (blobs: readonly Uint8Array[]) => blobs.map((bytes) => this.#store(bytes)),
      put: async (_: string, body: Blob | (() => Uint8Array)) =>
        this.#store(body instanceof Blob ? await body.bytes() : body()),
      get: async (name: string) => [this.#read(name)],
    },
    names: {
      find: async ({ name }: { name: string }) => this.names.get(name) ?? Promise.reject(refusal('notFound')),
      set: async ({ name, digest }: { name: string; digest: string }) =>
        this.names.set(name, { digest, bytes: this.#read(parseName(digest).hash).length }),
    },
  } as unknown as QuorateClient;

  /** @throws ApiError `notFound` if a blob of the tree is missing */
  async read(root: string) {
    const entries = walkTree(parseName(root), new TreeFolders(async (name) => this.#read(name.hash)));
    return await Array.fromAsync(entries, (entry) => ({
      path: entry.path,
      bytes: entry.kind === 'file' ? this.#read(entry.digest.hash) : null,
    }));
  }

  #read(name: string): Uint8Array {
    const bytes = this.blobs.get(name);
    if (bytes === undefined) throw refusal('notFound');
    return bytes;
  }

  #store(bytes: Uint8Array): string {
    this.received.bytes += bytes.length;
    this.blobs.set(hash('sha256', bytes), Uint8Array.from(bytes));
    return `sha256:${hash('sha256', bytes)}`;
  }
}

async function repository(more: Readonly<Record<string, string>> = {}) {
  const data = Object.fromEntries(Array.from({ length: 16 }, (_, at) => [`data/${at}`, noise(`${at}`, 64 * KIB)]));
  const project = await projectFolder({ '.gitlab-ci.yml': 'a: {script: x}', ...data, ...more });
  const change = (text: string, file = 'notes'): string => {
    project.write({ [file]: text });
    return project.commit(text);
  };
  change('first');
  project.git('remote', 'add', 'origin', 'https://git.example.org/team/app.git');
  const cluster = new FakeCluster();
  const cache = await projectFolder({});

  /** Uploads as `pipeline run` does. */
  const upload = async (depth: number, { directory = project.path, level = 5 } = {}) => {
    await using cleanup = new AsyncDisposableStack();
    const source = cleanup.use(await openProject({ directory }, { XDG_CACHE_HOME: cache.path }));
    const catalog = new PackCatalog(cluster.client, { project: undefined, clusterLevel: level });
    const jobs = [(key: string) => (key === 'GIT_DEPTH' ? String(depth) : undefined)];
    cluster.received = { bytes: 0, questions: 0 };
    const request = { jobs, at: FOLDERS.checkout, catalog, canJoinIndex: level >= 5 };
    const trees = await buildJobTrees(cleanup, source, request);
    const entries = await storeSources(cluster.client, trees, () => cluster.read(trees.variants[0]!.root), {});
    for (const [key, packs] of trees.packs) await catalog.save(key, packs);
    const written = [...trees.files.values()].filter((file) => existsSync(file.source)).length;
    return { ...cluster.received, written, entries, content: trees.content };
  };

  /** @returns a function that runs a script in the folder of a job */
  const startJob = async ({ entries }: Awaited<ReturnType<typeof upload>>) => {
    const { path } = await projectFolder({});
    for (const { path: name, bytes } of entries) {
      if (bytes === null) mkdirSync(join(path, name));
      else writeFileSync(join(path, name), bytes);
    }
    execFileSync('sh', ['-c', joinIndex(FOLDERS.checkout)], { cwd: path });
    return (script: string): string => shell(join(path, FOLDERS.checkout), script);
  };
  return { ...project, change, cluster, upload, startJob };
}

function shell(cwd: string, script: string): string {
  return execFileSync('sh', ['-ec', script], { cwd, encoding: 'utf8', stdio: 'pipe' }).trim();
}

const OBJECTS = "git cat-file --batch-all-objects --batch-check='%(objecttype) %(objectname)'";
const HISTORY = `git fsck --no-dangling; git log --raw; git show-ref --tags -d; ${OBJECTS} | grep -e ^commit -e ^tag`;

describe('the history of a large repository', () => {
  it('is packed again while any job could have replaced the list of packs', async () => {
    const { change, upload } = await repository();
    await upload(1);
    change('second');
    expect((await upload(1, { level: 3 })).bytes).toBeGreaterThan(1024 * KIB);
  });

  it.each([1, 3, 0])('is that of a fetch to the depth %i, and each commit adds little', async (depth) => {
    const { path, git, change, upload, startJob } = await repository();
    git('tag', '--message', 'Old', 'old');
    change('second');
    expect((await upload(depth)).bytes).toBeGreaterThan(2048 * KIB);
    for (const text of ['third', 'fourth']) {
      change(text);
      git('tag', '--message', text, text);
      expect((await upload(depth)).bytes).toBeLessThan(SMALL_UPLOAD_BYTES);
    }
    change('fifth');
    git('tag', 'light');
    const run = await startJob(await upload(depth));
    const clone = await projectFolder({});
    clone.git('clone', ...(depth > 0 ? [`--depth=${depth}`] : []), `file://${path}`, '.');
    clone.git('checkout', '--detach');
    expect(run(HISTORY)).toBe(shell(clone.path, HISTORY));
    expect(run('git status --short; ls .git/objects/info; grep -e promisor -e source .git/config || true')).toBe('');
  });

  it('is not uploaded again from another clone, also a shallow one, or for a branch that began earlier', async () => {
    const { path, git, change, upload } = await repository();
    for (const text of ['second', 'third', 'fourth']) change(text);
    await upload(2);
    change('fifth');
    await upload(2);
    change('sixth');
    const clone = await projectFolder({});
    clone.git('clone', '--depth=2', `file://${path}`, '.');
    clone.git('remote', 'set-url', 'origin', 'git@git.example.org:team/app.git');
    expect((await upload(2, { directory: clone.path })).bytes).toBeLessThan(SMALL_UPLOAD_BYTES);
    git('checkout', '-b', 'topic', 'HEAD~4');
    change('topic');
    expect((await upload(2)).bytes).toBeLessThan(SMALL_UPLOAD_BYTES);
  });

  it.each([1, 5, 0])('is that of a shallow clone that is fetched to the depth %i', async (depth) => {
    const { path, git, change, upload, startJob } = await repository();
    for (const text of ['second', 'third']) change(text);
    git('tag', '--message', 'New', 'new');
    const clone = await projectFolder({});
    clone.git('clone', '--depth=2', `file://${path}`, '.');
    const run = await startJob(await upload(depth, { directory: clone.path }));
    expect(run('git fsck; git tag; git log --format=%s')).toBe(depth === 1 ? 'new\nthird' : 'new\nthird\nsecond');
    expect((await upload(depth, { directory: clone.path })).bytes).toBeLessThan(SMALL_UPLOAD_BYTES);
  });

  it.each([2, 0])('has nothing of other branches, stashes or amended commits at the depth %i', async (depth) => {
    const { git, write, change, upload, startJob } = await repository();
    const secrets: string[] = [];
    const addSecret = (text: string): void => {
      write({ secret: text, [`public of ${text}`]: noise(text, 4 * KIB) });
      secrets.push(git('hash-object', 'secret'));
      git('add', '--all');
    };
    git('update-ref', 'refs/remotes/origin/main', 'HEAD');
    git('checkout', '-b', 'private');
    addSecret('branch');
    change('on a branch');
    await upload(depth);
    git('checkout', 'main');
    addSecret('stash');
    git('stash');
    addSecret('amended');
    change('by mistake');
    await upload(depth);
    git('rm', 'secret');
    git('commit', '--amend', '--no-edit');

    const uploaded = await upload(depth);
    expect(uploaded.bytes).toBeLessThan(SMALL_UPLOAD_BYTES);
    const objects = (await startJob(uploaded))(`git fsck --no-dangling; ${OBJECTS}`);
    expect(secrets.filter((id) => objects.includes(id))).toEqual([]);
  });

  it('loses a pack of which most is no longer needed', async () => {
    const { git, change, upload, startJob } = await repository();
    await upload(1);
    const id = git('rev-parse', 'HEAD:data/0');
    git('rm', '-r', 'data');
    change('without data');
    expect((await startJob(await upload(1)))(OBJECTS)).not.toContain(id);
  });

  it('is complete after the cluster has lost the packs, or their list is damaged', async () => {
    const { change, cluster, upload, startJob } = await repository();
    const { entries } = await upload(2);
    for (const { path, bytes } of entries) if (path.endsWith('.pack')) cluster.blobs.delete(hash('sha256', bytes!));
    change('second');
    expect((await startJob(await upload(2)))('git fsck; git rev-list --count HEAD')).toBe('2');
    for (const name of cluster.names.keys())
      cluster.names.set(name, { digest: `sha256:${hash('sha256', 'first')}`, bytes: 5 });
    expect((await startJob(await upload(2)))('git fsck; git rev-list --count HEAD')).toBe('2');
  });

  it('is listed where the jobs of unprotected refs cannot write, and they do without the list', async () => {
    const { cluster, upload, startJob } = await repository();
    await upload(1);
    expect([...cluster.names.keys()].map(isProtectedKey)).toEqual([true]);
    cluster.names.clear();
    cluster.client.names.set = () => Promise.reject(refusal('forbidden'));
    expect((await startJob(await upload(1)))('git fsck; git rev-list --count HEAD')).toBe('1');
  });
});

describe('a repository with many files', () => {
  const name = (at: number): string => `folder-${at % 40}/${'a long name makes the index large '.repeat(5)}${at}.txt`;
  const many = (count: number) => Object.fromEntries(Array.from({ length: count }, (_, at) => [name(at), `${at}\n`]));

  it('costs only the changed files, folders and parts of the index', async () => {
    const { path, change, cluster, upload, startJob } = await repository(many(1200));
    const first = await upload(20);
    const unchanged = await upload(20, { level: 4 });
    expect(unchanged.content).toEqual(first.content);
    expect(unchanged.entries.find((entry) => entry.path.endsWith('.git/index'))?.bytes?.length).toBeGreaterThan(
      256 * KIB,
    );

    change('changed', name(7));
    const second = await upload(20);
    expect(second.questions).toBeLessThan(200);
    expect(second.written).toBeLessThan(100);
    const parts = second.entries.filter((entry) => entry.path.includes('.git/index/')).map(({ bytes }) => bytes);
    expect(parts.filter((part) => !first.entries.some(({ bytes }) => bytes === part)).length).toBeLessThanOrEqual(4);

    // The cluster still has the folder of this file, and the client has not written it.
    cluster.blobs.delete(hash('sha256', '8\n'));
    rmSync(join(path, name(9)));
    const run = await startJob(await upload(20));
    expect(run(`cat '${name(8)}'; git status --short | cut -c 1-2; git ls-files | wc -l`).split(/\s+/)).toEqual([
      '8',
      'D',
      '1218',
    ]);
  });

  it('is converted again when its attributes change', async () => {
    const { write, upload } = await repository(many(150));
    const read = async () => Buffer.from((await upload(1)).entries.find(({ path }) => path.endsWith(name(1)))!.bytes!);
    expect((await read()).toString()).toBe('1\n');
    write({ '.gitattributes': '*.txt eol=crlf' });
    expect((await read()).toString()).toBe('1\r\n');
  });
});
