import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { SharedTasks } from '../../../src/async/shared-tasks.ts';
import { assert, errorMessage, Fault, Rejection } from '../../../src/base/errors.ts';
import { architectureOf, canRun, formatPlatform } from '../../../src/content/images/platform.ts';
import type { AttemptEnd, LiveJob } from '../../../src/jobs/job.ts';
import { attemptName, type AttemptKey, runnerLayout, runnerRoot } from '../../platform/attempts/attempt-layout.ts';
import type { DiskRoom } from '../../platform/fs/disk-room.ts';
import { awaitBucket } from '../../platform/object-storage/await-bucket.ts';
import {
  type ContainerImages,
  jobFaultEnd,
  machineFailed,
  machineUnable,
  preparationFailed,
} from '../../runner/index.ts';
import { attemptOf, type Secrets } from '../control/control.ts';
import type { InputWaits } from '../files/input-waits.ts';
import type { ClusterImages } from './cluster-images.ts';
import type { EngineCheck } from './engine-check.ts';
import { type ImageEngine, imagesFolder, type StoredImage, temporaryImages } from './image-engine.ts';
import { ImageEviction } from './image-eviction.ts';
import { ImageRecords } from './image-records.ts';
import { type ImageSource, imageSourcesOf, type WantedImage, imagesWantedBy } from './image-sources.ts';
import { PendingPulls } from './pending-pulls.ts';

export interface JobImagesDependencies {
  /** Called once, for the first job with an image. */
  readonly openEngine: (folder: string) => Promise<ImageEngine>;
  readonly engineCheck: Pick<EngineCheck, 'recheck'>;
  /** The registry of this cluster. */
  readonly registry: Pick<ClusterImages, 'find' | 'findMirrored' | 'withLayout'>;
  readonly secret: Secrets['reveal'];
  readonly waits: Pick<InputWaits, 'set' | 'clear'>;
  /** Returns the space on the disk of a folder. */
  readonly room: (folder: string) => DiskRoom;
  /** Removes all idle content of this machine. */
  readonly freeAll: () => Promise<void>;
  readonly logger: Logger;
}

export type PreparedImages =
  | { readonly kind: 'ready'; readonly images: ContainerImages }
  | { readonly kind: 'failed'; readonly end: AttemptEnd }
  | { readonly kind: 'stopped' };

/** How often a job looks for an image that is removed before it can use it. */
const RESERVATION_TRIES = 3;

/** The images of the jobs on this machine. Those that are missing are pulled, once for all jobs that wait for them. */
export class JobImages {
  readonly #dependencies: JobImagesDependencies;
  readonly #dataDir: string;
  readonly #folder: string;
  readonly #records: ImageRecords;
  readonly #pending: PendingPulls;
  readonly #preparing = new Map<string, AbortController>();
  /** The images of attempts that have not ended, as far as this process has prepared them. */
  readonly #reserved = new Map<string, readonly string[]>();
  readonly #pulls = new SharedTasks();
  readonly #eviction: ImageEviction;
  /** The credentials that a registry has accepted since this node started, by image id. */
  readonly #acceptedCredentials = new Map<string, Set<string | null>>();
  #engine: Promise<ImageEngine> | null = null;
  /** The ids of the images that were pulled for preparations in progress, which may not have reserved them yet. */
  readonly #justPulled = new Set<string>();
  /** The known folders on whose disks the images are stored. */
  #folders: readonly string[];
  #isFreeing = false;
  /** Cached results of `inspect`, valid for one version of the engine's storage. */
  #known: { readonly version: string; readonly images: Map<string, StoredImage | null> } | null = null;

