import { randomUUID } from 'node:crypto';
import {
  chmod,
  chown,
  link,
  lstat,
  mkdir,
  readdir,
  readFile,
  rename,
  rm,
  symlink,
  truncate,
  writeFile,
} from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Fault } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { CACHE_SPACE } from '../../../../src/content/content-name.ts';
import { checkJobSpec } from '../../../../src/jobs/check-spec.ts';
import { changeNames, jobId } from '../../../src/builders.ts';
import { FakeBlobs } from '../../server/http/fake-blobs.ts';
import { jobWith, never, openCaches } from './open-caches.ts';

describe('the caches of jobs', () => {
  it('are found by the next job of the project, which may change them', async () => {
    const { caches, core, names, makeWork, folder } = await openCaches();
    const key = 'größe: 1:2 "x"';
    const job = jobWith([{ key, path: './deep/[deps]/', ttl: '2d' }]);
    const first = await makeWork('first');
    const second = await makeWork('second');
    await caches.restore(job, first, never);
    expect(await readdir(first)).toEqual([]);
    const cached = join(first, 'deep/[deps]');
    await mkdir(join(cached, 'bin'), { recursive: true });
    await writeFile(join(cached, 'bin/run'), '#!/bin/sh');
    await chmod(join(cached, 'bin/run'), 0o755);
    await writeFile(join(first, 'other'), 'not cached');
    expect(await caches.store(job, first, 'succeeded')).toBeNull();
    const set = { space: CACHE_SPACE, project: 'web', name: key, content: 'tree', bytes: 9, ttlMs: 2 * 86_400_000 };
    expect(names()).toMatchObject([set]);
    expect(core.proposed).toMatchObject([{ owner: `job:${jobId(1)}` }]);

    await caches.restore(job, second, never);
    expect(await readdir(second)).toEqual(['deep']);
    const file = join(second, 'deep/[deps]/bin/run');
    expect((await lstat(file)).mode & 0o777).toBe(0o755);
    expect(await readFile(file, 'utf8')).toBe('#!/bin/sh');
    await writeFile(file, 'changed');
    expect((await readdir(folder)).toSorted()).toEqual(['files', 'first', 'first.stored', 'second']);
  });

  it.each([
    ['both', 'first'],
    ['both', 'last'],
    ['resident', 'first'],
    ['resident', 'last'],
  ] as const)('replace their part of an outer cache with the mode %s, which is listed %s', async (mode, place) => {
    const { caches, makeWork } = await openCaches();
    const run = async (branch: string): Promise<string> => {
      const listed = [
        { key: 'outer', path: 'a', mode },
        { key: branch, path: 'a/b' },
      ];
      const job = jobWith(place === 'first' ? listed : listed.toReversed());
      const work = await makeWork(randomUUID());
      await caches.restore(job, work, never);
      const found = await Promise.all(['a/own', 'a/b/deps'].map((path) => readFile(join(work, path)).catch(() => '-')));
      for (const path of mode === 'both' && found[0] !== '-' ? ['a', 'a/b'] : [])
        expect((await lstat(join(work, path))).mtime.getUTCFullYear()).toBe(1999);
      await mkdir(join(work, 'a/b'), { recursive: true });
      await writeFile(join(work, 'a/own'), 'outer');
      await writeFile(join(work, 'a/b/deps'), branch);
      expect(await caches.store(job, work, 'succeeded')).toBeNull();
      return found.join(' ');
    };
    await run('x');
    await run('y');
    for (const branch of ['x', 'y', 'y']) expect(await run(branch)).toBe(`outer ${branch}`);
  });

  it('leave an outer cache whole if they cannot be fetched', async () => {
    const { caches, trees, makeWork, forgetFolders } = await openCaches();
    const job = jobWith(['a', 'a/b'].map((path) => ({ key: path, path })));
    const first = await makeWork('first');
    const second = await makeWork('second');
    await mkdir(join(first, 'a/b'), { recursive: true });
    await writeFile(join(first, 'a/b/deps'), 'deps');
    await caches.store(job, first, 'succeeded');
    await forgetFolders();
    const materialise = trees.materialise.bind(trees);
    vi.spyOn(trees, 'materialise').mockImplementationOnce(materialise).mockRejectedValue(new Fault('corrupt', 'lost'));
    expect(await caches.restore(job, second, never)).toMatchObject([{ key: 'a' }]);
    expect(await readdir(join(second, 'a/b'))).toEqual(['deps']);
  });

  it('are older than the inputs, so that no program considers a cached result up to date', async () => {
    const { caches, trees, makeWork, folder } = await openCaches();
    const job = jobWith([{ key: 'k', path: 'build' }]);
    const work = await makeWork('work');
    await mkdir(join(work, 'build'));
    for (const path of ['source', 'build/result']) await writeFile(join(work, path), 'text');
    await caches.store(job, work, 'succeeded');
    const kept = await trees.keep({ work, outputs: null, patterns: ['source'], keepUntil: 0, acknowledge: 'durable' });
    const [, hash = ''] = kept?.rootDigest.split(':') ?? [];
    const next = join(folder, 'next');
    await trees.materialise([{ root: { function: 'sha256', hash }, at: '' }], next, never, 'writable');
    await caches.restore(job, next, never);
    const [source, result] = await Promise.all(['source', 'build/result'].map((path) => lstat(join(next, path))));
    expect(result?.mtimeMs).toBeLessThan(source?.mtimeMs ?? 0);
  });

  it('store only the files that have changed, unless they could not be restored', async () => {
    const { blobs, caches, forgetFolders, makeWork } = await openCaches();
    const job = jobWith([{ key: 'k', path: 'deps' }]);
    const storeFiles = async (...files: string[]) => {
      const work = await makeWork(randomUUID());
      await mkdir(join(work, 'deps'));
      for (const name of files) await writeFile(join(work, 'deps', name), name);
      return caches.store(job, work, 'succeeded');
    };
    const stored = [] as string[];
    const { putMany } = blobs;
    blobs.putMany = (some, options) => {
      for (const { kind, bytes } of some) if (kind === 'file') stored.push(Buffer.from(bytes).toString());
      return putMany(some, options);
    };
    await storeFiles('a');
    await storeFiles('a', 'b');
    await forgetFolders();
    expect(stored).toEqual(['a', 'b']);
    blobs.readMany = () => Promise.reject(new Fault('corrupt', 'lost'));
    await caches.restore(job, await makeWork('next'), never);
    vi.spyOn(blobs, 'putMany').mockRejectedValueOnce(new Fault('peerUnreachable', 'cut'));
    expect(await storeFiles('a', 'b')).toContain('cut');
    for (let run = 0; run < 2; run += 1) await storeFiles('a', 'b');
    expect(stored).toEqual(['a', 'b', 'a', 'b']);
  });

  it.each([
    ['member', [1, 0, 1]],
    ['worker', [1, 1, 1]],
  ] as const)('that are only written are sent completely by a %s: %j', async (role, expected) => {
    const { blobs, caches, makeWork } = await openCaches(role);
    vi.useFakeTimers({ toFake: ['Date'] });
    onTestFinished(() => void vi.useRealTimers());
    const puts = vi.spyOn(blobs, 'putMany');
    const sentFiles = [];
    for (const minutes of [0, 40, 40]) {
      vi.setSystemTime(Date.now() + minutes * 60_000);
      const work = await makeWork(randomUUID());
      await mkdir(join(work, 'deps'));
      await writeFile(join(work, 'deps/a'), 'a');
      puts.mockClear();
      await caches.store(jobWith([{ key: 'k', path: 'deps', mode: 'write' }]), work, 'succeeded');
      sentFiles.push(puts.mock.calls.flatMap(([some]) => some).filter(({ kind }) => kind === 'file').length);
    }
    expect(sentFiles).toEqual(expected);
  });

  it('come from a fallback of their project, which is protected exactly if they are', async () => {
    const { caches, makeWork } = await openCaches();
    const first = await makeWork('first');
    await mkdir(join(first, 'deps'));
    await writeFile(join(first, 'deps/a'), 'a');
    await caches.store(jobWith([{ key: 'deps-1', path: 'deps' }]), first, 'succeeded');
    const wanted = [{ key: 'deps-2', path: 'deps', fallback: ['x', 'deps-'] }];
    const same = await makeWork('same');
    const other = await makeWork('other');
    await caches.restore(jobWith(wanted), same, never);
    await caches.restore(jobWith(wanted, 'another'), other, never);
    for (const key of ['deps-2 (protected)', 'deps-2-protected (server)'])
      await caches.restore(jobWith(wanted.map((one) => ({ ...one, key }))), other, never);
    const main = await makeWork('main');
    await mkdir(join(main, 'deps'));
    await writeFile(join(main, 'deps/a'), 'a');
    await caches.store(jobWith([{ key: 'main (protected)', path: 'deps' }]), main, 'succeeded');
    await caches.restore(jobWith([{ key: 'branch', path: 'deps', fallback: ['main'] }]), other, never);
    expect(await readdir(same)).toEqual(['deps']);
    expect(await readdir(other)).toEqual([]);
  });

  it.each([
    ['succeeded', ['default', 'finished', 'succeeded']],
    ['failed', ['failed', 'finished']],
    ['cancelled', []],
    ['timedOut', []],
    ['lost', []],
  ] as const)('are stored after the outcome %s only if they ask for it', async (outcome, stored) => {
    const { caches, names, makeWork } = await openCaches();
    const work = await makeWork('work');
    const named = (['succeeded', 'failed', 'finished'] as const).map((on) => ({ key: on, path: on, on }));
    const all = [{ key: 'default', path: 'default' }, ...named];
    for (const { path } of all) {
      await mkdir(join(work, path));
      await writeFile(join(work, path, 'a'), 'a');
    }
    expect(await caches.store(jobWith(all), work, outcome)).toBeNull();
    expect(
      names()
        .map(({ name }) => name)
        .toSorted(),
    ).toEqual(stored);
  });

  it('are only read or only stored if the job says so', async () => {
    const { caches, names, makeWork } = await openCaches();
    const work = await makeWork('work');
    await mkdir(join(work, 'deps'));
    await writeFile(join(work, 'deps/a'), 'a');
    await caches.store(jobWith([{ key: 'k', path: 'deps', mode: 'read' }]), work, 'succeeded');
    expect(names()).toEqual([]);
    const writing = jobWith([{ key: 'k', path: 'deps', mode: 'write' }]);
    await caches.store(writing, work, 'succeeded');
    expect(names()).toHaveLength(1);
    const next = await makeWork('next');
    await caches.restore(writing, next, never);
    expect(await readdir(next)).toEqual([]);
  });

  it('are written to the state only when they have changed', async () => {
    const { caches, core, makeWork } = await openCaches();
    const job = jobWith([{ key: 'k', path: 'deps' }]);
    const changes = [];
    for (const text of ['a', 'a', 'b']) {
      const work = await makeWork(randomUUID());
      await mkdir(join(work, 'deps'));
      await writeFile(join(work, 'deps/a'), text);
      await caches.store(job, work, 'succeeded');
      changes.push(core.proposed.filter(({ kind }) => kind === 'changeNames').length);
    }
    expect(changes).toEqual([1, 1, 2]);
  });
});

