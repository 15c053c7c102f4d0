import { createReadStream } from 'node:fs';
import { chmod, lstat, mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { errorCode } from '../../../../src/base/errors.ts';
import { hashFile } from '../../../../node/client/stored-content.ts';
import { writeFileAtomically } from '../../../../node/client/write-whole.ts';
import { nameSome } from '../results/describe-case.ts';

/** A file as a batch has left it. */
export interface Update {
  /** The path relative to the root of the working copy. */
  readonly path: string;
  /** The file on this machine that has the new content. */
  readonly source: string;
  /** The file on this machine with the content that the workers started with. If it does not exist, the file is new. */
  readonly original: string;
  readonly mode: number;
}

interface Versions {
  readonly update: Update;
  /** The hash of the content that the workers started with, or null for a new file. */
  readonly before: string | null;
  /** The hashes of the contents that batches have written. */
  readonly after: Set<string | null>;
}

/** Collects the files that batches have changed, and writes those without a conflict to the working copy. */
export class Updates {
  readonly #root: string;
  readonly #files = new Map<string, Versions>();
  readonly #deleted = new Set<string>();
  readonly #refused = new Map<string, string>();

  constructor(root: string) {
    this.#root = root;
  }

  /** Notes a file that a batch has written, unless it equals what the workers started with. */
  async add(update: Update): Promise<void> {
    const [before, after] = await Promise.all([hashOf(update.original), hashOf(update.source)]);
    if (before !== after) this.#files.getOrInsert(update.path, { update, before, after: new Set() }).after.add(after);
  }

  noteDeleted(path: string): void {
    this.#deleted.add(path);
  }

  /**
   * Keeps a file from being written.
   * @param reason continues "not updated, because"
   */
  refuse(path: string, reason: string): void {
    this.#refused.set(path, reason);
  }

  /** Writes the updates to the working copy, and returns notices about what was and was not written. */
  async write(): Promise<readonly string[]> {
    const written: string[] = [];
    for (const [path, versions] of this.#files) {
      const reason = this.#refused.get(path) ?? (await this.#writeOne(versions).catch(reasonOf));
      if (reason === null) written.push(path);
      else this.refuse(path, reason);
    }
    const kept: string[] = [];
    for (const path of this.#deleted) {
      if (this.#files.has(path)) continue;
      // A file that is not in the working copy needs no notice.
      const stats = await lstat(join(this.#root, path)).catch(() => null);
      if (stats !== null) kept.push(path);
    }
    const refused = Map.groupBy(this.#refused.keys(), (path) => this.#refused.get(path));
    return [
      ...(written.length > 0 ? [`updated ${nameSome(written)}`] : []),
      ...[...refused].map(([reason, paths]) => `not updated, because ${reason}: ${nameSome(paths)}`),
      ...(kept.length > 0 ? [`not deleted, although the command alone may delete them: ${nameSome(kept)}`] : []),
    ];
  }

  /** Writes one file unless it has a conflict or an unsafe path. Returns why it was not written, or null. */
  async #writeOne({ update: { path, source, mode }, before, after }: Versions): Promise<string | null> {
    if (after.size > 1) return 'batches wrote different contents';
    if (path.toLowerCase().split('/').includes('.git')) return 'they belong to git';
    for (let part = path; part !== '.'; part = dirname(part)) {
      // The parts of a new file's path may not exist yet.
      const stats = await lstat(join(this.#root, part)).catch(() => null);
      if (stats !== null && !(part === path ? stats.isFile() : stats.isDirectory()))
        return 'a link or another kind of file is in their path';
    }
    const target = join(this.#root, path);
    const current = await hashOf(target);
    if (after.has(current)) return null;
    if (current !== before) return 'your files differ from those that the tests started with';
    // A new file has no mode to keep.
    const existing = await lstat(target).catch(() => null);
    await mkdir(dirname(target), { recursive: true });
    await writeFileAtomically(target, createReadStream(source), { mode: existing?.mode ?? mode | 0o600 });
    if (existing !== null) await chmod(target, existing.mode);
    return null;
  }
}

/** Returns the hash of a file, or null if there is no such file. */
async function hashOf(path: string): Promise<string | null> {
  return await hashFile(path).catch((error: unknown) => {
    if (/^(?:ENOENT|ENOTDIR|EISDIR)$/.test(errorCode(error) ?? '')) return null;
    throw error;
  });
}

function reasonOf(error: unknown): string {
  if (error instanceof Error && 'syscall' in error && 'code' in error)
    return `writing failed with ${String(error.code)}`;
  throw error;
}