  constructor(dependencies: JobImagesDependencies, { dataDir }: { readonly dataDir: string }) {
    this.#dependencies = dependencies;
    this.#dataDir = dataDir;
    this.#folder = imagesFolder(dataDir);
    this.#folders = [dataDir];
    this.#records = new ImageRecords({ folder: join(this.#folder, 'used') });
    this.#pending = new PendingPulls({ records: this.#records }, { folder: join(this.#folder, 'pulls') });
    this.#eviction = new ImageEviction(
      {
        records: this.#records,
        reserved: () => [...this.#reserved.values(), ...this.#justPulled].flat(),
        rooms: () => this.#folders.filter((folder) => existsSync(folder)).map((folder) => dependencies.room(folder)),
        logger: dependencies.logger,
      },
      runnerLayout(runnerRoot(dataDir)),
    );
  }

  /** Finds or pulls the images of a job and its services, and reserves them for the attempt. Never rejects. */
  async prepare(job: LiveJob): Promise<PreparedImages> {
    const key = attemptOf(job);
    const stopped = new AbortController();
    this.#preparing.set(attemptName(key), stopped);
    const { signal } = stopped;
    try {
      const wanted = imagesWantedBy(job).map(({ name, credentials }) => ({
        name,
        credentials: credentials === undefined ? null : this.#credentials(job, credentials),
      }));
      const [image, ...services] = await Promise.all(wanted.map((one) => this.#prepareImage(one, key, signal)));
      assert(image !== undefined, 'only a job with an image is prepared');
      return { kind: 'ready', images: { job: image, services } };
    } catch (error) {
      this.ended(key);
      if (signal.aborted) return { kind: 'stopped' };
      stopped.abort();
      return { kind: 'failed', end: this.#endWithoutImage(error) };
    } finally {
      this.#preparing.delete(attemptName(key));
      if (this.#preparing.size === 0) this.#justPulled.clear();
      this.#dependencies.waits.clear(key);
    }
  }

  /** Aborts the preparation of the images of this attempt. */
  stop(attempt: AttemptKey): void {
    this.#preparing.get(attemptName(attempt))?.abort();
  }

  /** Releases the images of an attempt that no longer needs them. */
  ended(attempt: AttemptKey): void {
    this.#reserved.delete(attemptName(attempt));
  }

  /** Removes images while disk space is low. It is called every few seconds, and never rejects. */
  async evictIfNeeded(): Promise<void> {
    if (this.#isFreeing || !this.#eviction.isNeeded) return;
    this.#isFreeing = true;
    try {
      await this.#evict(() => !this.#eviction.isNeeded);
    } catch (err) {
      this.#dependencies.logger.warn({ err }, 'images that no job uses could not be removed');
    } finally {
      this.#isFreeing = false;
    }
  }

  /** Removes images until this many bytes of the data folder's disk are free. See `IdleContent`. */
  async giveWay(freeBytes: number): Promise<void> {
    const { room } = this.#dependencies;
    // File systems are compared by size, because an overlay has its own device number but the size of the one below.
    const isOnDisk = (folder: string): boolean =>
      existsSync(folder) && room(folder).total === room(this.#dataDir).total;
    if (this.#folders.some(isOnDisk)) await this.#evict(() => room(this.#dataDir).free >= freeBytes);
  }

  async #evict(isEnough: () => boolean): Promise<void> {
    if ((await this.#records.leastUsed()).length === 0 && (await this.#pending.isEmpty())) return;
    const engine = await this.#openEngine();
    await this.#pending.complete((name) => this.#find(engine, name));
    await this.#free(engine, isEnough);
  }

  #credentials({ plan }: LiveJob, name: string): string {
    const revealed = this.#dependencies.secret({ project: plan.project, name });
    if (revealed.kind === 'missing') throw new Rejection('unknownSecret', revealed.reason);
    if (revealed.value.includes(':')) return revealed.value.trim();
    throw new Rejection('invalidRequest', `the secret ${name} must be USER:PASSWORD to be used for a registry`);
  }

  async #prepareImage(wanted: WantedImage, key: AttemptKey, signal: AbortSignal): Promise<StoredImage> {
    const { name } = wanted;
    const engine = await this.#openEngine();
    const sources = await imageSourcesOf(wanted, this.#dependencies.registry);
    let image: StoredImage | null = null;
    // On a disk that is nearly full, the removal of the image may have begun just before this job wanted it.
    for (let tries = 0; image === null && tries < RESERVATION_TRIES; tries += 1)
      image = await this.#reserve(engine, { name, sources }, key, signal);
    if (image === null) throw new Fault('blobUnavailable', `${name} was removed after it was pulled`);
    const architecture = architectureOf(process.arch);
    if (!canRun(image.platform, architecture)) {
      const text = `${name} is for ${formatPlatform(image.platform)}, and this machine is linux/${architecture}`;
      throw new Rejection('invalidRequest', text);
    }
    const isCopy = image.layers.some((path) => path.startsWith(`${this.#folder}/`));
    if (!(await this.#records.recordUse(image.id)) && isCopy) {
      await this.#records.add(image.id, { access: 'everyone', names: [] });
    }
    return image;
  }

  /** Finds or pulls an image, and reserves it for the attempt. Returns null if it was removed meanwhile. */
  async #reserve(
    engine: ImageEngine,
    { name, sources }: { readonly name: string; readonly sources: readonly ImageSource[] },
    key: AttemptKey,
    signal: AbortSignal,
  ): Promise<StoredImage | null> {
    let image = await this.#findUsable(engine, sources);
    if (image === null) {
      const { waits } = this.#dependencies;
      waits.set(key, `its image ${name} is being pulled`);
      const onWait = ({ message }: Fault): void => waits.set(key, `its image ${name} cannot be pulled yet: ${message}`);
      image = await awaitBucket(() => this.#pullFromFirst(engine, sources, signal), { signal, onWait });
    }
    if (image === null) return null;
    const before = this.#reserved.get(attemptName(key)) ?? [];
    this.#reserved.set(attemptName(key), [...before, image.id]);
    this.#justPulled.delete(image.id);
    if (!(await this.#eviction.awaitRemoval(image.id))) return image;
    this.#known = null;
    return null;
  }

  async #findUsable(engine: ImageEngine, sources: readonly ImageSource[]): Promise<StoredImage | null> {
    for (const { storedAs, credentials } of sources) {
      const image = await this.#find(engine, storedAs);
      if (image !== null && (await this.#mayUse(engine, image, credentials))) return image;
    }
    return null;
  }

  /**
   * Pulls the image from the first source that works. A registry may give an image to this machine that the cluster
   * cannot fetch, for example after `podman login`.
   */
  async #pullFromFirst(
    engine: ImageEngine,
    [source, ...others]: readonly ImageSource[],
    signal: AbortSignal,
  ): Promise<StoredImage | null> {
    if (source === undefined) return null;
    const { storedAs, credentials } = source;
    try {
      await this.#pulls.runAbortable(JSON.stringify([storedAs, credentials]), signal, (stop) =>
        this.#pull(engine, source, stop),
      );
    } catch (err) {
      if (signal.aborted || others.length === 0) throw err;
      this.#dependencies.logger.info(
        { image: storedAs, err },
        'the cluster cannot fetch an image; this machine pulls it',
      );
      return await this.#pullFromFirst(engine, others, signal);
    }
    return await this.#find(engine, storedAs);
  }

  async #openEngine(): Promise<ImageEngine> {
    this.#engine ??= this.#dependencies.openEngine(this.#folder);
    try {
      const engine = await this.#engine;
      this.#folders = engine.folders;
      return engine;
    } catch (error) {
      // The next job tries to open the engine again.
      this.#engine = null;
      throw error;
    }
  }

  async #pull(engine: ImageEngine, source: ImageSource, signal: AbortSignal): Promise<void> {
    const { storedAs: name, credentials } = source;
    this.#dependencies.logger.info({ image: name }, 'pulling an image');
    const before = (await engine.inspect(name))?.id ?? null;
    const access = credentials === null ? 'everyone' : 'credentials';
    const pending = await this.#pending.add({ name, access, before });
    try {
      await this.#pullWithRoom(engine, source, signal);
    } catch (error) {
      // An aborted or timed-out pull may still store the image, so it stays pending.
      if (!signal.aborted && !isTimeout(error)) await this.#pending.remove(pending);
      throw error;
    }
    const image = await engine.inspect(name);
    if (image !== null) this.#justPulled.add(image.id);
    if (image !== null && image.id !== before) await this.#records.add(image.id, { access, names: [name] });
    await this.#pending.remove(pending);
    if (image === null) return;
    const entitled = this.#acceptedCredentials.get(image.id) ?? new Set();
    this.#acceptedCredentials.set(image.id, entitled.add(credentials));
  }

  async #pullWithRoom(engine: ImageEngine, source: ImageSource, signal: AbortSignal): Promise<void> {
    try {
      await this.#store(engine, source, signal);
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      // The images may be on another disk than the rest.
      await this.#free(engine, () => false);
      await this.#dependencies.freeAll();
      // The pull is repeated even if these calls have freed nothing, because the watch of the disk may have been faster.
      await this.#store(engine, source, signal);
    }
  }

  async #free(engine: ImageEngine, isEnough: () => boolean): Promise<void> {
    try {
      await this.#eviction.free(engine, isEnough);
    } finally {
      // The cached lookups are dropped, because removing only an unpacked copy does not change the engine's version.
      this.#known = null;
    }
  }

  async #store(
    engine: ImageEngine,
    { storedAs, credentials, cluster }: ImageSource,
    signal: AbortSignal,
  ): Promise<void> {
    if (cluster === null) return await engine.pull(storedAs, { credentials, signal });
    const load = (folder: string) => engine.load(storedAs, folder, signal);
    await this.#dependencies.registry.withLayout(cluster, { temporary: temporaryImages(this.#folder), signal }, load);
  }

  /** Whether the registry would give the image to a job with these credentials, as far as this is known. */
  async #mayUse(engine: ImageEngine, { id }: StoredImage, credentials: string | null): Promise<boolean> {
    let record = await this.#records.get(id);
    if (record === null) {
      await this.#pending.complete((name) => this.#find(engine, name));
      record = await this.#records.get(id);
    }
    return record?.access !== 'credentials' || this.#acceptedCredentials.get(id)?.has(credentials) === true;
  }

  /**
   * Looks up a stored image. The engine is asked only if its images may have changed, because that takes longer than
   * starting a container.
   */
  async #find(engine: ImageEngine, name: string): Promise<StoredImage | null> {
    const version = await engine.version();
    if (version === null) return await engine.inspect(name);
    if (this.#known?.version !== version) this.#known = { version, images: new Map() };
    const { images } = this.#known;
    const known = images.get(name);
    if (known !== undefined) return known;
    const found = await engine.inspect(name);
    images.set(name, found);
    return found;
  }

  /**
   * Returns the end of an attempt that did not get its image. The job fails if the image is at fault, and is otherwise
   * retried on any machine.
   */
  #endWithoutImage(error: unknown): AttemptEnd {
    const reason = `its image: ${errorMessage(error)}`;
    this.#dependencies.logger.info({ reason }, 'the image of a job could not be prepared');
    if (isDiskFull(error)) return machineUnable(reason);
    if (error instanceof Rejection) return jobFaultEnd(null, reason);
    this.#dependencies.engineCheck.recheck();
    // A pull that timed out took so long that it must count against the job's few retries.
    return isTimeout(error) ? machineFailed(reason) : preparationFailed(reason);
  }
}

function isDiskFull(error: unknown): boolean {
  return /no space left on device/i.test(errorMessage(error));
}

function isTimeout(error: unknown): boolean {
  return error instanceof Fault && error.code === 'timedOut';
}