describe('a job runs without a cache', () => {
  it.each(['empty', 'missing', 'a file', 'a link'])(
    'that is %s when it is to be stored, and reports that',
    async (what) => {
      const { caches, names, makeWork, logged } = await openCaches();
      const work = await makeWork('work');
      await mkdir(join(work, 'real'));
      await writeFile(join(work, 'real/a'), 'a');
      if (what === 'empty') await mkdir(join(work, 'deps'));
      if (what === 'a file') await writeFile(join(work, 'deps'), '');
      if (what === 'a link') await symlink('real', join(work, 'deps'));
      const problem = await caches.store(jobWith([{ key: 'k', path: 'deps' }]), work, 'succeeded');
      expect(problem).toBe('the cache k was not stored: the job has left no files in it');
      expect(names()).toEqual([]);
      expect(logged()).toContain('could not be stored');
    },
  );

  it('whose name the cluster does not accept, and stores the others', async () => {
    const { caches, core, names, makeWork } = await openCaches();
    const work = await makeWork('work');
    for (const path of ['a', 'b']) {
      await mkdir(join(work, path));
      await writeFile(join(work, path, 'file'), path);
    }
    const { propose } = core.state;
    core.state.propose = async (...request) => {
      core.state.propose = propose;
      throw new Fault('noLeader', `no leader for ${request.length} arguments`);
    };
    const problem = await caches.store(jobWith(['a', 'b'].map((path) => ({ key: path, path }))), work, 'succeeded');
    expect(problem).toMatch(/^the cache a was not stored: no leader/);
    expect(names().map(({ name }) => name)).toEqual(['b']);
  });

  it.each([
    ['that has lost a file', 'lost'],
    ['that is no folder', 'blob'],
    ['whose path is among the inputs', 'taken'],
    ['whose path leads through a link of the inputs', 'linked'],
  ])('%s, and leaves nothing of it', async (_what, kind) => {
    const { caches, core, fake, folder, forgetFolders, makeWork, logged } = await openCaches();
    const job = jobWith([{ key: 'k', path: 'deep/deps' }]);
    const first = await makeWork('first');
    const next = await makeWork('next');
    await mkdir(join(first, 'deep/deps'), { recursive: true });
    await writeFile(join(first, 'deep/deps/a'), 'cached');
    await caches.store(job, first, 'succeeded');
    await rm(first, { recursive: true });
    await forgetFolders();
    const outside = await makeWork('outside');
    if (kind === 'lost') fake.stored.delete(new FakeBlobs().add(Buffer.from('cached')));
    if (kind === 'blob') core.replica.local(changeNames([CACHE_SPACE, 'web', 'k']));
    if (kind === 'linked') await symlink(outside, join(next, 'deep'));
    if (kind === 'taken') {
      await mkdir(join(next, 'deep/deps'), { recursive: true });
      await writeFile(join(next, 'deep/deps/a'), 'input');
    }
    await caches.restore(job, next, never);
    expect(logged()).toContain('a job starts without a cache');
    expect(await readdir(outside)).toEqual([]);
    expect((await readdir(folder)).toSorted()).toEqual(['files', 'first.stored', 'next', 'outside']);
    if (kind === 'taken') expect(await readFile(join(next, 'deep/deps/a'), 'utf8')).toBe('input');
  });
});

