import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { SharedTasks } from '../../../src/async/shared-tasks.ts';
import { readTool } from '../../platform/run-tool.ts';
import {
  type ImageEngineCall,
  bindEngineCall,
  type EngineOptions,
  fileVersion,
  inspectImage,
  PULL_TIMEOUT_MS,
  withLogin,
} from './image-calls.ts';
import { DEFAULT_REGISTRY, fullImageName, type ImageEngine, nameInRegistry } from './image-engine.ts';
import { imageFrom, layersOf } from './inspected-image.ts';

/** The name of Docker Hub in docker's configuration files. */
const HUB = 'https://index.docker.io/v1/';
/** The storage driver whose layers need no copy. */
const MOUNTABLE = 'overlay2';

/**
 * Two paths in the folder of each storage driver: the file with the images' names, and a folder with a file for each
 * image.
 */
const NAMES = 'repositories.json';
const IMAGES = 'imagedb/content/sha256';

/** Opens the docker daemon of the machine, whose images are shared with its other users. */
export async function openDocker(options: EngineOptions): Promise<ImageEngine> {
  const call = bindEngineCall(options, []);
  const about = await call(['info', '--format', '{{.Driver}} {{.DockerRootDir}}']);
  const [, driver = '', root = ''] = /^(\S*) (.*)/.exec(about) ?? [];
  const unpacked = new UnpackedImages({ call }, options);
  const records = new DockerRecords({ root, driver });
  const folders = [root, ...(driver === MOUNTABLE ? [] : [options.folder])];
  return {
    folders,
    async inspect(name) {
      const found = await inspectImage(call, fullImageName(name));
      if (found === null) return null;
      const id = found.Id.replace(/^sha256:/, '');
      await records.checkLocal(id);
      return imageFrom(found, layersOf(found) ?? [await unpacked.folderOf(id)]);
    },
    async pull(name, { credentials, signal }) {
      const full = nameInRegistry(name);
      const limits = { signal, timeoutMs: PULL_TIMEOUT_MS };
      if (credentials === null) {
        await call(['pull', '--quiet', full], limits);
        return;
      }
      const [registry = ''] = full.split('/', 1);
      const registries = [registry === DEFAULT_REGISTRY ? HUB : registry];
      await withLogin(options, { registries, credentials }, (login) =>
        call(['pull', '--quiet', full], { ...limits, env: { ...options.env, DOCKER_CONFIG: login } }),
      );
    },
    async load(_name, folder, signal) {
      const archive = `${folder}.tar`;
      const limits = { signal, timeoutMs: PULL_TIMEOUT_MS };
      await readTool(['tar', '--create', '--file', archive, '--directory', folder, '.'], limits);
      try {
        await call(['load', '--quiet', '--input', archive], limits);
      } finally {
        await rm(archive, { force: true });
      }
    },
    async remove(id, names) {
      await unpacked.remove(id);
      // Other users of the daemon may have moved a name to another image, so only names that still point to this image
      // are removed.
      const found = await Promise.all(names.map((name) => inspectImage(call, name)));
      const own = names.filter((_, at) => found[at]?.Id === `sha256:${id}`);
      if (own.length > 0) await call(['image', 'rm', ...own]);
    },
    version: () => records.version(),
  };
}

/** The files in which a docker daemon of this machine records its images. They show when the images have changed. */
class DockerRecords {
  readonly #folder: string;
  /**
   * Whether the daemon's files are on this machine; null until an image was found. The daemon may be remote, or have no
   * such files, as with containerd's storage.
   */
  #isLocal: boolean | null = null;

  /** Creates the records of a daemon, from its root folder and the name of its storage driver. */
  constructor({ root, driver }: { readonly root: string; readonly driver: string }) {
    this.#folder = join(root, 'image', driver);
  }

  /** Checks once whether the folder belongs to this daemon, which the file of one of its images proves. */
  async checkLocal(id: string): Promise<void> {
    this.#isLocal ??= (await fileVersion(join(this.#folder, IMAGES, id))) !== null;
  }

  /** See `ImageEngine.version`. */
  async version(): Promise<string | null> {
    if (this.#isLocal !== true) return null;
    const versions = await Promise.all([NAMES, IMAGES].map((path) => fileVersion(join(this.#folder, path))));
    return versions.includes(null) ? null : versions.join('\n');
  }
}

/**
 * Images as folders, for engines whose storage has no folders that could be mounted: docker keeps them in the storage
 * of containerd since version 29.
 */
export class UnpackedImages {
  readonly #call: ImageEngineCall;
  readonly #folder: string;
  readonly #temporary: string;
  readonly #unpacking = new SharedTasks();

  constructor(
    { call }: { readonly call: ImageEngineCall },
    folders: { readonly folder: string; readonly temporary: string },
  ) {
    this.#call = call;
    this.#folder = join(folders.folder, 'unpacked');
    this.#temporary = folders.temporary;
  }

  /**
   * Returns the folder with the files of an image, and unpacks it if necessary. The folder is complete or does not
   * exist.
   * @throws the error of the step that failed
   */
  async folderOf(id: string): Promise<string> {
    const path = join(this.#folder, id);
    if (!existsSync(path)) await this.#unpacking.run(id, () => this.#unpack(id, path));
    return path;
  }

  async remove(id: string): Promise<void> {
    const path = join(this.#folder, id);
    if (!existsSync(path)) return;
    // The folder is renamed first, so that a crash cannot leave a partial image that a later job would use.
    const removed = join(this.#temporary, `remove-${randomUUID()}`);
    await rename(path, removed);
    await rm(removed, { recursive: true, force: true });
  }

  async #unpack(id: string, path: string): Promise<void> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    // Only the files of a container can be exported. It is never started, so its command does not matter.
    const container = (await this.#call(['create', id, 'none'])).trim();
    const folder = await mkdtemp(join(this.#temporary, 'unpack-'));
    try {
      const archive = join(folder, 'image.tar');
      await this.#call(['export', '--output', archive, container], { timeoutMs: PULL_TIMEOUT_MS });
      await mkdir(join(folder, 'files'), { mode: 0o755 });
      await readTool(['tar', '--extract', '--numeric-owner', '--same-permissions', '--xattrs', '-f', archive], {
        cwd: join(folder, 'files'),
      });
      await rm(archive);
      // Nothing verifies the files later, so they are synced before the rename: a loss of power must not leave an image
      // with empty files.
      await readTool(['sync', '-f', folder], { timeoutMs: PULL_TIMEOUT_MS });
      await rename(join(folder, 'files'), path);
    } finally {
      // A container that cannot be removed must neither fail the image nor hide an earlier error.
      await this.#call(['rm', '--force', container]).catch(() => undefined);
      await rm(folder, { recursive: true, force: true });
    }
  }
}
