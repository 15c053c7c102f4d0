import { readFile, rename } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Fault } from '../../../src/base/errors.ts';
import {
  callsOf,
  type EngineOptions,
  fileVersion,
  imageFrom,
  inspectImage,
  layersOf,
  PULL_TIMEOUT_MS,
  withLogin,
} from './image-calls.ts';
import { fullName, type ImageEngine, nameInRegistry } from './image-engine.ts';
import { LeftoverLayers, LOADING } from './leftover-layers.ts';

/**
 * Podman with a storage of its own, so that nothing else removes what jobs use, and nothing is removed that others use.
 * Images in the default storage of the machine, such as those built there, can be used but are never changed.
 */
export async function openPodman(options: EngineOptions): Promise<ImageEngine> {
  const { folder, temporary } = options;
  const env = { ...options.env, TMPDIR: temporary };
  const own = join(folder, 'storage');
  const storage = ['--root', own, '--runroot', join(folder, 'run'), '--storage-driver', 'overlay'];
  // Otherwise it leaves a mount that keeps the folder from being removed.
  storage.push('--storage-opt', 'overlay.skip_mount_home=true');
  const usual = await defaultStorage({ ...options, env });
  if (usual !== null) storage.push('--storage-opt', `overlay.imagestore=${usual}`);
  const call = callsOf({ ...options, env }, storage);
  const leftoverLayers = new LeftoverLayers({ call }, { storage: own, temporary });
  await leftoverLayers.remove();

  return {
    folders: [folder],
    async inspect(name) {
      const found = await inspectImage(call, fullName(name));
      if (found === null) return null;
      const layers = layersOf(found);
      if (layers === null) throw new Fault('diskFailed', `podman has no layers of ${name}`);
      return imageFrom(found, layers);
    },
    async pull(name, { credentials, signal }) {
      const full = nameInRegistry(name);
      const pull = (more: readonly string[]) =>
        leftoverLayers.after(() =>
          call(['pull', '--quiet', ...more, `docker://${full}`], { signal, timeout: PULL_TIMEOUT_MS }),
        );
      if (credentials === null) return void (await pull([]));
      const registries = full.split('/', 1);
      await withLogin(options, { registries, credentials }, (login) =>
        pull(['--authfile', join(login, 'config.json')]),
      );
    },
    async load(name, folder, signal) {
      // Before version 5, podman names the image after the path, which must not contain a colon in any version.
      const path = join(dirname(folder), LOADING);
      await rename(folder, path);
      const limits = { cwd: dirname(folder), signal, timeout: PULL_TIMEOUT_MS };
      await leftoverLayers.after(async () => {
        const id = (await call(['pull', '--quiet', `oci:${LOADING}:${name}`], limits)).trim();
        await call(['tag', id, name]);
        await call(['untag', id, `localhost/${LOADING}`]).catch(() => undefined);
      });
    },
    remove: async (id) => void (await call(['image', 'rm', '--force', id])),
    version: () => versionOf(usual === null ? [own] : [own, usual]),
  };
}

/** Null if its images cannot be shared. */
async function defaultStorage(options: EngineOptions): Promise<string | null> {
  const format = '{{.Store.GraphDriverName}}:{{.Store.GraphRoot}}';
  const found = (await callsOf(options, [])(['info', '--format', format])).trim();
  // A comma separates options.
  if (!found.startsWith('overlay:') || found.includes(',')) return null;
  const root = found.slice('overlay:'.length);
  // Layers for a mount program such as fuse-overlayfs mark removed files differently than the kernel does.
  const hasProgram = await readFile(join(root, 'overlay/.has-mount-program'), 'utf8').catch(() => '');
  return hasProgram.trim() === 'true' ? null : root;
}

/** Podman replaces this file whenever it adds, renames or removes an image. */
async function versionOf(roots: readonly string[]): Promise<string> {
  const versions = roots.map((root) => fileVersion(join(root, 'overlay-images/images.json')));
  return (await Promise.all(versions)).join('\n');
}