describe('the spec of a job', () => {
  it.each([
    [{ key: 'k', path: '.' }, 'caches[0].path'],
    [{ key: 'k', path: '/root/.npm' }, 'caches[0].path'],
    [{ key: 'k', path: '../x' }, 'caches[0].path'],
    [{ key: '', path: 'x' }, 'caches[0].key'],
    [{ key: 'k', path: 'x', ttl: 'soon' }, 'caches[0].ttl'],
    [{ key: 'k', path: 'x', mode: 'never' }, 'caches[0].mode'],
    [{ key: 'k', path: 'x', mode: 'resident', keepTimes: true }, 'caches'],
  ])('cannot have the cache %j', (cache, field) => {
    const spec = { command: ['true'], caches: [cache] };
    expect(() => checkJobSpec(spec)).toThrow(expect.objectContaining({ details: { field } }));
  });

  it('cannot have two caches at one path', () => {
    const caches = ['a', './a/'].map((path) => ({ key: path, path }));
    expect(() => checkJobSpec({ command: ['true'], caches })).toThrow('must not list a path twice');
  });
});

describe('resident caches', () => {
  const cache = { key: 'k', path: 'deps', mode: 'resident' } as const;

  async function openMachine() {
    const machine = await openCaches('member', true);
    let jobs = 0;
    const begin = async (project = 'web', caches = machine.caches, spec: object = {}) => {
      const job = { ...jobWith([cache], project, spec), id: jobId((jobs += 1)) };
      const work = await machine.makeWork(job.id);
      const deps = join(work, 'deps');
      await caches.restore(job, work, never);
      await mkdir(deps, { recursive: true });
      const end = async (
        sizes: Record<string, number> = {},
        outcome: 'succeeded' | 'cancelled' | 'lost' | 'outOfMemory' = 'succeeded',
      ) => {
        for (const [name, bytes] of Object.entries(sizes)) await writeFile(join(deps, name), 'x'.repeat(bytes));
        return caches.store(job, work, outcome);
      };
      return { deps, files: (await readdir(deps)).toSorted(), end };
    };
    return { ...machine, begin };
  }

  it('pass from job to job of one project, also over a restart, and are stored only when they have grown', async () => {
    const { begin, names, start } = await openMachine();
    await (await begin()).end({ a: 100 });
    await (await begin()).end({ b: 10 });
    await (await begin()).end({ c: 100 }, 'cancelled');
    expect(names()).toMatchObject([{ bytes: 100 }]);
    const { caches } = await start();
    const jobs = [await begin('other', caches), await begin('web', caches), await begin('web', caches)];
    expect(jobs.map(({ files }) => files)).toEqual([[], ['a', 'b', 'c'], ['a']]);
    await jobs[1]?.end();
    expect(names()).toMatchObject([{ bytes: 210 }]);
  });

  it('lose what an attempt has written that ran out of memory', async () => {
    const { begin } = await openMachine();
    await (await begin()).end({ whole: 100 });
    await (await begin()).end({ half: 1 }, 'outOfMemory');
    expect((await begin()).files).toEqual(['whole']);
  });

  it('share no file with the blobs', async () => {
    const { begin } = await openMachine();
    await (await begin()).end({ large: 500_000 });
    const { deps } = await begin();
    expect((await lstat(join(deps, 'large'))).nlink).toBe(1);
  });

  it('share no file with the blobs of outputs, also if the cache is not stored', async () => {
    const { begin, caches } = await openMachine();
    await (await begin()).end({ large: 500_000 });
    const { deps, end } = await begin('web', caches, { outputs: ['deps/large'] });
    await link(join(deps, 'large'), join(deps, '..', 'blob'));
    await end();
    expect((await lstat(join((await begin()).deps, 'large'))).nlink).toBe(1);
  });

  it('share no file with the blobs of a cache inside them', async () => {
    const { begin, caches } = await openMachine();
    await (await begin()).end({ large: 500_000 });
    const { deps, end } = await begin('web', caches, { caches: [cache, { key: 'inner', path: 'deps/inner' }] });
    await mkdir(join(deps, 'inner'));
    await writeFile(join(deps, 'inner/large'), 'x'.repeat(100_000));
    await link(join(deps, 'inner/large'), join(deps, '..', 'blob'));
    await end();
    expect((await lstat(join((await begin()).deps, 'inner/large'))).nlink).toBe(1);
  });

  it('are not replaced by the folder of a job that had nothing to do', async () => {
    const { begin } = await openMachine();
    const busy = await begin();
    const idle = await begin();
    await writeFile(join(busy.deps, 'a'), 'x'.repeat(100));
    await busy.end();
    await idle.end({ b: 1 });
    expect((await begin()).files).toEqual(['a']);
    expect((await begin()).files).toEqual(['a']);
  });

  it('pass on the larger folder of two jobs that end together', async () => {
    const { begin } = await openMachine();
    const busy = await begin();
    const idle = await begin();
    await writeFile(join(busy.deps, 'a'), 'x'.repeat(100));
    await Promise.all([busy.end(), idle.end({ b: 1 })]);
    expect((await begin()).files).toEqual(['a']);
  });

  it('end with the stored cache', async () => {
    const { begin, core } = await openMachine();
    await (await begin()).end({ a: 100 });
    const running = await begin();
    const slow = await begin();
    const deleted = [{ space: CACHE_SPACE, project: 'web', name: 'k' }];
    core.replica.system({ kind: 'changeNames', set: [], deleted, owner: null });
    await running.end();
    const clean = await begin();
    expect(clean.files).toEqual([]);
    await clean.end({ b: 10 });
    await slow.end();
    expect((await begin()).files).toEqual(['b']);
  });

  it.each([{ isolation: 'process' }, { image: 'debian' }])('are copied from a sandbox to %j', async (other) => {
    const { begin, caches } = await openMachine();
    const inSandbox = () => begin('web', caches, { isolation: 'sandbox' });
    await (await inSandbox()).end({ a: 100 });
    await (await inSandbox()).end({ b: 1 });
    expect((await begin('web', caches, other)).files).toEqual(['a']);
    expect((await inSandbox()).files).toEqual(['a', 'b']);
  });

  it('are copied if other processes could still change them, or if they cannot be measured', async () => {
    const { begin, kept } = await openMachine();
    await (await begin()).end({ a: 100 });
    const { deps, end } = await begin();
    await (process.getuid?.() === 0 ? chown(deps, 65534, 65534) : mkdir(join(deps, 'closed'), { mode: 0o300 }));
    await end();
    expect(await readdir(kept)).toEqual([]);
  });

  it('survive neither a lost attempt nor a restart of the machine', async () => {
    const { begin, kept, start } = await openMachine();
    await (await begin()).end({ a: 100 });
    await (await begin()).end({ b: 1 }, 'lost');
    expect(await readdir(kept)).toEqual([]);
    await (await begin()).end({ c: 1 });
    const [name = ''] = await readdir(kept);
    await rename(join(kept, name), join(kept, name.replace(/-\d+\./, '-1.')));
    expect((await begin('web', (await start()).caches)).files).toEqual(['a']);
  });

  it('are neither links, nor behind links, nor too large', async () => {
    const { begin, kept } = await openMachine();
    await (await begin()).end({ a: 100 });
    const large = await begin();
    const linked = await begin();
    await rm(linked.deps, { recursive: true });
    await symlink(large.deps, linked.deps);
    await linked.end();
    await truncate(join(large.deps, 'a'), LIMITS.residentCacheBytes + 1);
    expect(await large.end()).toContain('residentCacheBytes');
    expect(await readdir(kept)).toEqual([]);
    expect(() => jobWith([{ ...cache, path: 'a/b' }])).toThrow('directly in the work folder');
  });

  it('leave a full machine, those of the largest project first, and expire', async () => {
    const { begin, kept, folders, room } = await openMachine();
    await (await begin('small')).end({ a: 100 });
    await (await begin('large')).end({ a: 500_000 });
    room.total = 1_000_000;
    await folders.trim(Date.now());
    expect(await readdir(kept)).toEqual([expect.stringContaining('-100-')]);
    await folders.trim(Date.now() + LIMITS.residentCacheTtlMs + 1);
    expect(await readdir(kept)).toEqual([]);
  });
});
