import { randomUUID } from 'node:crypto';
import { mkdir, readdir, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Logger } from 'pino';
import { errorCode, Fault } from '../../../src/base/errors.ts';
import { withStorageErrors } from '../../platform/fs/storage-error.ts';
import { OWN_FOLDER_MODE, runnerLayout, runnerRoot } from '../../platform/attempts/attempt-layout.ts';
import type { ContainerImage } from '../../runner/index.ts';
import { imagesOfAttempts } from './image-eviction.ts';
import { copyMachinePrograms, HELPER_PATH, WATCHED_PATHS } from './machine-programs.ts';

export interface HelperImageDependencies {
  /** Replaces `copyMachinePrograms`. */
  readonly copyPrograms?: (folder: string) => Promise<void>;
  /** Replaces `machineVersion`. */
  readonly readVersion?: () => Promise<string>;
  /** See `MachineDisk`. */
  readonly disk: { withRoom(write: () => Promise<void>): Promise<void> };
  readonly removeFolder: (path: string) => Promise<void>;
  readonly logger: Logger;
}

/** How long an image is given to new jobs. Security updates can replace a library without changing a watched path. */
const IMAGE_LIFETIME_MS = 24 * 60 * 60_000;
/**
 * How long an image is kept after it was last given to a job. An attempt records its image only when it starts, and
 * until then it may wait for inputs or for a device.
 */
const KEPT_AFTER_USE_MS = 24 * 60 * 60_000;
/**
 * How many replaced images are kept. Jobs that install programs on the machine would otherwise fill its disk with
 * images that no attempt names.
 */
const EARLIER_IMAGES_MAX = 4;
/** After a failure, jobs get the earlier image for this long, or no helper if the machine lacks the programs. */
const RETRY_AFTER_MS = 60_000;
/** The room that is made for an image that has not fitted. One with git has about 45 MiB. */
const IMAGE_BYTES = 128 * 1024 * 1024;

interface Built {
  /** Null if the image could not be built. */
  readonly image: ContainerImage | null;
  /** The result of `machineVersion` from before the copy began. */
  readonly version: string;
  readonly validUntil: number;
}

/**
 * The image in which the `helper` of jobs runs: a copy of some programs of this machine. It is made when a job first
 * needs it, and again when the machine's packages have changed. A container never sees the machine's own folders, where
 * its root could read private files.
 */
export class HelperImage {
  readonly #dependencies: HelperImageDependencies;
  readonly #folder: string;
  readonly #attempts: string;
  #built: Built | null = null;
  #preparing: Promise<ContainerImage | null> | null = null;
  /** When each image of this process was last given to a job, by its id, from the oldest image to the newest. */
  readonly #usedAt = new Map<string, number>();

  constructor(dependencies: HelperImageDependencies, { dataDir }: { readonly dataDir: string }) {
    this.#dependencies = dependencies;
    this.#folder = resolve(runnerRoot(dataDir), 'helper-images');
    this.#attempts = runnerLayout(runnerRoot(dataDir)).attempts;
  }

  /**
   * Returns the current image, which is built if necessary, or null if the job has to run without its helper.
   * @throws Error if the machine is short of something, such as space, and has no earlier image
   */
  prepare(): Promise<ContainerImage | null> {
    this.#preparing ??= this.#prepare().finally(() => (this.#preparing = null));
    return this.#preparing;
  }

  async #prepare(): Promise<ContainerImage | null> {
    const { readVersion = machineVersion } = this.#dependencies;
    const version = await readVersion();
    if (this.#built?.version !== version || performance.now() > this.#built.validUntil) {
      const earlier = this.#built?.image ?? null;
      const image = await this.#build().catch((error: unknown) => {
        if (earlier === null || !this.#usedAt.has(earlier.id)) throw error;
        return earlier;
      });
      const validUntil = performance.now() + (image === null || image === earlier ? RETRY_AFTER_MS : IMAGE_LIFETIME_MS);
      this.#built = { image, version, validUntil };
    }
    const { image } = this.#built;
    if (image !== null) this.#usedAt.set(image.id, performance.now());
    return image;
  }

  /**
   * Builds a new image, or returns null if the machine cannot provide the programs. The files are not synced, so an
   * image of an earlier process is never used again.
   * @throws as `prepare`
   */
  async #build(): Promise<ContainerImage | null> {
    const { disk, logger } = this.#dependencies;
    const id = randomUUID();
    const layer = join(this.#folder, id);
    try {
      await disk.withRoom(() => this.#copyTo(layer));
    } catch (err) {
      if (isShortage(err)) throw err;
      logger.warn({ err }, 'jobs run without their helper, because the programs of this machine cannot be copied');
      return null;
    }
    const env = [`PATH=${HELPER_PATH}`];
    return { id, layers: [layer], env, entrypoint: [], command: [], user: '', workdir: '', ports: [] };
  }

  /** Copies the programs, and leaves nothing after a failure. */
  async #copyTo(layer: string): Promise<void> {
    const { copyPrograms = copyMachinePrograms, removeFolder, logger } = this.#dependencies;
    const warn = (err: unknown): void => logger.warn({ err }, 'helper images that no job uses could not be removed');
    try {
      await withStorageErrors('copying the programs of the helper', async () => {
        await mkdir(this.#folder, { recursive: true, mode: OWN_FOLDER_MODE });
        await this.#removeUnused().catch(warn);
        await copyPrograms(layer);
      });
    } catch (cause) {
      await removeFolder(layer).catch(warn);
      if (!(cause instanceof Fault) || cause.code !== 'diskFull') throw cause;
      throw new Fault('diskFull', cause.message, { cause, causedBy: 'machine', neededBytes: IMAGE_BYTES });
    }
  }

  async #removeUnused(): Promise<void> {
    for (const [id, usedAt] of this.#usedAt) {
      const isExpired = performance.now() - usedAt > KEPT_AFTER_USE_MS;
      if (isExpired || this.#usedAt.size > EARLIER_IMAGES_MAX) this.#usedAt.delete(id);
    }
    const running = await imagesOfAttempts(this.#attempts);
    for (const id of await readdir(this.#folder)) {
      if (!running.has(id) && !this.#usedAt.has(id)) await this.#dependencies.removeFolder(join(this.#folder, id));
    }
  }
}

/** Returns whether an error comes from a shortage: a program could not be started, was killed, or took too long. */
function isShortage(error: unknown): boolean {
  if (error instanceof Fault) return error.causedBy === 'machine';
  const { kind, signal } = error as { readonly kind?: unknown; readonly signal?: unknown };
  return errorCode(error) === 'EAGAIN' || signal === 'SIGKILL' || kind === 'timedOut';
}

/** Returns a text that changes when a program or a certificate is installed, replaced or removed. */
async function machineVersion(): Promise<string> {
  const changedAt = (path: string): Promise<number | null> =>
    stat(path).then(
      ({ mtimeMs }) => mtimeMs,
      // Most machines have only some of the paths.
      () => null,
    );
  return JSON.stringify(await Promise.all(WATCHED_PATHS.map(changedAt)));
}
