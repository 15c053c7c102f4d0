import {
  chmodSync,
  existsSync,
  linkSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { JobTreesOptions, LoanTerms, TreeBlobs, TreePart } from '../../../../../node/blobs/api/job-trees.ts';
import { MIN_LENT_INPUTS } from '../../../../../node/worker/trees/inputs/input-loans.ts';
import { DiskJobTrees } from '../../../../../node/worker/trees/job-trees.ts';
import { readDirectory, readListed } from '../../../../../node/blobs/trees/read-directory.ts';
import { singleChunk } from '../../../../../node/platform/streams/single-chunk.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import type { BlobName, Digest } from '../../../../../src/content/cas/digest.ts';
import { buildTree, type TreeEntry } from '../../../../../src/content/cas/tree.ts';
import { digestOf } from '../../../../support/digest-of.ts';
import { randomRuns } from '../../../../support/random-runs.ts';
import { ballast, type ModelEntry, type ModelFolder, RELATED_TREES } from '../../../../support/random-trees.ts';
import { makeTempFolder } from '../../../../support/temp-folder.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

type Sharing = LoanTerms['sharing'];

const never = new AbortController().signal;
const BALLAST = ballast(MIN_LENT_INPUTS.entries);
const file = (text: string): ModelEntry => ({ kind: 'file', text, mode: 0o644 });
const folder = (entries: ModelFolder): ModelEntry => ({ kind: 'folder', entries });

/** A package with files that no other one has. */
function packageOf(name: string): ModelEntry {
  return folder(Object.fromEntries(Array.from({ length: 10 }, (_, at) => [`f${at}`, file(`${name} ${at}`)])));
}

/** A machine with the blobs of a cluster in memory. */
class Machine {
  readonly stored = new Map<string, Uint8Array>();
  /** The number of files and folders that were read. */
  reads = 0;
  /** Each read after this many fails. */
  readsLeft = Infinity;
  trees!: DiskJobTrees;
  readonly root: string;
  #loans = 0;

  constructor(root: string) {
    this.root = root;
  }

  static async start(options: Partial<JobTreesOptions> = {}): Promise<Machine> {
    const temp = await makeTempFolder('loans');
    onTestFinished(() => temp.remove());
    const machine = new Machine(temp.path);
    await machine.restart(options);
    return machine;
  }

  async restart(options: Partial<JobTreesOptions> = {}): Promise<void> {
    const open = async ({ hash }: BlobName) => {
      this.reads += 1;
      const bytes = (this.readsLeft -= 1) < 0 ? undefined : this.stored.get(hash);
      if (bytes === undefined) throw new Rejection('notFound', 'no such blob');
      return { size: bytes.length, stream: singleChunk(bytes) };
    };
    const blobs: TreeBlobs = {
      open,
      readFolder: (name) => readDirectory({ open }, name),
      readMany: (digests) => Promise.all(digests.map((digest) => readListed({ open }, digest))),
      putMany: () => expect.unreachable(),
      putFile: () => expect.unreachable(),
      checkDisk: async () => {},
    };
    // Without its own space, the machine would keep no folder on a disk that is nearly full.
    const usual = { filesFolder: join(this.root, 'inputs'), filesBytes: 2 ** 30, spaceBytes: 2 ** 31, outputBytes: 0 };
    this.trees = await DiskJobTrees.open(blobs, { ...usual, ...options });
  }

  store(tree: ModelFolder): Digest {
    const put = (bytes: Uint8Array): Digest => {
      this.stored.set(digestOf(bytes).hash, bytes);
      return digestOf(bytes);
    };
    const entriesOf = (entries: ModelFolder, parent: string): TreeEntry[] =>
      Object.entries(entries).flatMap(([name, entry]): TreeEntry[] => {
        const path = parent + name;
        if (entry.kind === 'folder') return [{ kind: 'directory', path }, ...entriesOf(entry.entries, `${path}/`)];
        if (entry.kind === 'link') return [{ kind: 'symlink', path, target: entry.target }];
        const mode = entry.mode === 0o600 ? entry.mode : null;
        return [{ kind: 'file', path, digest: put(Buffer.from(entry.text)), executable: entry.mode === 0o755, mode }];
      });
    return buildTree(entriesOf(tree, ''), put).root;
  }

  async lendParts(parts: readonly TreePart[], sharing: Sharing = 'own', borrowers = 'team') {
    const loan = `job-${(this.#loans += 1)}`;
    const path = join(this.root, loan);
    const isLent = await this.trees.lendInputs(parts, path, never, { loan, borrowers, sharing, owner: null });
    return { path, isLent, giveBack: () => this.trees.takeBackInputs(loan, path) };
  }

  lend(tree: ModelFolder, sharing?: Sharing, borrowers?: string) {
    return this.lendParts([{ root: this.store({ ...tree, ballast: BALLAST }), at: '' }], sharing, borrowers);
  }

  /** Runs a job. @returns the inode of each of its files, which stays the same while the file is kept */
  async run(tree: ModelFolder, ...paths: readonly string[]): Promise<readonly string[]> {
    const { path, giveBack } = await this.lend(tree);
    expect(readModel(path)).toEqual({ ...tree, ballast: BALLAST });
    const files = paths.map((one) => lstatSync(join(path, one), { bigint: true }));
    await giveBack();
    return files.map(({ ino, birthtimeNs }) => `${ino} ${birthtimeNs}`);
  }

  get keptFolders(): readonly string[] {
    const kept = join(this.root, 'inputs-kept');
    return existsSync(kept) ? readdirSync(kept) : [];
  }
}

function readModel(path: string, writeBit = 0): ModelFolder {
  const read = (inner: string): ModelEntry => {
    const stats = lstatSync(inner);
    if (stats.isDirectory()) return folder(readModel(inner, writeBit));
    if (stats.isSymbolicLink()) return { kind: 'link', target: readlinkSync(inner) };
    expect(stats.mode & 0o222).toBe(writeBit);
    return { kind: 'file', text: readFileSync(inner, 'utf8'), mode: (stats.mode & 0o777) | 0o200 };
  };
  return Object.fromEntries(readdirSync(path).map((name) => [name, read(join(path, name))]));
}

it('each job gets exactly its tree, whatever came before', async () => {
  const step = fc.record({
    tree: fc.nat(),
    further: fc.option(fc.nat()),
    sharing: fc.constantFrom<Sharing>('own', 'own', 'own', 'writable'),
    end: fc.constantFrom('returns', 'returns', 'returns', 'overlaps', 'failsEarly', 'isChangedAndLost', 'crashes'),
    reads: fc.nat(6),
  });
  await fc.assert(
    fc.property(RELATED_TREES, fc.array(step, { minLength: 8, maxLength: 12 }), async (trees, steps) => {
      const machine = await Machine.start();
      let running: (() => Promise<void>)[] = [];
      for (const { tree, further, sharing, end, reads } of steps) {
        const main = { ...trees[tree % trees.length], ballast: BALLAST };
        const other = further === null ? null : (trees[further % trees.length] ?? {});
        const parts = [{ root: machine.store(main), at: '' }];
        if (other !== null) parts.push({ root: machine.store(other), at: 'of/another' });

        machine.readsLeft = end === 'failsEarly' ? reads : Infinity;
        const loan = await machine.lendParts(parts, sharing).catch((error: unknown) => {
          expect(end).toBe('failsEarly');
          expect(error).toMatchObject({ code: 'notFound' });
          return null;
        });
        if (loan === null) continue;
        const wanted = other === null ? main : { ...main, of: folder({ another: folder(other) }) };
        expect(readModel(loan.path, sharing === 'writable' ? 0o200 : 0)).toEqual(wanted);

        if (end === 'isChangedAndLost') writeFileSync(join(loan.path, 'left'), '');
        else running.push(loan.giveBack);
        if (end === 'overlaps') continue;
        for (const giveBack of running) await giveBack();
        running = [];
        if (end === 'crashes') await machine.restart();
      }
    }),
    { numRuns: randomRuns(10) },
  );
});

it('each job gets the time that it asks for, also on kept files', async () => {
  const machine = await Machine.start();
  const parts = [{ root: machine.store({ src: folder({ main: file('1') }), ballast: BALLAST }), at: '' }];
  const births: bigint[] = [];
  for (const [at, isDated] of [true, true, false].entries()) {
    const start = Date.now();
    const loan = `job-${at}`;
    const path = join(machine.root, loan);
    await machine.trees.lendInputs(parts, path, never, { loan, borrowers: '', sharing: 'own', owner: null, isDated });
    const { mtimeMs, birthtimeNs } = lstatSync(join(path, 'src/main'), { bigint: true });
    if (isDated) expect(Number(mtimeMs)).toBeGreaterThanOrEqual(start - 1);
    else expect(Number(mtimeMs)).toBe(Date.UTC(2000, 0));
    births.push(birthtimeNs);
    await machine.trees.takeBackInputs(loan, path);
  }
  expect(births[1]).toBe(births[0]);
});

it('the folders of a cache are as old as its files', async () => {
  const machine = await Machine.start();
  const cache = join(machine.root, 'cache');
  const parts = [{ root: machine.store({ deps: folder({ main: file('1') }) }), at: '' }];
  await machine.trees.materialise(parts, cache, never, 'cache');
  for (const path of ['.', 'deps', 'deps/main']) expect(lstatSync(join(cache, path)).mtimeMs).toBe(Date.UTC(1999, 0));
});

it('inputs beside a cache are newer than all in it, and a second older than what the job writes', async () => {
  const machine = await Machine.start();
  const work = join(machine.root, 'work');
  await machine.trees.materialise(
    [{ root: machine.store({ src: folder({ main: file('1') }) }), at: '' }],
    work,
    never,
    'own',
  );
  mkdirSync(join(work, 'src/cache'));
  mkdirSync(join(work, 'deps/cache'), { recursive: true });
  writeFileSync(join(work, 'src/cache/result'), '');
  utimesSync(join(work, 'src/cache/result'), 1_500_000_000, 1_500_000_000);
  await machine.trees.dateInputs(work, ['src/cache', 'deps/cache']);
  writeFileSync(join(work, 'written'), '');
  const secondOf = (path: string) => Math.floor(lstatSync(join(work, path)).mtimeMs / 1000);
  expect(['deps', 'src/cache/result'].map(secondOf)).toEqual([Date.UTC(1999, 0) / 1000, 1_500_000_000]);
  for (const input of ['src', 'src/main']) expect(secondOf(input)).toBeGreaterThan(1_500_000_000);
  expect(secondOf('written')).toBeGreaterThan(secondOf('src/main'));
});

describe('the work for a job follows what has changed', () => {
  const packages = (...names: readonly string[]) => ({
    packages: folder(Object.fromEntries(names.map((name) => [name, packageOf(name)]))),
  });

  it('it reads only the folders on the way to a changed file, and that file', async () => {
    const machine = await Machine.start();
    const many = packages(...Array.from({ length: 20 }, (_, at) => `p${at}`));
    const before = await machine.run({ ...many, src: folder({ main: file('1'), same: file('same') }) }, 'src/same');
    machine.reads = 0;
    const after = await machine.run({ ...many, src: folder({ main: file('2'), same: file('same') }) }, 'src/same');
    // Without the cache of folders that a node has, each of the two is read three times.
    expect(after).toEqual(before);
    expect(machine.reads).toEqual(2 * 3 + 1);
  });

  it('a folder that one job lacks is there for the next, also at another path', async () => {
    const machine = await Machine.start();
    const first = await machine.run(packages('a', 'b'), 'packages/a/f0', 'packages/b/f0');
    await machine.run(packages('c'));
    const moved = { ...packages('a'), other: packageOf('b') };
    expect(await machine.run(moved, 'packages/a/f0', 'other/f0')).toEqual(first);
  });

  it('two versions of a toolchain at one path do not replace each other', async () => {
    const machine = await Machine.start();
    const one = { tools: packageOf('one') };
    const two = { tools: packageOf('two') };
    const first = [await machine.run(one, 'tools/f0'), await machine.run(two, 'tools/f0')];
    expect([await machine.run(one, 'tools/f0'), await machine.run(two, 'tools/f0')]).toEqual(first);
  });

  it('small inputs are not kept', async () => {
    const machine = await Machine.start();
    const { path, isLent } = await machine.lendParts([{ root: machine.store({ a: file('a') }), at: '' }]);
    expect(isLent).toBe(false);
    expect(readModel(path)).toEqual({ a: file('a') });
    expect(machine.keptFolders).toEqual([]);
  });
});

describe('what a job has done to its folder', () => {
  const tree = {
    a: folder({ same: file('first'), deep: folder({ x: file('x') }) }),
    b: folder({ same: file('other'), link: { kind: 'link', target: 'same' } }),
  } as const;
  const CHANGES: Record<string, (at: (path: string) => string) => void> = {
    'a write that keeps the size, mode and time': (at) => {
      const { mode, mtime } = lstatSync(at('a/same'));
      chmodSync(at('a/same'), 0o644);
      writeFileSync(at('a/same'), 'wrong');
      chmodSync(at('a/same'), mode);
      utimesSync(at('a/same'), mtime, mtime);
    },
    'folders that have changed places': (at) => {
      renameSync(at('a'), at('c'));
      renameSync(at('b'), at('a'));
      renameSync(at('c'), at('b'));
    },
    'a link in place of a folder': (at) => {
      renameSync(at('a/deep'), at('elsewhere'));
      symlinkSync('../elsewhere', at('a/deep'));
    },
    'a folder in place of a file': (at) => {
      rmSync(at('b/same'));
      mkdirSync(at('b/same'));
    },
    'another target of a link': (at) => {
      rmSync(at('b/link'));
      symlinkSync('none', at('b/link'));
    },
    'a flood of new files': (at) => {
      for (let count = 0; count < 2000; count += 1) writeFileSync(at(`a/deep/${String(count).padEnd(200, '-')}`), '');
    },
    'new entries, in folders without permissions': (at) => {
      mkdirSync(at('a/deep/new'), 0o500);
      writeFileSync(Buffer.concat([Buffer.from(at('b/name')), Buffer.of(0xff)]), '');
      chmodSync(at('a/deep'), 0);
    },
  };

  it.each(Object.entries(CHANGES))('is undone: %s', async (_, change) => {
    const machine = await Machine.start();
    const first = await machine.lend(tree);
    const inodeOfBallast = (root: string) => lstatSync(join(root, 'ballast')).ino;
    const before = { ballast: inodeOfBallast(first.path), mode: lstatSync(join(first.path, 'a/deep')).mode };
    change((path) => join(first.path, path));
    await first.giveBack();
    const { path } = await machine.lend(tree);
    expect(readModel(path)).toEqual({ ...tree, ballast: BALLAST });
    expect({ ballast: inodeOfBallast(path), mode: lstatSync(join(path, 'a/deep')).mode }).toEqual(before);
  });

  it('does not leave the time that it has given to a folder', async () => {
    const machine = await Machine.start();
    const first = await machine.lend(tree);
    utimesSync(join(first.path, 'a'), 1, 1);
    await first.giveBack();
    expect(lstatSync(join((await machine.lend(tree)).path, 'a')).mtimeMs).toBeGreaterThan(1000);
  });

  it('does not decide which of two folders is newer, or make a folder look old', async () => {
    const machine = await Machine.start();
    const tree = { docs: packageOf('docs'), src: packageOf('src') };
    const first = await machine.lend(tree);
    writeFileSync(join(first.path, 'docs/new'), '');
    await first.giveBack();
    const began = Date.now();
    const { path } = await machine.lend(tree);
    const docsTime = lstatSync(join(path, 'docs')).mtimeMs;
    expect(docsTime).toBeGreaterThan(began - 1);
    expect(lstatSync(join(path, 'src')).mtimeMs).toBeGreaterThan(docsTime);
  });

  it('is dated in the same order if writable inputs are too small to be kept', async () => {
    const machine = await Machine.start();
    const root = machine.store({ docs: packageOf('docs'), src: folder({}) });
    const { path } = await machine.lendParts([{ root, at: 'build' }], 'writable');
    const timeOf = (inner: string) => lstatSync(join(path, inner)).mtimeMs;
    expect(timeOf('build/docs')).toBeGreaterThan(timeOf('build'));
    expect(timeOf('build/src')).toBeGreaterThan(timeOf('build/docs'));
  });

  it('leaves no hard link that leads out of it', async () => {
    const machine = await Machine.start();
    const first = await machine.lend(tree);
    linkSync(join(first.path, 'a/same'), join(machine.root, 'outside'));
    await first.giveBack();
    expect(lstatSync(join((await machine.lend(tree)).path, 'a/same')).nlink).toBe(1);
  });
});

it('a folder that has lost files while it was idle is not lent', async () => {
  const machine = await Machine.start();
  const tree = { input: file('original') };
  await machine.run(tree);
  rmSync(join(machine.root, 'inputs-kept', machine.keptFolders[0]!, 'input'));
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 60_000 });
  onTestFinished(() => void vi.useRealTimers());
  await machine.run(tree);
});

