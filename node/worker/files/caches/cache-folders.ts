import { hash, randomUUID } from 'node:crypto';
import { lstat, mkdir, readdir, rename } from 'node:fs/promises';
import { uptime } from 'node:os';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { ContentName } from '../../../../src/content/content-name.ts';
import type { JobCache } from '../../../../src/jobs/caches.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { AMPLE_FREE_SPACE, diskUsage, type DiskRoom, shareInBytes } from '../../../platform/fs/disk-room.ts';
import { readTool } from '../../../platform/run-tool.ts';

export interface CacheFoldersDependencies {
  readonly room: (path: string) => DiskRoom;
  /** Also removes folders that are read-only or belong to a user of an image. */
  readonly removeFolder: (path: string) => Promise<void>;
  readonly logger: Logger;
  /** The id of the machine's current boot, as in `THIS_BOOT`. */
  readonly boot: string | undefined;
}

/**
 * Identifies the cache to which a folder belongs. A folder belongs to one version of a stored cache, so that replacing
 * or removing that version takes effect on all machines.
 */
export interface CacheIdentity extends Pick<ContentName, 'project' | 'name' | 'changedAt'> {
  /**
   * Only jobs that are isolated in the same way share a folder. Unlike a fresh copy, a kept folder can hold a setuid
   * program, or a link to an input of other projects, which the root of an image could change.
   */
  readonly spec: Pick<JobSpec, 'isolation' | 'image'>;
  /** These fields decide what the folder has in common with the stored cache. */
  readonly cache: Pick<JobCache, 'mode' | 'keepTimes'>;
}

/** What is known about the files of a folder that is to be kept. */
export interface CacheFolderContents {
  /** The sum of the sizes of the folder's files. */
  readonly bytes: number;
  /** The space that the folder occupies on the disk. If absent, it is measured later. */
  readonly diskBytes?: number;
  /** The result of `fingerprintOf`. Absent for a resident cache, whose folder may differ from the stored tree. */
  readonly fingerprint?: string;
}

interface Folder {
  readonly name: string;
  /** The hash of the project's name. */
  readonly project: string;
  /** The hash of the cache's identity, without its version. */
  readonly cache: string;
  readonly version: number;
  /** The sum of the sizes of the folder's files. */
  readonly bytes: number;
  readonly usedAt: number;
  readonly fingerprint: string;
  /** The start of the id of the boot in which the folder was kept. Versions before 0.5 record none. */
  readonly boot: string | undefined;
  /** The space that the folder occupies on the disk, or null if it has not been measured yet. */
  diskBytes: number | null;
}

type Measure = (folders: readonly Folder[]) => number;

export const TRIM_EVERY_MS = 60_000;
const MACHINE_SHARE = { part: 0.1, bytes: LIMITS.machineCacheBytes };
/** The name of a kept folder, which holds all that a restarted node must know. Entries with other names are removed. */
const FOLDER_NAME = /^(\w+)-(\w+)-(\d+)-(\d+)-(\d+)\.([\da-f-]+)(?:_(\w+))?$/;
/** How many digits of a boot's id a folder name holds. A name has at most 255 bytes, too few for the whole id. */
const BOOT_DIGITS = 8;

/**
 * The cache folders on this machine that no job uses at present. A folder is moved into one job and back by renaming,
 * so a cache has as many folders as jobs have used it concurrently.
 */
export class CacheFolders {
  readonly #dependencies: CacheFoldersDependencies;
  readonly #root: string;
  readonly #boot: string | undefined;
  readonly #folders = new Set<Folder>();
  /** The names of folders that have yet to be removed. */
  readonly #unwanted = new Set<string>();
  #trimming: Promise<void> | null = null;

  private constructor(dependencies: CacheFoldersDependencies, root: string) {
    this.#dependencies = dependencies;
    this.#root = root;
    this.#boot = dependencies.boot?.slice(0, BOOT_DIGITS);
  }

