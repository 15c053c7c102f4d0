import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { HelperImage } from '../../../../node/worker/images/helper-image.ts';
import { copyMachinePrograms } from '../../../../node/worker/images/machine-programs.ts';
import { MachineDisk } from '../../../../node/worker/machine/machine-disk.ts';
import { HELPER_FOLDERS } from '../../../../src/jobs/isolation.ts';
import { copyPrograms as copySmallSystem } from '../../../support/host-system.ts';
import { needs } from '../../../support/needs/needs.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';

const DAY_MS = 24 * 60 * 60_000;

async function newFolder(): Promise<string> {
  const folder = await makeTempFolder('helper');
  onTestFinished(() => folder.remove());
  return folder.path;
}

const logger = pino({ level: 'silent' });
const removeFolder = (path: string) => rm(path, { recursive: true, force: true });
const disk = { withRoom: <Result>(write: () => Promise<Result>) => write() };

function openImage(dataDir: string, copyPrograms = async (folder: string) => mkdirSync(folder)) {
  // Other programs may install packages while the tests run.
  const readVersion = async () => 'unchanged';
  return new HelperImage({ copyPrograms, readVersion, disk, removeFolder, logger }, { dataDir });
}

describe('the image of helpers', () => {
  afterEach(() => void vi.useRealTimers());

  it('is made once for jobs that ask together or later', async () => {
    const helper = openImage(await newFolder());
    const [first, second] = await Promise.all([helper.prepare(), helper.prepare()]);
    expect(first).not.toBeNull();
    expect(second).toBe(first);
    expect(await helper.prepare()).toBe(first);
  });

  it('makes room on a full disk, and otherwise fails without leaving a part of the copy', async () => {
    const dataDir = await newFolder();
    let free = 0;
    let idle = 0;
    const giveWay = async () => void (free += idle);
    const machine = new MachineDisk({
      room: () => ({ free, total: 2 ** 40 }),
      settle: async () => {},
      idle: () => [{ giveWay }],
      logger,
    });
    const copyPrograms = async (folder: string) => {
      mkdirSync(folder);
      if (free === 0) throw Object.assign(new Error('no space left'), { code: 'ENOSPC' });
    };
    const helper = new HelperImage({ copyPrograms, disk: machine, removeFolder, logger }, { dataDir });
    await expect(helper.prepare()).rejects.toMatchObject({ code: 'diskFull' });
    expect(readdirSync(join(dataDir, 'runner/helper-images'))).toEqual([]);
    idle = 2 ** 39;
    expect(await helper.prepare()).not.toBeNull();
  });

  it.each([{ code: 'EAGAIN' }, { kind: 'timedOut' }])(
    'fails after %j, unless an earlier one exists',
    async (fields) => {
      vi.useFakeTimers({ toFake: ['performance'] });
      let isShort = true;
      const helper = openImage(await newFolder(), async (folder) => {
        if (isShort) throw Object.assign(new Error('a shortage'), fields);
        mkdirSync(folder);
      });
      await expect(helper.prepare()).rejects.toThrow('a shortage');
      isShort = false;
      const earlier = await helper.prepare();
      vi.advanceTimersByTime(DAY_MS - 1000);
      await helper.prepare();
      vi.advanceTimersByTime(2000);
      isShort = true;
      expect(await helper.prepare()).toBe(earlier);
    },
  );

  it('is made again after a day, and removed a day after its last use', async () => {
    vi.useFakeTimers({ toFake: ['performance'] });
    const helper = openImage(await newFolder());
    const first = (await helper.prepare())!;
    vi.advanceTimersByTime(DAY_MS - 1000);
    await helper.prepare();
    vi.advanceTimersByTime(2000);
    expect((await helper.prepare())!.id).not.toBe(first.id);
    expect(existsSync(first.layers[0]!)).toBe(true);
    vi.advanceTimersByTime(DAY_MS + 1000);
    await helper.prepare();
    expect(existsSync(first.layers[0]!)).toBe(false);
  });

  it('has only a few earlier versions on a machine whose packages change often', async () => {
    const dataDir = await newFolder();
    let version = 0;
    const copyPrograms = async (folder: string) => mkdirSync(folder);
    const readVersion = async () => String((version += 1));
    const helper = new HelperImage({ copyPrograms, readVersion, disk, removeFolder, logger }, { dataDir });
    const ids: string[] = [];
    while (ids.length < 10) ids.push((await helper.prepare())!.id);
    expect(readdirSync(join(dataDir, 'runner/helper-images')).toSorted()).toEqual(ids.slice(-5).toSorted());
  });

  it('of an earlier process stays only while an attempt uses it', async () => {
    const dataDir = await newFolder();
    const used = (await openImage(dataDir).prepare())!;
    const container = join(dataDir, 'runner/attempts/019b0000-0000-7000-8000-000000000000-1/container');
    mkdirSync(container, { recursive: true });
    writeFileSync(join(container, 'images'), `other\n${used.id}`);
    await openImage(dataDir).prepare();
    const newest = (await openImage(dataDir).prepare())!;
    expect(readdirSync(join(dataDir, 'runner/helper-images')).toSorted()).toEqual([used.id, newest.id].toSorted());
  });

  it('of an earlier process stays while the images of an attempt cannot be read', async () => {
    const dataDir = await newFolder();
    const earlier = (await openImage(dataDir).prepare())!;
    const container = join(dataDir, 'runner/attempts/019b0000-0000-7000-8000-000000000000-1/container');
    mkdirSync(join(container, 'images'), { recursive: true });
    expect(await openImage(dataDir).prepare()).not.toBeNull();
    expect(existsSync(earlier.layers[0]!)).toBe(true);
  });

  it('is missing for a minute after a failure', async () => {
    vi.useFakeTimers({ toFake: ['performance'] });
    const copy = vi.fn(async (folder: string) => mkdirSync(folder)).mockRejectedValueOnce(new Error('disk full'));
    const helper = openImage(await newFolder(), copy);
    expect(await helper.prepare()).toBeNull();
    expect(await helper.prepare()).toBeNull();
    vi.advanceTimersByTime(61_000);
    expect(await helper.prepare()).not.toBeNull();
  });
});

