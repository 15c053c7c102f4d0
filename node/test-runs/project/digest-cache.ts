import { hash, randomUUID } from 'node:crypto';
import { lstatSync } from 'node:fs';
import { mkdir, readFile, rename, rm, utimes, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Digest } from '../../../src/content/cas/digest.ts';
import { projectCache, trimProjectCache } from './project-cache.ts';

/** More than the coarsest clock of a file system, which counts in steps of two seconds. */
const TICK_MS = 3_000;
const LINE = /^([\d:-]+) ([\da-f]{64})$/gm;

/**
 * The SHA-256 of the files of one project, by their device, inode, size and times. A file that changed during the last
 * tick is not remembered, because it could change again and keep its times.
 */
export class DigestCache {
  readonly #file: string;
  readonly #stored: ReadonlyMap<string, string>;
  readonly #settledBeforeNs: bigint;
  readonly #current = new Map<string, string>();

  private constructor(file: string, stored: ReadonlyMap<string, string>, now: number) {
    this.#file = file;
    this.#stored = stored;
    this.#settledBeforeNs = BigInt(now - TICK_MS) * 1_000_000n;
  }

  /** A missing or damaged cache is empty. @param now the time before the first file is read */
  static async open(env: NodeJS.ProcessEnv, root: string, now: number): Promise<DigestCache> {
    const file = join(projectCache(env, 'test-digests'), hash('sha256', root).slice(0, 24));
    const text = await readFile(file, 'latin1').catch(() => '');
    const lines = text.slice(text.indexOf('\n') + 1);
    const entries = text.startsWith(hash('sha256', lines)) ? [...lines.matchAll(LINE)] : [];
    return new DigestCache(file, new Map(entries.map(([, stamp = '', digest = '']) => [stamp, digest])), now);
  }

  async digestOf(source: string, read: () => Promise<Digest>): Promise<Digest> {
    const { dev, ino, size, mtimeNs, ctimeNs } = lstatSync(source, { bigint: true });
    const stamp = [dev, ino, size, mtimeNs, ctimeNs].join(':');
    const known = this.#stored.get(stamp);
    const digest: Digest = known === undefined ? await read() : { function: 'sha256', hash: known, size: Number(size) };
    const isSettled = mtimeNs < this.#settledBeforeNs && ctimeNs < this.#settledBeforeNs;
    if (isSettled && ino !== 0n) this.#current.set(stamp, digest.hash);
    return digest;
  }

  /** Keeps only the files of this run. A cache that cannot be written costs only time. */
  async save(): Promise<void> {
    if (this.#current.keys().every((stamp) => this.#stored.has(stamp)))
      return await utimes(this.#file, new Date(), new Date()).catch(() => undefined);
    const lines = Array.from(this.#current, (entry) => entry.join(' ')).join('\n');
    const [folder, unfinished] = [dirname(this.#file), `${this.#file}.${randomUUID()}`];
    try {
      await mkdir(folder, { recursive: true, mode: 0o700 });
      await writeFile(unfinished, `${hash('sha256', lines)}\n${lines}`);
      await rename(unfinished, this.#file);
      await trimProjectCache(folder, LIMITS.testHistoryTtlMs);
    } catch {
      await rm(unfinished, { force: true }).catch(() => undefined);
    }
  }
}