it('jobs that wait together for returned folders get one each', async () => {
  const machine = await Machine.start();
  const tree = { a: file('a') };
  const both = () => Promise.all([machine.lend(tree), machine.lend(tree)]);
  const inodesOf = (loans: readonly { path: string }[]) => new Set(loans.map(({ path }) => lstatSync(`${path}/a`).ino));
  const first = await both();
  const inodes = inodesOf(first);
  // The wait for a folder must not run out on a slow machine.
  vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => void vi.restoreAllMocks());
  const [second] = await Promise.all([both(), ...first.map(({ giveBack }) => giveBack())]);
  expect(inodesOf(second)).toEqual(inodes);
});

it('copies that links could replace take at most a sixteenth of the free space and the idle content', async () => {
  const machine = await Machine.start({ spaceBytes: 20_000_000 });
  const parts = [{ root: machine.store({ data: file('x'.repeat(2_000_000)), ballast: BALLAST }), at: '' }];
  const owner = { uid: process.getuid!(), gid: process.getgid!() };
  const terms = { loan: 'job', borrowers: 'team', sharing: 'own', owner } as const;
  const lend = (idleBytes: number) =>
    machine.trees.lendInputs(parts, join(machine.root, 'job'), never, { ...terms, optionalBeside: idleBytes });
  await expect(lend(11_000_000)).rejects.toMatchObject({ code: 'diskFull', neededBytes: null });
  expect(await lend(13_000_000)).toBe(true);
});

