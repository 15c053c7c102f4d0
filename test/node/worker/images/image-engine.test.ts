import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type ImageEngineCall, bindEngineCall } from '../../../../node/worker/images/image-calls.ts';
import { UnpackedImages } from '../../../../node/worker/images/image-docker.ts';
import { fullImageName, type ImageEngine } from '../../../../node/worker/images/image-engine.ts';
import { openImageEngine, tryImageEngine } from '../../../../node/worker/images/open-image-engine.ts';
import { imageOf, startImageRegistry } from '../../../support/images/image-registry.ts';
import { needs } from '../../../support/needs/needs.ts';
import { removeFolder } from '../../../support/temp-folder.ts';
import { clusterWith } from './cluster-with-image.ts';

const pull = { credentials: null, signal: new AbortController().signal };

interface SetUp {
  readonly engine: ImageEngine;
  /** The engine's folder. */
  readonly images: string;
  /** Makes a folder with a file of this name, for a layer. */
  readonly layer: (name: string, bytes?: number) => string;
  /** Runs podman with the usual storage of the machine. */
  readonly podman: (...args: string[]) => Promise<unknown>;
  readonly stored: () => { layers: readonly string[]; temporary: readonly string[] };
}

/**
 * The engine accepts registries without encryption, and has an empty storage in the place of the usual one.
 * @param layers `forFuse`: the usual storage was made with fuse-overlayfs
 * @param name of the folder for images
 */
async function setUp(layers: 'forSystem' | 'forFuse' = 'forSystem', name = 'images'): Promise<SetUp> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-engine-'));
  onTestFinished(() => removeFolder(folder));
  if (layers === 'forFuse') {
    mkdirSync(join(folder, 'usual/overlay'), { recursive: true });
    writeFileSync(join(folder, 'usual/overlay/.has-mount-program'), 'true');
  }
  const registries = join(folder, 'registries.conf');
  const storage = join(folder, 'storage.conf');
  writeFileSync(registries, '[[registry]]\nlocation = "127.0.0.1"\ninsecure = true\n');
  writeFileSync(
    storage,
    `[storage]\ndriver = "overlay"\ngraphroot = "${folder}/usual"\nrunroot = "${folder}/run"\n[storage.options.overlay]\nskip_mount_home = "true"\n`,
  );
  const env = { ...process.env, CONTAINERS_REGISTRIES_CONF: registries, CONTAINERS_STORAGE_CONF: storage };
  const images = join(folder, name);
  const engine = await openImageEngine(images, env);
  return {
    engine,
    images,
    layer(name, bytes = 10) {
      mkdirSync(join(folder, name));
      writeFileSync(join(folder, name, name), name.repeat(bytes));
      return join(folder, name);
    },
    podman: (...args) => promisify(execFile)('podman', args, { env }),
    stored: () => ({
      layers: readdirSync(join(images, 'storage/overlay')).filter((name) => /^[0-9a-f]{64}$/.test(name)),
      temporary: readdirSync(join(images, 'tmp')),
    }),
  };
}

/** Podman with the storage of the engine. */
function callOf(images: string): ImageEngineCall {
  const storage = ['--root', join(images, 'storage'), '--runroot', join(images, 'run'), '--storage-driver', 'overlay'];
  const options = ['--storage-opt', 'overlay.skip_mount_home=true'];
  return bindEngineCall({ executable: 'podman', env: process.env }, [...storage, ...options]);
}

it.each([
  ['debian', 'docker.io/library/debian'],
  ['team/app:1', 'docker.io/team/app:1'],
  ['example.com/app', 'example.com/app'],
  ['localhost:5000/app', 'localhost:5000/app'],
])('completes the name %s as docker does', (name, full) => {
  expect(fullImageName(name)).toBe(full);
});

