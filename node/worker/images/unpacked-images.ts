import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { SharedTasks } from '../../../src/async/shared-tasks.ts';
import { type Call, PULL_TIMEOUT_MS } from './image-calls.ts';

const execute = promisify(execFile);

/**
 * Images as folders, for engines whose storage has no folders that could be mounted: docker keeps them in the storage of
 * containerd since version 29.
 */
export class UnpackedImages {
  readonly #call: Call;
  readonly #folder: string;
  readonly #temporary: string;
  readonly #unpacking = new SharedTasks();

  constructor({ call }: { readonly call: Call }, folders: { readonly folder: string; readonly temporary: string }) {
    this.#call = call;
    this.#folder = join(folders.folder, 'unpacked');
    this.#temporary = folders.temporary;
  }

  /** The folder with the files of an image, which is complete or does not exist. @throws what failed */
  async folderOf(id: string): Promise<string> {
    const path = join(this.#folder, id);
    if (!existsSync(path)) await this.#unpacking.run(id, () => this.#unpack(id, path));
    return path;
  }

  async remove(id: string): Promise<void> {
    await rm(join(this.#folder, id), { recursive: true, force: true });
  }

  async #unpack(id: string, path: string): Promise<void> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    // Only the files of a container can be exported. It is never started, so its command does not matter.
    const container = (await this.#call(['create', id, 'none'])).trim();
    const folder = await mkdtemp(join(this.#temporary, 'unpack-'));
    try {
      const archive = join(folder, 'image.tar');
      await this.#call(['export', '--output', archive, container], { timeout: PULL_TIMEOUT_MS });
      await mkdir(join(folder, 'files'), { mode: 0o755 });
      await execute('tar', ['--extract', '--numeric-owner', '--same-permissions', '--xattrs', '-f', archive], {
        cwd: join(folder, 'files'),
      });
      await rename(join(folder, 'files'), path);
    } finally {
      await this.#call(['rm', '--force', container]).catch(() => undefined);
      await rm(folder, { recursive: true, force: true });
    }
  }
}
