import { readFile, rename, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { errorCode, Fault } from '../../../src/base/errors.ts';
import { qualifiedImageName } from '../../../src/content/images/image-name.ts';
import {
  type ImageEngineCall,
  bindEngineCall,
  type EngineOptions,
  fileVersion,
  inspectImage,
  PULL_TIMEOUT_MS,
  removePodmanImage,
  withLogin,
} from './image-calls.ts';
import { fullImageName, type ImageEngine, nameInRegistry } from './image-engine.ts';
import { imageFrom, type InspectedImage, layersOf } from './inspected-image.ts';
import { LeftoverLayers, LOADING_IMAGE_NAME } from './leftover-layers.ts';

/** The names of podman's storage and run root within the folder for images. */
const STORAGE = 'storage';
const RUN_ROOT = 'run';
/** An image that does not exist. Looking for it makes podman open the storage. */
const ABSENT_IMAGE = 'localhost/quorate-absent';

const number = z.number().nullish();
/**
 * The fields of a config that podman's `inspect` omits. It reports only the health check, and only if the image has
 * Docker's format, which those of the cluster never have.
 */
const unreported = z.object({
  config: z.object({
    Healthcheck: z
      .object({ Test: z.array(z.string()).nullable().default(null) })
      .nullable()
      .default(null),
    StopTimeout: number,
    Memory: number,
    MemorySwap: number,
    CpuShares: number,
  }),
});

/**
 * Opens podman with a storage of its own, so that nothing else removes what jobs use, and nothing is removed that
 * others use. Images in the default storage of the machine, such as those built there, can be used but are never
 * changed.
 */
export async function openPodman(options: EngineOptions): Promise<ImageEngine> {
  const { folder, temporary } = options;
  const own = join(folder, STORAGE);
  const [callOwn, usual] = await Promise.all([openStorage(options), defaultStorage(options)]);
  const shared = usual === null ? [] : ['--storage-opt', `overlay.imagestore=${usual}`];
  // Pulls do not use this call, or they would borrow layers that the machine's owner can remove.
  const call: ImageEngineCall = (args, more) => callOwn([...shared, ...args], more);
  const leftoverLayers = new LeftoverLayers({ call }, { storage: own, temporary });
  await leftoverLayers.remove();
  const roots = usual === null ? [own] : [own, usual];
  // Podman prints the id of the image that has `LOADING_IMAGE_NAME` at the end of a load. With two loads at once, that
  // may be the other image.
  const loading = new Semaphore(1);

  return {
    folders: [folder],
    async inspect(name) {
      const full = fullImageName(name);
      const found = await inspectImage(call, full);
      if (found === null || (full.includes('@') && !isOfRepository(found, full))) return null;
      const layers = layersOf(found);
      if (layers === null) throw new Fault('diskFailed', `podman has no layers of ${name}`);
      return imageFrom({ ...found, Config: { ...(await unreportedFields(roots, found.Id)), ...found.Config } }, layers);
    },
    async pull(name, { credentials, signal }) {
      // With `docker://`, podman refuses a tag beside a digest.
      const full = nameInRegistry(name).replace(/:[^:/@]+@/, '@');
      const pull = (more: readonly string[]) =>
        leftoverLayers.runPull(() =>
          callOwn(['pull', '--quiet', ...more, `docker://${full}`], { signal, timeoutMs: PULL_TIMEOUT_MS }),
        );
      if (credentials === null) {
        await pull([]);
        return;
      }
      const registries = full.split('/', 1);
      await withLogin(options, { registries, credentials }, (login) =>
        pull(['--authfile', join(login, 'config.json')]),
      );
    },
    async load(name, folder, signal) {
      // Before version 5, podman names the image after the path, which must not contain a colon in any version. So the
      // folder gets a fixed name, and is passed as a relative path.
      const path = join(dirname(folder), LOADING_IMAGE_NAME);
      await rename(folder, path);
      const limits = { cwd: dirname(folder), signal, timeoutMs: PULL_TIMEOUT_MS };
      const loadAndName = async (): Promise<void> => {
        const id = (await callOwn(['pull', '--quiet', `oci:${LOADING_IMAGE_NAME}:${name}`], limits)).trim();
        await call(['tag', id, name]);
        // From podman 5 on, the image does not have this name, so a failure is ignored.
        await call(['untag', id, `localhost/${LOADING_IMAGE_NAME}`]).catch(() => undefined);
      };
      const release = await loading.acquire(signal);
      await leftoverLayers.runPull(loadAndName).finally(release);
    },
    remove: (id) => removePodmanImage(call, id),
    version: () => versionOf(roots),
  };
}

/**
 * Returns a function that calls podman with the storage of this node, once one such call has worked.
 *
 * Podman 4 refuses a run root of more than 50 characters, and then gets a relative path. It records the path in the
 * storage as it was given and refuses any other, also after an upgrade. So the absolute path must stay where it works.
 * @throws as `ImageEngineCall`
 */
export async function openStorage(options: EngineOptions): Promise<ImageEngineCall> {
  const { folder } = options;
  const runRoot = join(folder, RUN_ROOT);
  const absolute = storageCalls(options, runRoot);
  try {
    await inspectImage(absolute, ABSENT_IMAGE);
    return absolute;
  } catch (error) {
    if (!(error instanceof Fault) || !/run ?root/i.test(error.message)) throw error;
  }
  const relative = storageCalls(options, RUN_ROOT);
  const call: ImageEngineCall = async (args, { cwd, ...more } = {}) => {
    // Any other working directory is a temporary folder, in which a link makes the relative path valid.
    if (cwd !== undefined) await symlink(runRoot, join(cwd, RUN_ROOT)).catch(ignoreExisting);
    return await relative(args, { ...more, cwd: cwd ?? folder });
  };
  await inspectImage(call, ABSENT_IMAGE);
  return call;
}

/** Podman finds a digest under any name, which would give a job the image of another project or registry. */
function isOfRepository({ RepoDigests }: InspectedImage, fullName: string): boolean {
  // Podman stores the images of Docker Hub's earlier address under its present one.
  const wanted = qualifiedImageName(fullName.replace(/^index\.(?=docker\.io\/)/, ''));
  return (RepoDigests ?? []).some((stored) => qualifiedImageName(stored) === wanted);
}

function storageCalls(options: EngineOptions, runRoot: string): ImageEngineCall {
  const storage = ['--root', join(options.folder, STORAGE), '--runroot', runRoot, '--storage-driver', 'overlay'];
  // Without this option, podman leaves a mount that keeps the folder from being removed.
  return podmanCalls(options, [...storage, '--storage-opt', 'overlay.skip_mount_home=true']);
}

function podmanCalls(options: EngineOptions, first: readonly string[]): ImageEngineCall {
  return bindEngineCall({ ...options, env: { ...options.env, TMPDIR: options.temporary } }, first);
}

function ignoreExisting(error: unknown): void {
  if (errorCode(error) !== 'EEXIST') throw error;
}

/** Returns the root of the machine's default storage, or null if its images cannot be shared. */
async function defaultStorage(options: EngineOptions): Promise<string | null> {
  const format = '{{.Store.GraphDriverName}}:{{.Store.GraphRoot}}';
  const found = (await podmanCalls(options, [])(['info', '--format', format])).trim();
  // A path with a comma cannot be passed, because a comma separates options.
  if (!found.startsWith('overlay:') || found.includes(',')) return null;
  const root = found.slice('overlay:'.length);
  // A mount program such as fuse-overlayfs writes other whiteouts than the kernel, so its layers cannot be shared.
  const hasProgram = await readFile(join(root, 'overlay/.has-mount-program'), 'utf8').catch(() => '');
  return hasProgram.trim() === 'true' ? null : root;
}

/**
 * Reads the fields that podman does not report from the config in its storage. The fields are only used to show the
 * user what is ignored, so it is harmless if a storage with another layout yields none.
 */
async function unreportedFields(roots: readonly string[], id: string): Promise<object> {
  for (const root of roots) {
    try {
      const text = await readFile(join(root, 'overlay-images', id, `=${btoa(`sha256:${id}`)}`), 'utf8');
      return unreported.parse(JSON.parse(text)).config;
    } catch {
      // The image may be in the next storage.
    }
  }
  return {};
}

/**
 * Returns the version of each storage's list of images, which podman replaces whenever it adds, renames or removes one.
 */
async function versionOf(roots: readonly string[]): Promise<string> {
  const versions = roots.map((root) => fileVersion(join(root, 'overlay-images/images.json')));
  return (await Promise.all(versions)).join('\n');
}