it('a folder does not pass to other borrowers', async () => {
  const machine = await Machine.start();
  await (await machine.lend({}, 'own', 'one team')).giveBack();
  await machine.lend({}, 'own', 'another team');
  expect(machine.keptFolders).toHaveLength(1);
});

it('a plain process that changes a shared file does not change a kept one', async () => {
  const machine = await Machine.start();
  const tree = { input: file('original') };
  await (await machine.lend(tree)).giveBack();
  const plain = join(machine.root, 'plain');
  await machine.trees.materialise([{ root: machine.store(tree), at: '' }], plain, never, 'shared');
  chmodSync(join(plain, 'input'), 0o644);
  writeFileSync(join(plain, 'input'), 'changed');
  expect(readFileSync(join((await machine.lend(tree)).path, 'input'), 'utf8')).toBe('original');
});

it('two inputs with the same path are refused, as without kept folders', async () => {
  const machine = await Machine.start();
  const parts = [
    { root: machine.store({ ballast: BALLAST, sub: folder({ a: file('') }) }), at: '' },
    { root: machine.store({ b: file('') }), at: 'sub/a' },
  ];
  await expect(machine.lendParts(parts)).rejects.toThrow('sub/a exists twice among the inputs');
});

describe('kept folders', () => {
  const MIB = 1024 * 1024;
  const large = (name: string) => ({ data: file(name.repeat(2 * MIB)) });

  it('stay within half the limit of input files', async () => {
    const machine = await Machine.start({ filesBytes: 14 * MIB });
    for (const name of 'abcd') await machine.run(large(name));
    await waitUntil('the oldest folders to be removed', () => machine.keptFolders.length === 2 || null);
  });

  it('count towards the space of the machine, and give way to the inputs of a job', async () => {
    const machine = await Machine.start({ spaceBytes: 20 * MIB });
    for (const name of 'abc') await machine.run(large(name));
    expect(machine.keptFolders).toHaveLength(3);
    const root = machine.store({ data: file('x'.repeat(15 * MIB)) });
    await machine.trees.materialise([{ root, at: '' }], join(machine.root, 'plain'), never);
    expect(machine.keptFolders).toHaveLength(0);
  });

  it('are removed by the next process', async () => {
    const machine = await Machine.start();
    await machine.run({});
    expect(machine.keptFolders).toHaveLength(1);
    await machine.restart();
    await waitUntil('the folder to be removed', () => machine.keptFolders.length === 0 || null);
  });
});
