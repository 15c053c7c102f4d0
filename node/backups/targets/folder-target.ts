import { randomBytes } from 'node:crypto';
import { type FileHandle, link, mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { errorCode } from '../../../src/base/errors.ts';
import { nullIfAbsent, syncFolder } from '../../platform/fs/files.ts';
import { storageError } from '../../platform/fs/storage-error.ts';
import {
  type ObjectRange,
  checkKey,
  type StoredObject,
  type StorageTarget,
} from '../../platform/object-storage/target.ts';

const UNFINISHED = /\.[0-9a-f]{12}\.tmp$/;
const CHUNK_BYTES = 256 * 1024;
/** The error codes of file systems without hard links, such as exFAT and SMB. */
const NO_LINKS: ReadonlySet<unknown> = new Set(['EPERM', 'ENOTSUP', 'ENOSYS']);

/**
 * A target in a folder, where each object is a file that only its owner can read. The first write creates the folder.
 */
export class FolderTarget implements StorageTarget {
  readonly name: string;
  readonly #signal: AbortSignal | undefined;

  constructor(folder: string, signal?: AbortSignal) {
    this.name = resolve(folder);
    this.#signal = signal;
  }

  until(signal: AbortSignal): StorageTarget {
    return new FolderTarget(this.name, this.#signal === undefined ? signal : AbortSignal.any([this.#signal, signal]));
  }

  put(key: string, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<void> {
    return this.#write(key, content, rename);
  }

  create(key: string, content: Uint8Array): Promise<boolean> {
    return this.#write(key, content, publishIfAbsent);
  }

  async get(
    key: string,
    range: ObjectRange = { offset: 0, length: Infinity },
  ): Promise<AsyncIterable<Uint8Array> | null> {
    const path = this.#pathOf(key);
    const file = await this.#do('read', path, () => open(path, 'r').catch(nullIfAbsent));
    return file === null ? null : this.#read(file, path, range);
  }

  async *list(prefix: string): AsyncGenerator<StoredObject, void> {
    for await (const key of this.#keys(prefix)) {
      if (UNFINISHED.test(key)) continue;
      const path = join(this.name, key);
      const found = await this.#do('read', path, () => stat(path).catch(nullIfAbsent));
      if (found !== null) yield { key, size: found.size, modifiedAt: found.mtimeMs };
    }
  }

  async delete(key: string): Promise<void> {
    const path = this.#pathOf(key);
    await this.#do('remove', path, async () => {
      await rm(path, { force: true });
      await syncFolder(dirname(path)).catch(nullIfAbsent);
    });
  }

  async removeUnfinished(prefix: string, names: Pick<RegExp, 'test'>): Promise<void> {
    for await (const key of this.#keys(prefix))
      if (UNFINISHED.test(key) && names.test(key.slice(prefix.length).replace(UNFINISHED, ''))) await this.delete(key);
  }

  async #write<Result>(
    key: string,
    content: Uint8Array | AsyncIterable<Uint8Array>,
    publish: (from: string, to: string) => Promise<Result>,
  ): Promise<Result> {
    const path = this.#pathOf(key);
    const temporary = `${path}.${randomBytes(6).toString('hex')}.tmp`;
    const write = <Value>(step: () => Promise<Value>): Promise<Value> => this.#do('write', path, step);
    await write(() => createFolderDurably(dirname(path)));
    const file = await write(() => open(temporary, 'wx', 0o600));
    try {
      for await (const chunk of content instanceof Uint8Array ? [content] : content)
        await write(() => file.writeFile(chunk));
      await write(() => file.sync());
      await write(() => file.close());
      const result = await write(() => publish(temporary, path));
      await write(() => syncFolder(dirname(path)));
      return result;
    } finally {
      // The file is still open only after a failure, whose error must not be replaced.
      await file.close().catch(() => {});
      // `list` ignores a temporary file that remains, and `removeUnfinished` can delete it.
      await rm(temporary, { force: true }).catch(() => {});
    }
  }

  async *#read(file: FileHandle, path: string, { offset, length }: ObjectRange): AsyncGenerator<Uint8Array, void> {
    try {
      for (let done = 0; done < length;) {
        const chunk = Buffer.allocUnsafeSlow(Math.min(CHUNK_BYTES, length - done));
        const { bytesRead } = await this.#do('read', path, () => file.read(chunk, 0, chunk.length, offset + done));
        if (bytesRead === 0) return;
        done += bytesRead;
        yield chunk.subarray(0, bytesRead);
      }
    } finally {
      await file.close();
    }
  }

  async *#keys(prefix: string): AsyncGenerator<string, void> {
    const path = join(this.name, prefix);
    const entries = await this.#do('list', path, () => readdir(path, { withFileTypes: true }).catch(nullIfAbsent));
    for (const entry of entries ?? []) {
      if (!entry.isDirectory()) yield prefix + entry.name;
      // The root of a file system has this folder, which only root can read.
      else if (entry.name !== 'lost+found') yield* this.#keys(`${prefix}${entry.name}/`);
    }
  }

  #pathOf(key: string): string {
    return join(this.name, checkKey(key));
  }

  async #do<Result>(verb: string, path: string, step: () => Promise<Result>): Promise<Result> {
    this.#signal?.throwIfAborted();
    try {
      return await step();
    } catch (error) {
      throw storageError(error, `cannot ${verb} ${path}`);
    }
  }
}

async function publishIfAbsent(from: string, to: string): Promise<boolean> {
  try {
    await link(from, to).catch(async (error: unknown) => {
      if (!NO_LINKS.has(errorCode(error))) throw error;
      await (await open(to, 'wx', 0o600)).close();
      await rename(from, to);
    });
    return true;
  } catch (error) {
    if (errorCode(error) === 'EEXIST') return false;
    throw error;
  }
}

async function createFolderDurably(path: string): Promise<void> {
  if ((await stat(path).catch(nullIfAbsent)) !== null) return;
  await createFolderDurably(dirname(path));
  await mkdir(path, { mode: 0o700 }).catch((error: unknown) => {
    if (errorCode(error) !== 'EEXIST') throw error;
  });
  await syncFolder(dirname(path));
}
