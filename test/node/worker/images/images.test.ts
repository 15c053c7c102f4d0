import { mkdirSync, mkdtempSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { describe, expect, it, onTestFinished } from 'vitest';
import { attemptLayout, runnerLayout, runnerRoot } from '../../../../node/platform/attempts/attempt-layout.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import type { LiveJob } from '../../../../src/jobs/job.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import type { ImageEngine, StoredImage } from '../../../../node/worker/images/image-engine.ts';
import { JobImages } from '../../../../node/worker/images/images.ts';
import { randomJob } from '../../runner/support.ts';
import { removeFolder } from '../../../support/temp-folder.ts';

const HERE = process.arch === 'x64' ? 'amd64' : process.arch;

/** A registry and the storage of a machine. Names that start with `private` need credentials. */
class FakeEngine implements ImageEngine {
  folders = ['/'];
  readonly stored = new Map<string, StoredImage>();
  readonly pulls: string[] = [];
  readonly inspected: string[] = [];
  /** The ids of removed images, each with its names. */
  readonly removed: string[][] = [];
  /** A pull waits for it. */
  ready: Promise<void> = Promise.resolve();
  platform = { os: 'linux', architecture: HERE };
  onRemove = (): void => undefined;
  /** A removal waits for it. */
  removable: Promise<void> = Promise.resolve();

  async inspect(name: string): Promise<StoredImage | null> {
    this.inspected.push(name);
    return this.stored.get(name) ?? null;
  }

  async pull(name: string, { credentials, signal }: Parameters<ImageEngine['pull']>[1]): Promise<void> {
    this.pulls.push(name);
    const { promise, reject } = Promise.withResolvers<never>();
    signal.addEventListener('abort', () => reject(signal.reason as Error));
    await Promise.race([this.ready, promise]);
    if (name.startsWith('private') && credentials !== 'me:secret')
      throw new Rejection('invalidRequest', 'unauthorized');
    if (name === 'nothing') throw new Rejection('invalidRequest', 'manifest unknown');
    if (name === 'unreachable') throw new Fault('blobUnavailable', 'connection refused');
    if (name === 'large') throw new Fault('blobUnavailable', 'write /var: no space left on device');
    this.stored.set(name, imageNamed(name.replace('/', '-'), this.platform));
  }

  async load(name: string, folder: string): Promise<void> {
    this.pulls.push(`${name} from ${folder}`);
    this.stored.set(name, imageNamed(name.replaceAll('/', '-'), this.platform));
  }

  async remove(id: string, names: readonly string[]): Promise<void> {
    this.removed.push([id, ...names]);
    await this.removable;
    if (names.length === 0) return;
    for (const [name, image] of this.stored) if (image.id === id) this.stored.delete(name);
    this.onRemove();
  }

  async version(): Promise<string> {
    return String(this.stored.size);
  }
}

function imageNamed(id: string, platform: StoredImage['platform']): StoredImage {
  return {
    id,
    platform,
    ignored: [],
    layers: [],
    env: [],
    entrypoint: [],
    command: [],
    user: '',
    workdir: '',
    ports: [],
  };
}

function setUp() {
  const dataDir = mkdtempSync(join(tmpdir(), 'quorate-images-'));
  onTestFinished(() => removeFolder(dataDir));
  const engine = new FakeEngine();
  const waits: string[] = [];
  const disk = { free: 50, total: 100 };
  /** The errors of the next reads of images from the cluster. */
  const readErrors: Error[] = [];
  /** As a node does that starts with the same data. */
  const start = () =>
    new JobImages(
      {
        openEngine: async () => engine,
        engineCheck: { recheck() {} },
        freeAll: async () => {},
        registry: {
          async find(name) {
            if (name === 'team/gone') throw new Rejection('notFound', 'the registry of this cluster has no team/gone');
            if (name !== 'team/app:1') return null;
            return { storedAs: 'quorate.invalid/team/app:abc', manifest: { function: 'sha256', hash: 'abc' } };
          },
          async findMirrored(name) {
            if (!name.startsWith('mirrored/')) return null;
            const repository = { registry: 'docker.io', path: name };
            return { storedAs: `docker.io/${name}`, repository, reference: 'latest' };
          },
          async withLayout(image, _where, action) {
            const error = readErrors.shift();
            if (error !== undefined) throw error;
            if (image.storedAs.endsWith('/private'))
              throw new Rejection('forbidden', 'the registry gives it to nobody');
            return action(`layout of ${'manifest' in image ? image.manifest.hash : image.repository.path}`);
          },
        },
        secret: ({ name }) =>
          name === 'LOGIN' ? { kind: 'ready', value: 'me:secret\n' } : { kind: 'missing', reason: `no secret ${name}` },
        room: (folder) => (folder === '/usr' ? { free: 50, total: 100 } : disk),
        waits: { set: (_attempt, reason) => void waits.push(reason), clear: () => undefined },
        logger: pino({ level: 'silent' }),
      },
      { dataDir },
    );
  const images = start();
  const jobWith = (spec: Partial<JobSpec>): LiveJob =>
    ({ id: randomJob(), spec, plan: { project: 'default' }, current: { attempt: 1 } }) as unknown as LiveJob;
  return {
    engine,
    images,
    start,
    dataDir,
    disk,
    waits,
    readErrors,
    jobWith,
    prepare: (spec: Partial<JobSpec>) => images.prepare(jobWith(spec)),
  };
}

describe('the images of jobs', () => {
  it('are awaited while the bucket fails', async () => {
    const { prepare, waits, readErrors } = setUp();
    readErrors.push(new Fault('bucketUnavailable', 'the bucket has failed'));
    expect(await prepare({ image: 'team/app:1' })).toMatchObject({ kind: 'ready' });
    expect(waits).toContain('its image team/app:1 cannot be pulled yet: the bucket has failed');
  });

  it('are pulled once for all jobs that wait for them, and not again', async () => {
    const { engine, prepare, waits } = setUp();
    const ready = Promise.withResolvers<void>();
    engine.ready = ready.promise;
    const both = [prepare({ image: 'app' }), prepare({ image: 'app', services: [{ image: 'db' }] })];
    await expect.poll(() => engine.pulls.toSorted()).toEqual(['app', 'db']);
    expect(waits).toContain('its image app is being pulled');
    ready.resolve();
    expect(await Promise.all(both)).toMatchObject([
      { kind: 'ready', images: { job: { id: 'app' }, services: [] } },
      { kind: 'ready', images: { job: { id: 'app' }, services: [{ id: 'db' }] } },
    ]);
    await prepare({ image: 'app' });
    const { length } = engine.inspected;
    expect(await prepare({ image: 'app' })).toMatchObject({ kind: 'ready' });
    expect(engine.pulls.length).toBe(2);
    expect(engine.inspected.length).toEqual(length);
  });

  it.each<[Partial<JobSpec>, string, object]>([
    [{ image: 'nothing' }, 'its image: manifest unknown', { outcome: 'failed' }],
    [{ image: 'app', services: [{ image: 'nothing' }] }, 'manifest unknown', { outcome: 'failed' }],
    [{ image: { name: 'app', credentials: 'OTHER' } }, 'no secret OTHER', { outcome: 'failed' }],
    [{ image: 'unreachable' }, 'connection refused', { outcome: 'lost', causedBy: 'preparation' }],
    [{ image: 'large' }, 'no space left', { outcome: 'lost', causedBy: 'machine' }],
  ])('that cannot be pulled end only their job: %j', async (spec, reason, end) => {
    const { prepare } = setUp();
    expect(await prepare(spec)).toMatchObject({
      kind: 'failed',
      end: { ...end, reason: expect.stringContaining(reason) },
    });
    expect(await prepare({ image: 'app' })).toMatchObject({ kind: 'ready' });
  });

  it('come from the registry of the cluster if it has them', async () => {
    const { engine, prepare } = setUp();
    const stored = 'quorate.invalid/team/app:abc';
    expect(await prepare({ image: 'team/app:1' })).toMatchObject({
      images: { job: { id: expect.stringContaining('abc') } },
    });
    await prepare({ image: { name: 'team/app:1', credentials: 'LOGIN' } });
    expect(engine.pulls).toEqual([`${stored} from layout of abc`]);
    expect(await prepare({ image: 'team/gone' })).toMatchObject({ end: { outcome: 'failed' } });
    await prepare({ image: 'other/app' });
    expect(engine.pulls.at(-1)).toBe('other/app');
  });

  it('come through the cluster if it mirrors their registry, but not with credentials', async () => {
    const { engine, prepare } = setUp();
    expect(await prepare({ image: 'mirrored/app' })).toMatchObject({ kind: 'ready' });
    await prepare({ image: 'mirrored/app' });
    expect(engine.pulls).toEqual(['docker.io/mirrored/app from layout of mirrored/app']);
    await prepare({ image: { name: 'mirrored/other', credentials: 'LOGIN' } });
    expect(engine.pulls.at(-1)).toBe('mirrored/other');
    // This machine may be logged in to the registry.
    expect(await prepare({ image: 'mirrored/private' })).toMatchObject({ kind: 'ready' });
    expect(engine.pulls.at(-1)).toBe('mirrored/private');
  });

  it.each([
    ['linux', 's390x'],
    ['windows', HERE],
  ])('for %s/%s fail their job', async (os, architecture) => {
    const { engine, prepare } = setUp();
    engine.platform = { os, architecture };
    expect(await prepare({ image: 'app' })).toMatchObject({
      end: {
        outcome: 'failed',
        reason: `its image: app is for ${os}/${architecture}, and this machine is linux/${HERE}`,
      },
    });
  });

  it('that need credentials are given only to jobs whose credentials the registry accepts', async () => {
    const { prepare } = setUp();
    const image = { name: 'private/app', credentials: 'LOGIN' };
    expect(await prepare({ image })).toMatchObject({ kind: 'ready' });
    expect(await prepare({ image: 'private/app' })).toMatchObject({ end: { reason: 'its image: unauthorized' } });
    expect(await prepare({ image })).toMatchObject({ kind: 'ready' });
  });

  it('need credentials and can be removed, also if their node ended while they were pulled', async () => {
    const { engine, images, start, disk, jobWith } = setUp();
    engine.ready = new Promise(() => undefined);
    void images.prepare(jobWith({ image: { name: 'private/app', credentials: 'LOGIN' } }));
    await expect.poll(() => engine.pulls).toEqual(['private/app']);
    const next = start();
    engine.ready = Promise.resolve();
    engine.stored
      .set('private/app', imageNamed('app', engine.platform))
      .set('private/app@sha256:1', imageNamed('app', engine.platform));
    const refused = { end: { reason: 'its image: unauthorized' } };
    expect(await next.prepare(jobWith({ image: 'private/app@sha256:1' }))).toMatchObject(refused);
    expect(await next.prepare(jobWith({ image: 'private/app' }))).toMatchObject(refused);
    disk.free = 5;
    await next.evictIfNeeded();
    expect(engine.stored.size).toBe(0);
  });

  it('are removed while disk space is low, the least recently used first, but not those in use', async () => {
    const { engine, images, dataDir, disk, jobWith } = setUp();
    const names = ['running', 'waiting', 'old', 'recent', 'last'];
    const jobs = new Map(names.map((image) => [image, jobWith({ image })]));
    for (const job of jobs.values()) await images.prepare(job);
    const at = (name: string) => ({ job: jobs.get(name)?.id as JobId, attempt: 1 });
    const { container } = attemptLayout(runnerLayout(runnerRoot(dataDir)).attempts, at('running'));
    mkdirSync(container, { recursive: true });
    writeFileSync(join(container, 'images'), 'running\nother');
    for (const name of names.filter((other) => other !== 'waiting')) images.ended(at(name));
    names.forEach((name, index) => utimesSync(join(dataDir, 'images/used', name), index + 1, index + 1));
    await images.evictIfNeeded();
    expect(engine.stored.size).toBe(5);
    disk.free = 5;
    engine.onRemove = () => (disk.free += 3);
    await images.evictIfNeeded();
    expect([...engine.stored.keys()]).toEqual(['running', 'waiting', 'last']);
  });

  it('that others have stored stay when their copies for jobs are removed', async () => {
    const { engine, prepare, images, dataDir, disk, jobWith } = setUp();
    const copy = { ...imageNamed('built', engine.platform), layers: [join(dataDir, 'images/unpacked/built')] };
    engine.stored.set('built', copy).set('other', imageNamed('other', engine.platform));
    const job = jobWith({ image: 'built' });
    await images.prepare(job);
    await prepare({ image: 'other' });
    images.ended({ job: job.id, attempt: 1 });
    disk.free = 5;
    const { length } = engine.inspected;
    await images.evictIfNeeded();
    expect(engine.removed).toEqual([['built']]);
    await prepare({ image: 'built' });
    expect(engine.inspected.length).toBeGreaterThan(length);
  });

  it('are pulled again for a job that finds one whose removal has begun', async () => {
    const { engine, prepare, images, disk, jobWith } = setUp();
    const job = jobWith({ image: 'app' });
    await images.prepare(job);
    images.ended({ job: job.id, attempt: 1 });
    disk.free = 5;
    const removal = Promise.withResolvers<void>();
    engine.removable = removal.promise;
    const evicting = images.evictIfNeeded();
    await expect.poll(() => engine.removed).toHaveLength(1);
    const preparing = prepare({ image: 'app' });
    removal.resolve();
    await evicting;
    expect(await preparing).toMatchObject({ kind: 'ready' });
    expect(engine.stored.has('app')).toBe(true);
  });

  it('are pulled again if something else has made room since the disk was full', async () => {
    const { engine, prepare } = setUp();
    const { pull } = engine;
    engine.pull = async () => {
      engine.pull = pull;
      throw new Fault('blobUnavailable', 'write /var: no space left on device');
    };
    expect(await prepare({ image: 'app' })).toMatchObject({ kind: 'ready' });
  });

  it('stay when they are not on the disk that is full', async () => {
    const { engine, images, disk, jobWith } = setUp();
    engine.folders = ['/usr'];
    const job = jobWith({ image: 'app' });
    await images.prepare(job);
    images.ended({ job: job.id, attempt: 1 });
    disk.free = 5;
    await images.evictIfNeeded();
    expect(engine.removed).toEqual([]);
  });

  it('are still pulled for others when one job is stopped', async () => {
    const { engine, images, jobWith } = setUp();
    const ready = Promise.withResolvers<void>();
    engine.ready = ready.promise;
    const first = jobWith({ image: 'app' });
    const second = jobWith({ image: 'app' });
    const both = [images.prepare(first), images.prepare(second)];
    await expect.poll(() => engine.pulls).toEqual(['app']);
    images.stop({ job: first.id, attempt: 1 });
    expect(await both[0]).toEqual({ kind: 'stopped' });
    ready.resolve();
    expect(await both[1]).toMatchObject({ kind: 'ready' });
  });
});
