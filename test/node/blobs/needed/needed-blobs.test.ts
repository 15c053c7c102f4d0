import { pino } from 'pino';
import { describe, expect, it } from 'vitest';
import type { ContentNeed } from '../../../../node/blobs/needed/needs.ts';
import { BLOB_LIMITS, type BlobLimits } from '../../../../node/blobs/bytes/limits.ts';
import { NeededBlobs } from '../../../../node/blobs/needed/needed-blobs.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { type BlobName, type Digest, formatName } from '../../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../../src/content/cas/directory.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';

const treesOf = (trees: readonly string[], some: Partial<ContentNeed> = {}): ContentNeed[] =>
  trees.map((digest) => ({ project: 'a', use: 'inputs', content: 'tree', digest, ...some }));
const blobsOf = (...blobs: readonly Digest[]): ContentNeed[] =>
  treesOf(blobs.map(formatName), { use: 'names', content: 'blob' });
const textOf = (text: string): Digest => digestOf(Buffer.from(text));

/** Folders in memory that record how often each was read. */
class Folders {
  readonly stored = new Map<string, Uint8Array>();
  readonly reads: string[] = [];
  away = false;

  add(
    files: readonly (string | Digest)[],
    folders: readonly Digest[] = [],
    where: 'here' | 'nowhere' = 'here',
  ): Digest {
    const bytes = encodeDirectory({
      files: files.map((file, at) => {
        const digest = typeof file === 'string' ? textOf(file) : file;
        return { name: `file${at}`, digest, executable: false, mode: null };
      }),
      directories: folders.map((digest, at) => ({ name: `folder${at}`, digest })),
      symlinks: [],
    });
    const digest = digestOf(bytes);
    if (where === 'here') this.stored.set(digest.hash, bytes);
    return digest;
  }

  async read({ hash }: BlobName): Promise<Uint8Array> {
    this.reads.push(hash);
    if (this.away) throw new Fault('peerUnreachable', 'a member is unreachable');
    const bytes = this.stored.get(hash);
    if (bytes === undefined) throw new Rejection('notFound', 'no member has it');
    return bytes;
  }
}

function setUp(limits: Partial<BlobLimits> = {}, space = 1e9) {
  const folders = new Folders();
  const clock = { now: 0 };
  const needed = new NeededBlobs(
    {
      read: (name) => folders.read(name),
      stat: async () => ({ size: 5 }),
      space: () => space,
      logger: pino({ level: 'silent' }),
      clock: () => clock.now,
    },
    { ...BLOB_LIMITS, ...limits },
  );
  return { folders, clock, needed, has: (blob: Digest) => needed.has(blob, blob.size) };
}

