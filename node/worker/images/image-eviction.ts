import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { errorCode } from '../../../src/base/errors.ts';
import { attemptLayout, parseAttemptName } from '../../platform/attempts/attempt-layout.ts';
import { type DiskShare, isFreeBelow, type DiskRoom } from '../../platform/fs/disk-room.ts';
import { nullIfAbsent, readIfPresent } from '../../platform/fs/files.ts';
import type { ImageEngine } from './image-engine.ts';
import type { ImageRecords } from './image-records.ts';

const MIB = 1024 * 1024;

/** Images are removed while less than this is free. Jobs are ended much later. */
export const IMAGES_MIN_FREE: DiskShare = { part: 0.1, bytes: 4096 * MIB };

export interface ImageEvictionDependencies {
  readonly records: ImageRecords;
  /** Returns the ids of the images of jobs that have not started yet. */
  readonly reserved: () => Iterable<string>;
  /** Returns the space on each disk with images. */
  readonly rooms: () => readonly DiskRoom[];
  readonly logger: Logger;
}

/** Removes images that no job uses, the least recently used first. */
export class ImageEviction {
  readonly #dependencies: ImageEvictionDependencies;
  /** The parent of the attempts' folders. */
  readonly #attempts: string;
  /** The removals in progress, by the id of the image. */
  readonly #removals = new Map<string, Promise<void>>();

  constructor(dependencies: ImageEvictionDependencies, { attempts }: { readonly attempts: string }) {
    this.#dependencies = dependencies;
    this.#attempts = attempts;
  }

  get isNeeded(): boolean {
    return this.#dependencies.rooms().some((room) => isFreeBelow(room, IMAGES_MIN_FREE));
  }

  /**
   * Removes unused images.
   * @param isEnough is asked before each removal
   */
  async free(engine: Pick<ImageEngine, 'remove'>, isEnough: () => boolean): Promise<void> {
    const { records, reserved, logger } = this.#dependencies;
    const running = await imagesOfAttempts(this.#attempts);
    for (const id of await records.leastUsed()) {
      if (isEnough()) break;
      // Further jobs may have been given an image meanwhile.
      if (running.has(id) || new Set(reserved()).has(id)) continue;
      try {
        await this.#removals.getOrInsertComputed(id, () => this.#remove(engine, id));
        logger.info({ image: id }, 'removed an image that no job uses, because disk space is low');
      } catch (err) {
        // Another program has removed the image or uses it.
        logger.info({ err, image: id }, 'an image could not be removed');
      }
    }
  }

  /** Waits for a removal of the image that has begun, and returns whether there was one. */
  async awaitRemoval(id: string): Promise<boolean> {
    const removal = this.#removals.get(id);
    await Promise.allSettled([removal]);
    return removal !== undefined;
  }

  async #remove(engine: Pick<ImageEngine, 'remove'>, id: string): Promise<void> {
    const { records } = this.#dependencies;
    try {
      await engine.remove(id, (await records.get(id))?.names ?? []);
    } finally {
      await records.remove(id).finally(() => this.#removals.delete(id));
    }
  }
}

/**
 * Returns the ids of the images of running jobs, which may have been started by an earlier process of this node.
 * @param attempts the parent of the attempts' folders
 * @throws a system error, after which any image may be in use
 */
export async function imagesOfAttempts(attempts: string): Promise<ReadonlySet<string>> {
  // The folder does not exist before a runner process has started.
  const names = (await readdir(attempts).catch(nullIfAbsent)) ?? [];
  const lists = names.map(async (name) => {
    const key = parseAttemptName(name);
    if (key === null) return [];
    // An attempt without a container has no such file, and an ended one may have a file in place of the folder.
    const list = await readIfPresent(join(attemptLayout(attempts, key).container, 'images')).catch((error: unknown) => {
      if (errorCode(error) === 'ENOTDIR') return null;
      throw error;
    });
    return list?.toString().split('\n') ?? [];
  });
  return new Set((await Promise.all(lists)).flat());
}