  /**
   * Finds the folders that earlier runs have kept.
   * @param root a folder on the same file system as the jobs' folders
   * @throws a system error
   */
  static async open(dependencies: CacheFoldersDependencies, root: string): Promise<CacheFolders> {
    const caches = new CacheFolders(dependencies, root);
    await mkdir(root, { recursive: true, mode: 0o700 });
    for (const name of await readdir(root)) caches.#add(name);
    // The files of kept folders are never synced, so they may be incomplete after a loss of power.
    for (const folder of caches.#folders) if (caches.#isOfAnotherBoot(folder)) await caches.#discard(folder);
    return caches;
  }

  /**
   * Moves the largest folder of a cache to a path.
   * @returns the folder's fingerprint, or null if there is no folder
   */
  async take(identity: CacheIdentity, path: string): Promise<string | null> {
    const wanted = hashOf(identity);
    for (const folder of this.#folders)
      if (folder.cache === wanted && folder.version !== identity.changedAt) await this.#discard(folder);
    const [largest] = [...this.#folders].filter(({ cache }) => cache === wanted).sort((a, b) => b.bytes - a.bytes);
    if (largest === undefined) return null;
    this.#folders.delete(largest);
    try {
      await rename(join(this.#root, largest.name), path);
      return largest.fingerprint;
    } catch {
      // A folder that cannot be moved is given up, and the caller fetches the cache instead.
      this.#unwanted.add(largest.name);
      return null;
    }
  }

  /**
   * Moves a folder here from a job that has ended. Only the latest version of a cache stays.
   * @throws a system error
   */
  async keep(identity: CacheIdentity, contents: CacheFolderContents, path: string): Promise<void> {
    const { bytes, diskBytes = null, fingerprint = randomUUID() } = contents;
    const wanted = hashOf(identity);
    const parts = [hash('sha256', identity.project), wanted, identity.changedAt, bytes, Date.now()];
    const name = `${parts.join('-')}.${fingerprint}${this.#boot === undefined ? '' : `_${this.#boot}`}`;
    await rename(path, join(this.#root, name));
    if ((await lstat(join(this.#root, name))).isDirectory()) this.#add(name, diskBytes);
    else this.#unwanted.add(name);
    const siblings = [...this.#folders].filter(({ cache }) => cache === wanted);
    const latest = Math.max(...siblings.map(({ version }) => version));
    for (const folder of siblings) if (folder.version < latest) await this.#discard(folder);
  }

  /** Removes folders that are old, exceed the limits, or leave too little of the disk. Never rejects. */
  trim(now: number): Promise<void> {
    this.#trimming ??= this.#trim(now)
      .catch((err: unknown) => this.#dependencies.logger.warn({ err }, 'the folders of caches could not be removed'))
      .finally(() => (this.#trimming = null));
    return this.#trimming;
  }

  get bytes(): number {
    return sizeOf([...this.#folders]);
  }

  /** Removes folders until this many bytes of the disk are free. See `IdleContent`. */
  async giveWay(freeBytes: number): Promise<void> {
    await this.#trimming;
    await this.#removeUnwanted();
    // The size of a folder may be an estimate, so the disk is measured again after each removal.
    while (this.#folders.size > 0 && this.#dependencies.room(this.#root).free < freeBytes) {
      await this.#discardOne(sizeOf);
      await this.#removeUnwanted();
    }
  }

  /**
   * Whether a folder was kept before the machine's last boot. The boot id is compared too, because the time alone is
   * unreliable with a wrong clock, or if the volume has moved to a machine with a longer uptime.
   */
  #isOfAnotherBoot({ boot = this.#boot, usedAt }: Folder): boolean {
    return boot !== this.#boot || usedAt < Date.now() - uptime() * 1000;
  }

  async #trim(now: number): Promise<void> {
    if (this.#folders.size + this.#unwanted.size === 0) return;
    // The loop runs over a copy, because the folders that jobs add meanwhile must not keep it from ending.
    for (const folder of Array.from(this.#folders)) {
      if (now - folder.usedAt > LIMITS.residentCacheTtlMs) await this.#discard(folder);
      else folder.diskBytes ??= await diskUsage(join(this.#root, folder.name), Infinity);
    }
    const { free, total } = this.#dependencies.room(this.#root);
    const available = sizeOf([...this.#folders]) + free - shareInBytes(total, AMPLE_FREE_SPACE);
    await this.#shrink(sizeOf, Math.min(shareInBytes(total, MACHINE_SHARE), available));
    await this.#shrink(({ length }) => length, LIMITS.machineCaches);
    await this.#removeUnwanted();
  }

  async #removeUnwanted(): Promise<void> {
    for (const name of this.#unwanted) {
      this.#unwanted.delete(name);
      const path = join(this.#root, name);
      // Another process removes many files without delaying the node.
      await readTool(['/bin/sh', '-c', 'rm -rf "$0"', path]).catch(() => this.#dependencies.removeFolder(path));
    }
  }

  async #shrink(measure: Measure, limit: number): Promise<void> {
    while (this.#folders.size > 0 && measure([...this.#folders]) > limit) await this.#discardOne(measure);
  }

  /** Discards the least recently used folder of the largest project. */
  async #discardOne(measure: Measure): Promise<void> {
    const projects = [...Map.groupBy(this.#folders, ({ project }) => project).values()];
    const [largest = []] = projects.sort((a, b) => measure(b) - measure(a));
    const [oldest] = largest.sort((a, b) => a.usedAt - b.usedAt);
    if (oldest !== undefined) await this.#discard(oldest);
  }

  /**
   * Marks a folder for removal. It is renamed first, so that a restart does not mistake a half-removed folder for a
   * cache.
   */
  async #discard(folder: Folder): Promise<void> {
    if (!this.#folders.delete(folder)) return;
    const name = `.${folder.name}`;
    await rename(join(this.#root, folder.name), join(this.#root, name)).then(
      () => this.#unwanted.add(name),
      () => this.#unwanted.add(folder.name),
    );
  }

  #add(name: string, diskBytes: number | null = null): void {
    const [, project, cache, ...rest] = FOLDER_NAME.exec(name) ?? [];
    const [version = 0, bytes = 0, usedAt = 0] = rest.map(Number);
    const [fingerprint = '', boot] = rest.slice(-2);
    if (project === undefined || cache === undefined) this.#unwanted.add(name);
    else this.#folders.add({ name, project, cache, version, bytes, usedAt, fingerprint, boot, diskBytes });
  }
}

function hashOf({ project, name, spec, cache }: CacheIdentity): string {
  const form = cache.mode === 'resident' ? [] : [cache.keepTimes === true];
  return hash('sha256', JSON.stringify([project, name, spec.isolation, spec.image, ...form]));
}

function sizeOf(folders: readonly Folder[]): number {
  return folders.reduce((sum, { bytes, diskBytes }) => sum + (diskBytes ?? bytes), 0);
}