describe('podman', needs('containers'), () => {
  it('pulls and removes images', async () => {
    const { engine, layer, stored } = await setUp();
    const registry = await startImageRegistry([layer('a'), layer('b')], { credentials: 'me:secret' });
    await expect(engine.pull(registry.image, pull)).rejects.toThrow('authentication required');
    await engine.pull(registry.image, { ...pull, credentials: 'me:secret' });
    const image = await engine.inspect(registry.image);
    expect(image?.layers.map((path) => readdirSync(path))).toEqual([['b'], ['a']]);
    const version = await engine.version();
    await engine.remove(image?.id ?? '', []);
    expect(await engine.inspect(registry.image)).toBeNull();
    expect(await engine.version()).not.toBe(version);
    expect(stored()).toEqual({ layers: [], temporary: [] });
  });

  it('finds an image by its digest only in its own repository', async () => {
    const { engine, images, layer } = await setUp();
    const { image } = await startImageRegistry([layer('a')]);
    await engine.pull(image, pull);
    const digest = (await callOf(images)(['image', 'inspect', '--format', '{{.Digest}}', image])).trim();
    const other = image.replace(/\/.*/, '/other');
    expect(await engine.inspect(`${image}@${digest}`)).not.toBeNull();
    expect(await engine.inspect(`${other}@${digest}`)).toBeNull();
    await engine.remove((await engine.inspect(image))?.id ?? '', []);
    await engine.pull(`${image}@${digest}`, pull);
    expect(await engine.inspect(`${image}@${digest}`)).not.toBeNull();
  });

  it('leaves nothing of an image that cannot be pulled completely', async () => {
    const { engine, layer, stored } = await setUp();
    const damage = (bytes: Buffer) => (bytes.includes('bbb') ? Buffer.from(bytes).fill(1, 600, 700) : bytes);
    const registry = await startImageRegistry([layer('a'), layer('b')], { layer: damage });
    await expect(engine.pull(registry.image, pull)).rejects.toThrow('Digest did not match');
    expect(stored()).toEqual({ layers: [], temporary: [] });
  });

  it('leaves nothing of an image for which the disk has no space', async () => {
    const { engine, images, layer, stored } = await setUp();
    const registry = await startImageRegistry([layer('a'), layer('b', 4e6)]);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=2m', 'small', images]);
    try {
      mkdirSync(join(images, 'tmp'));
      await expect(engine.pull(registry.image, pull)).rejects.toThrow('no space left on device');
      expect(stored()).toEqual({ layers: [], temporary: [] });
    } finally {
      execFileSync('umount', ['--lazy', images]);
    }
  });

  it('names the ignored fields that podman does not report', async () => {
    const { engine, images, layer } = await setUp();
    const blobs = new Map<string, Buffer>();
    const fields = { Healthcheck: { Test: ['CMD', 'true'] }, StopTimeout: 30, Memory: 0, User: 'app' };
    const cluster = clusterWith('team/app:1', imageOf([layer('a')], blobs, fields), blobs);
    const image = (await cluster.find('team/app:1'))!;
    const where = { temporary: join(images, 'tmp'), signal: pull.signal };
    await cluster.withLayout(image, where, (folder) => engine.load(image.storedAs, folder, pull.signal));
    expect(await engine.inspect(image.storedAs)).toMatchObject({
      user: 'app',
      ignored: ['Healthcheck', 'StopTimeout'],
    });
  });

  it('loads images of the registry of the cluster', async () => {
    const { engine, images, layer, stored } = await setUp();
    const blobs = new Map<string, Buffer>();
    const manifest = imageOf([layer('a'), layer('b'), layer('c')], blobs);
    const cluster = clusterWith('team/app:1', manifest, blobs);
    const image = await cluster.find('team/app:1');
    if (image === null) throw new Error('the cluster has it');
    await expect(cluster.find(image.storedAs)).rejects.toMatchObject({ code: 'notFound' });
    const where = { temporary: join(images, 'tmp'), signal: pull.signal };
    const load = () => cluster.withLayout(image, where, (folder) => engine.load(image.storedAs, folder, pull.signal));
    await load();
    const found = await engine.inspect(image.storedAs);
    expect(found?.layers.map((path) => readdirSync(path))).toEqual([['c'], ['b'], ['a']]);
    await engine.remove(found?.id ?? '', []);
    expect(stored()).toEqual({ layers: [], temporary: [] });
    // As if the node had ended before the image got its name.
    await cluster.withLayout(image, where, async (folder) => {
      renameSync(folder, join(folder, '../quorate-loading'));
      await callOf(images)(['pull', '--quiet', 'oci:quorate-loading'], { cwd: dirname(folder) });
    });
    expect(stored().layers).toHaveLength(3);
    const [last = ''] = [...blobs.keys()].slice(-1);
    blobs.set(last, Buffer.from('{}'));
    await expect(load()).rejects.toThrow();
    expect(stored()).toEqual({ layers: [], temporary: [] });
  });

  it('keeps images apart that it loads at the same time', async () => {
    const { engine, images, layer } = await setUp();
    const where = { temporary: join(images, 'tmp'), signal: pull.signal };
    const load = async (name: string) => {
      const blobs = new Map<string, Buffer>();
      const cluster = clusterWith(`team/${name}:1`, imageOf([layer(name)], blobs), blobs);
      const image = (await cluster.find(`team/${name}:1`))!;
      await cluster.withLayout(image, where, (folder) => engine.load(image.storedAs, folder, pull.signal));
      return (await engine.inspect(image.storedAs))?.layers.flatMap((path) => readdirSync(path)).join();
    };
    const names = 'a b c d e f g h'.split(' ');
    expect(await Promise.all(names.map(load))).toEqual(names);
  });

  it('works in a folder with a long path', async () => {
    const { engine, images, layer, stored } = await setUp('forSystem', 'long-'.repeat(30));
    const blobs = new Map<string, Buffer>();
    const cluster = clusterWith('team/app:1', imageOf([layer('a')], blobs), blobs);
    const image = (await cluster.find('team/app:1')) ?? expect.fail('the cluster has it');
    const where = { temporary: join(images, 'tmp'), signal: pull.signal };
    await cluster.withLayout(image, where, (folder) => engine.load(image.storedAs, folder, pull.signal));
    expect((await engine.inspect(image.storedAs))?.layers.map((path) => readdirSync(path))).toEqual([['a']]);
    expect(stored().temporary).toEqual([]);
  });

  it('fails its trial if it cannot open its storage', async () => {
    const images = mkdtempSync(join(tmpdir(), 'quorate-engine-'));
    onTestFinished(() => removeFolder(images));
    writeFileSync(join(images, 'storage'), '');
    await expect(tryImageEngine(images)).rejects.toThrow('not a directory');
  });

  it('unpacks images whose layers cannot be mounted, completely or not at all', async () => {
    const { engine, images, layer } = await setUp();
    const registry = await startImageRegistry([layer('a'), layer('b')]);
    await engine.pull(registry.image, pull);
    const { id = '' } = (await engine.inspect(registry.image)) ?? {};
    const unpacked = new UnpackedImages({ call: callOf(images) }, { folder: images, temporary: join(images, 'tmp') });
    const paths = await Promise.all([unpacked.folderOf(id), unpacked.folderOf(id)]);
    expect(new Set(paths).size).toBe(1);
    expect(readdirSync(paths[0])).toEqual(expect.arrayContaining(['a', 'b']));
    await expect(unpacked.folderOf('nothing')).rejects.toThrow();
    await unpacked.remove(id);
    expect(readdirSync(join(images, 'unpacked'))).toEqual([]);
    expect(readdirSync(join(images, 'tmp'))).toEqual([]);
  });

  it('uses images that were built on the machine, and never removes them', async () => {
    const { engine, layer, podman } = await setUp();
    const config = [
      'USER app',
      'ENTRYPOINT ["run"]',
      'CMD ["it"]',
      'ENV A=1',
      'WORKDIR /srv',
      'EXPOSE 80',
      'EXPOSE 53/udp',
      'VOLUME /data',
      'STOPSIGNAL 3',
      'LABEL a=b',
    ];
    const system = layer('a');
    execFileSync('tar', ['-cf', `${system}.tar`, '-C', system, '.']);
    await podman('import', ...config.flatMap((line) => ['--change', line]), `${system}.tar`, 'localhost/built');
    const image = await engine.inspect('localhost/built');
    expect(image).toMatchObject({
      user: 'app',
      entrypoint: ['run'],
      command: ['it'],
      env: ['A=1'],
      workdir: '/srv',
      ports: [80],
      volumes: ['/data'],
      stopSignal: '3',
      platform: { os: 'linux' },
      ignored: [],
    });
    await podman('tag', 'localhost/built', 'registry.example.com/team/tool:1');
    expect(await engine.inspect('registry.example.com/team/tool:1')).toMatchObject({ id: image?.id });
    // A short name means an image of Docker Hub.
    expect(await engine.inspect('tool:1')).toBeNull();
    await expect(engine.remove(image?.id ?? '', [])).rejects.toThrow('read-only');
    await expect(engine.pull('localhost/other', pull)).rejects.toThrow('there is no image localhost/other');
  });

  it('keeps the layers of a pulled image when the owner of the machine prunes images that have them too', async () => {
    const { engine, layer, podman } = await setUp();
    const base = layer('a');
    const ofMachine = await startImageRegistry([base]);
    const ofJob = await startImageRegistry([base, layer('b')]);
    await podman('pull', ofMachine.image);
    await engine.pull(ofJob.image, pull);
    const image = await engine.inspect(ofJob.image);
    await podman('image', 'prune', '--all', '--force');
    expect(image?.layers.map((path) => readdirSync(path))).toEqual([['b'], ['a']]);
  });

  it('does not use images whose layers the system cannot merge', async () => {
    const { engine, layer, podman } = await setUp('forFuse');
    const system = layer('a');
    execFileSync('tar', ['-cf', `${system}.tar`, '-C', system, '.']);
    await podman('import', `${system}.tar`, 'localhost/built');
    expect(await engine.inspect('localhost/built')).toBeNull();
  });
});