describe('what jobs need', () => {
  it('is everything in their trees and nothing else', async () => {
    const { folders, needed, has } = setUp();
    const inner = folders.add(['deep']);
    const root = folders.add(['top'], [inner]);
    needed.change({ kind: 'all', needed: treesOf([formatName(root)]) });
    expect(await needed.mark()).toBe(true);
    for (const name of [root, inner, textOf('top'), textOf('deep')]) expect(has(name)).toBe(true);
    for (let number = 0; number < 1000; number += 1) expect(has(textOf(`other ${number}`))).toBe(false);
  });

  it('is unknown before the first report, and while a folder cannot be read', async () => {
    const { folders, needed, has } = setUp();
    expect(await needed.mark()).toBe(false);
    const root = folders.add(['top'], [folders.add(['deep'])]);
    needed.change({ kind: 'all', needed: treesOf([formatName(root)]) });
    folders.away = true;
    expect(await needed.mark()).toBe(false);
    folders.away = false;
    expect(await needed.mark()).toBe(true);
    expect(has(textOf('deep'))).toBe(true);
  });

  it('is read once, although many trees contain the same folder repeatedly', async () => {
    const { folders, needed, has } = setUp();
    let folder = folders.add(['leaf']);
    for (let depth = 0; depth < 60; depth += 1) folder = folders.add([], [folder, folder]);
    const trees = [folder, folders.add(['a'], [folder]), folders.add(['b'], [folder])].map(formatName);
    needed.change({ kind: 'all', needed: treesOf(trees) });
    expect(await needed.mark()).toBe(true);
    expect(await needed.mark()).toBe(true);
    expect(folders.reads).toHaveLength(63);
    expect(has(textOf('leaf'))).toBe(true);
  });

  it('grows immediately, and shrinks when space is required', async () => {
    const { folders, needed, has } = setUp();
    const [one, other] = [folders.add(['one']), folders.add(['other'])].map(formatName) as [string, string];
    needed.change({ kind: 'all', needed: treesOf([one]) });
    await needed.mark();
    needed.change({ kind: 'some', added: treesOf([other]), dropped: treesOf([one]) });
    await needed.mark();
    expect(has(textOf('one'))).toBe(true);
    expect(has(textOf('other'))).toBe(true);
    expect(needed.forgetStale()).toBe(true);
    await needed.mark();
    expect(has(textOf('one'))).toBe(false);
    expect(has(textOf('other'))).toBe(true);
    expect(needed.forgetStale()).toBe(false);
  });

  it('does not include the trees of jobs that ended before space was required', async () => {
    const { folders, needed, has } = setUp();
    needed.change({ kind: 'all', needed: treesOf([]) });
    const shared = folders.add(['shared']);
    const kept = folders.add(['kept'], [shared]);
    needed.change({ kind: 'some', added: treesOf([kept, shared].map(formatName)), dropped: treesOf([]) });
    for (let job = 0; job < 100; job += 1) {
      const tree = formatName(folders.add([`file${job}`]));
      needed.change({ kind: 'some', added: treesOf([tree]), dropped: treesOf([]) });
      needed.change({ kind: 'some', added: treesOf([]), dropped: treesOf([tree]) });
    }
    needed.change({ kind: 'some', added: treesOf([]), dropped: treesOf([formatName(shared)]) });
    expect(await needed.mark()).toBe(true);
    expect(folders.reads).toEqual([kept.hash, shared.hash]);
    expect(has(textOf('shared'))).toBe(true);
  });

  it('may be uploaded later: a missing folder is looked up again after a while', async () => {
    const { folders, clock, needed, has } = setUp({ neededRetryMs: 100 });
    const late = folders.add(['late'], [], 'nowhere');
    needed.change({ kind: 'all', needed: treesOf([formatName(folders.add([], [late]))]) });
    expect(await needed.mark()).toBe(true);
    expect(has(textOf('late'))).toBe(false);
    folders.add(['late']);
    clock.now = 100;
    await needed.mark();
    expect(has(textOf('late'))).toBe(true);
  });

  it('includes single blobs, of which none is read', async () => {
    const { folders, needed, has } = setUp();
    const layer = textOf('layer');
    const other = textOf('other');
    needed.change({ kind: 'all', needed: blobsOf(layer) });
    await needed.mark();
    expect(has(layer)).toBe(true);
    expect(has(other)).toBe(false);
    expect(folders.reads).toEqual([]);
    const none = treesOf([]);
    needed.change({ kind: 'some', added: blobsOf(other), dropped: none });
    needed.change({ kind: 'some', added: none, dropped: blobsOf(layer) });
    await needed.mark();
    expect(has(layer)).toBe(true);
    expect(has(other)).toBe(true);
    expect(needed.forgetStale()).toBe(true);
    await needed.mark();
    expect(has(layer)).toBe(false);
    expect(has(other)).toBe(true);
  });

  it('is unknown while there are too many folders', async () => {
    const { folders, needed } = setUp({ neededFolders: 8 });
    const trees = Array.from({ length: 20 }, (_, at) => formatName(folders.add([`file${at}`])));
    const needs = trees.flatMap((tree, at) => treesOf([tree], { project: `p${at}` }));
    needed.change({ kind: 'all', needed: needs });
    expect(await needed.mark()).toBe(false);
    needed.change({ kind: 'some', added: [], dropped: needs.slice(2) });
    expect(await needed.mark()).toBe(true);
  });
});