describe('the copy of the programs of this machine', needs('containers'), () => {
  it('has a git that works by itself, and nothing that is private', async () => {
    const root = join(await newFolder(), 'root');
    await copyMachinePrograms(root);
    mkdirSync(join(root, 'dev'));
    writeFileSync(join(root, 'dev/null'), '');
    const script = 'cd /tmp; git init -q; git submodule status; git ls-remote https://127.0.0.1:1/a 2>&1; echo $?';
    const output = execFileSync('chroot', [root, '/bin/sh', '-c', script], { encoding: 'utf8', stdio: 'pipe' });
    // Only git's program for HTTPS gets as far as this message.
    expect(output).toMatch(/^fatal: unable to access 'https:.*\n128\n$/);
    const entries = readdirSync(root, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
    const originals = entries.map(({ parentPath, name }) => join(parentPath.slice(root.length), name));
    const closed = originals.filter((path) => ((statSync(path, { throwIfNoEntry: false })?.mode ?? 4) & 4) === 0);
    expect(closed).toEqual([]);
    expect(existsSync(join(root, 'etc/ssl/private'))).toBe(false);
  });

  it('has commands that work in an image with nothing but a shell', async () => {
    const root = await newFolder();
    copySmallSystem(['/bin/sh'], root);
    for (const folder of ['dev', 'quorate']) mkdirSync(join(root, folder));
    writeFileSync(join(root, 'dev/null'), '');
    await copyMachinePrograms(join(root, HELPER_FOLDERS.image));
    const script = `PATH=${HELPER_FOLDERS.programs}; exec 2>&1
      git init -q -b main work; cd work; git submodule status; bash -c 'git ls-remote https://127.0.0.1:1/a'; echo $?`;
    const output = execFileSync('chroot', [root, '/bin/sh', '-c', script], {
      encoding: 'utf8',
      env: { PATH: process.env['PATH'] },
    });
    expect(output).toMatch(/^fatal: unable to access 'https:.*\n128\n$/);
  });
});