describe('what a project keeps', () => {
  const MB = 1_000_000;
  const file = (text: string, size = MB): Digest => ({ ...textOf(text), size });
  const all = (...needed: readonly ContentNeed[]) => ({ kind: 'all', needed }) as const;
  const inputs = (tree: Digest, project = 'a') => treesOf([formatName(tree)], { project });

  it('counts a file once, whatever the number of its trees, and is exact after a drop', async () => {
    const { folders, needed } = setUp();
    const one = folders.add([file('tool'), file('one')]);
    const other = folders.add([file('tool'), file('other')]);
    needed.change(all(...inputs(one), ...inputs(other), ...inputs(one, 'a/web'), ...inputs(one, 'b'), ...blobsOf(one)));
    const sizes = { a: 3 * MB + one.size + other.size, 'a/web': 2 * MB + one.size };
    const size = await needed.measure('a/web', 'all');
    expect(Object.fromEntries(size.inputs)).toEqual(sizes);
    expect(size.bytes).toEqual(sizes.a + sizes['a/web'] + 5);
    needed.change({ kind: 'some', added: [], dropped: inputs(other) });
    expect((await needed.measure('a', 'exactJobs')).inputs.get('a')).toBe(2 * MB + one.size);
  });

  describe('in a chain of jobs', () => {
    function setUpChain(space?: number) {
      const parts = setUp({}, space);
      const { needed } = parts;
      needed.change(all());
      const submit = (tree: Digest) => needed.change({ kind: 'some', added: inputs(tree), dropped: [] });
      const end = (tree: Digest) => needed.change({ kind: 'some', added: [], dropped: inputs(tree) });
      const run = async (tree: Digest): Promise<number> => {
        submit(tree);
        const { bytes } = await needed.measure('a', 'jobs');
        end(tree);
        return bytes;
      };
      return { ...parts, submit, run };
    }

    it('is measured without reading shared folders again, until the project has been idle for long', async () => {
      const { folders, clock, run } = setUpChain();
      const tools = folders.add([file('tool')]);
      const readsOfTools = () => folders.reads.filter((hash) => hash === tools.hash).length;
      for (const source of ['1', '2', '3']) expect(await run(folders.add([source], [tools]))).toBeGreaterThan(MB);
      expect(readsOfTools()).toBe(1);
      clock.now += BLOB_LIMITS.neededIdleMs;
      await run(folders.add([], [], 'nowhere'));
      await run(folders.add(['4'], [tools]));
      expect(readsOfTools()).toBe(2);
    });

    it('includes shared folders again after their marks were cleared', async () => {
      const { folders, needed, has, submit, run } = setUpChain();
      const tools = folders.add([file('tool')]);
      await run(folders.add(['1'], [tools]));
      expect(needed.forgetStale()).toBe(true);
      submit(folders.add(['2'], [tools]));
      await needed.mark();
      expect(has(file('tool'))).toBe(true);
    });

    it('includes the trees of a new job although those of ended jobs would fill the share', async () => {
      const { folders, needed, has, submit, run } = setUpChain(3 * MB);
      await run(folders.add([file('earlier')]));
      submit(folders.add([file('later')]));
      await needed.mark();
      expect(has(file('later'))).toBe(true);
    });

    it('includes the trees of a new job right after the project was over its share', async () => {
      const { folders, needed, has, submit, run } = setUpChain(3 * MB);
      await run(folders.add([file('earlier')]));
      const tooMuch = ['a/web', 'a/ops'].flatMap((project) => inputs(folders.add([file(project)]), project));
      needed.change({ kind: 'some', added: [...blobsOf(textOf('layer')), ...tooMuch], dropped: [] });
      await needed.mark();
      needed.change({ kind: 'some', added: [], dropped: tooMuch });
      submit(folders.add([file('later')]));
      await needed.mark();
      expect(has(file('later'))).toBe(true);
    });

    it('includes a folder at once that was missing for the previous job', async () => {
      const { folders, run } = setUpChain();
      const root = folders.add([], [folders.add([file('late')], [], 'nowhere')]);
      await run(root);
      folders.add([file('late')]);
      expect(await run(root)).toBeGreaterThan(MB);
    });
  });

  it('does not include a file that is larger than its folder declares', async () => {
    const { folders, needed, has } = setUp();
    needed.change(all(...inputs(folders.add([file('large', 1)]))));
    await needed.mark();
    const sizes = [1, MB, 1 + BLOB_LIMITS.neededMarksBytes * 8];
    expect(sizes.map((size) => has(file('large', size)))).toEqual([true, false, false]);
  });

  it.each([
    ['its share', { space: 5 * MB, quota: Infinity }],
    ['its quota', { space: 100 * MB, quota: 2.5 * MB }],
  ])('ends at %s with its newest trees, which stay as soon as they fit', async (_, { space, quota }) => {
    const { folders, clock, needed, has } = setUp({}, space);
    const tree = (name: string) => folders.add([file(name)]);
    needed.change({ kind: 'limits', limits: { quotas: new Map([['a', quota]]), exempt: 'none' } });
    needed.change(all(...['1', '2', '3'].flatMap((name) => inputs(tree(name))), ...inputs(tree('4'), 'b')));
    await needed.mark();
    expect(['1', '2', '3', '4'].map((name) => has(file(name)))).toEqual([true, true, false, true]);
    needed.change({ kind: 'some', added: [], dropped: inputs(tree('1')) });
    clock.now += BLOB_LIMITS.neededRetryMs;
    await needed.mark();
    expect(has(file('3'))).toBe(true);
  });

  it('is not limited for names, nor in a cluster without teams', async () => {
    const { folders, needed, has } = setUp({}, 2);
    needed.change({ kind: 'limits', limits: { quotas: new Map(), exempt: 'all' } });
    needed.change(all(...blobsOf(textOf('layer')), ...inputs(folders.add([file('input')]), 'b')));
    await needed.mark();
    expect(has(textOf('layer'))).toBe(true);
    expect(has(file('input'))).toBe(true);
  });

  it('does not stop all eviction by the number of its folders', async () => {
    const { folders, needed, has } = setUp({ neededFolders: 8, projectFolders: 4 });
    const trees = Array.from({ length: 20 }, (_, at) => formatName(folders.add([`file${at}`])));
    needed.change(all(...treesOf(trees), ...inputs(folders.add(['other']), 'b')));
    expect(await needed.mark()).toBe(true);
    expect(has(textOf('other'))).toBe(true);
    expect(await needed.measure('a', 'jobs')).toMatchObject({ hasTooManyEntries: true });
  });

  it.each([
    ['of their project', { projectFolders: 4 }],
    ['of all projects', { neededFolders: 4 }],
  ])('names the sources that exceed the folders %s', async (_whose, limits) => {
    const { folders, needed } = setUp(limits);
    const trees = Array.from({ length: 5 }, (_, at) => formatName(folders.add([`file${at}`])));
    const cache = treesOf(trees.slice(0, 1), { project: 'b', use: 'caches' });
    needed.change(all(...cache, ...treesOf(trees.slice(0, 3), { use: 'sources' })));
    await needed.mark();
    expect(needed.crowding()).toEqual([]);
    needed.change({ kind: 'some', added: treesOf(trees.slice(3), { use: 'sources' }), dropped: [] });
    await needed.mark();
    expect(needed.crowding()).toEqual([{ project: 'a', kind: 'sources' }]);
  });

  it('measures the names that its jobs can pin apart from its share', async () => {
    const { needed } = setUp();
    const uses = ['names', 'caches', 'testResults', 'replacedImages'] as const;
    needed.change(all(...uses.flatMap((use) => treesOf([formatName(textOf(use))], { use, content: 'blob' }))));
    expect(await needed.measure('a', 'exact')).toMatchObject({ bytes: 5, pinnableBytes: 10 });
  });

  it('counts the layers that replaced images share with tagged ones only once', async () => {
    const { needed } = setUp({}, 30);
    const layers = (use: 'names' | 'replacedImages', ...texts: readonly string[]) =>
      treesOf(
        texts.map((text) => formatName(textOf(text))),
        { use, content: 'blob' },
      );
    needed.change(all(...layers('names', 'base', 'new'), ...layers('replacedImages', 'base', 'old', 'older')));
    expect(await needed.measure('a', 'exact')).toMatchObject({ bytes: 10, pinnableBytes: 10, share: 15 });
    expect(needed.parts()).toContainEqual({ project: 'a', use: 'replacedImages', bytes: 10, partAboveShare: 1 / 2 });
  });

  describe('with a layer that other projects have too', () => {
    const layersOf = (project: string, use: 'names' | 'replacedImages', ...texts: readonly string[]): ContentNeed[] =>
      blobsOf(...texts.map(textOf)).map((need) => ({ ...need, project, use }));

    it('counts it once for all its subprojects, until the last has dropped it', async () => {
      const { needed } = setUp();
      const web = layersOf('a/web', 'names', 'base', 'web');
      const api = layersOf('a/api', 'names', 'base', 'api');
      needed.change(all(...web, ...api));
      expect((await needed.measure('a', 'exact')).bytes).toBe(15);
      needed.change({ kind: 'some', added: [], dropped: web });
      expect((await needed.measure('a', 'exact')).bytes).toBe(10);
      needed.change({ kind: 'some', added: [], dropped: api });
      expect((await needed.measure('a', 'exact')).bytes).toBe(0);
    });

    it('counts it in its share, while the store counts it once', async () => {
      const { needed } = setUp();
      needed.change(all(...['a/web', 'a/api', 'b', 'c', 'd'].flatMap((project) => layersOf(project, 'names', 'base'))));
      expect((await needed.measureAll('exact'))?.shares.get('b')?.used).toBe(5);
      expect(needed.keptBytes).toBe(5);
      expect(needed.parts().map(({ bytes }) => bytes)).toEqual([1, 1, 1, 1, 1]);
    });

    it('does not offer it as space that its replaced images could free', async () => {
      const { needed } = setUp();
      needed.change(all(...layersOf('a', 'replacedImages', 'base', 'old'), ...layersOf('b', 'names', 'base')));
      await needed.mark();
      expect(needed.parts()).toContainEqual({ project: 'a', use: 'replacedImages', bytes: 5, partAboveShare: 0 });
    });
  });

  it('leaves the rest of its share for its uploads', async () => {
    const { folders, needed } = setUp({}, 10 * MB);
    needed.change(all(...inputs(folders.add([file('input', 3 * MB)]))));
    await needed.expectShare('a', 0.19);
    await needed.expectShare('b', 0.5);
    await expect(needed.expectShare('a', 0.2)).rejects.toMatchObject({ code: 'storageFull' });
  });
});

describe('a tree that is being stored', () => {
  it('is needed until every upload of it has ended', () => {
    const { needed, has } = setUp();
    const blob = textOf('output');
    const first = needed.arriving.protect([blob], 100);
    const second = needed.arriving.protect([blob], 100);
    first[Symbol.dispose]();
    expect(has(blob)).toBe(true);
    second[Symbol.dispose]();
    expect(has(blob)).toBe(false);
  });

  it('is not needed if such trees would take more than half of the store', () => {
    const { needed, has } = setUp();
    using _first = needed.arriving.protect([textOf('first')], 20);
    using _second = needed.arriving.protect([textOf('second')], 20);
    expect(has(textOf('first'))).toBe(true);
    expect(has(textOf('second'))).toBe(false);
  });
});
