import { mkdir, rm } from 'node:fs/promises';
import { DEFAULT_PATH, type EngineProgram, findEngine } from '../../runner/index.ts';
import type { EngineOptions } from './image-calls.ts';
import { openDocker } from './image-docker.ts';
import { type ImageEngine, temporaryImages } from './image-engine.ts';
import { openPodman, openStorage } from './image-podman.ts';
import { asContainerRoot } from './own-user-namespace.ts';

/** The time limit of a call during a trial, which is long enough for a slow machine that is starting. */
const TRIAL_MS = 60_000;

/**
 * The variables that make podman use the user namespace in which it runs, as if it had made it. Otherwise it would
 * leave a process behind that keeps its own namespace open.
 */
const ROOTLESS = {
  _CONTAINERS_USERNS_CONFIGURED: 'done',
  _CONTAINERS_ROOTLESS_UID: String(process.getuid?.()),
  _CONTAINERS_ROOTLESS_GID: String(process.getgid?.()),
};

/**
 * Removes what an earlier process of this node has left, such as credentials for a registry. Call it before any other
 * function of this file.
 * @param folder the folder for images, as passed to `openImageEngine`
 */
export async function removeTemporaryImages(folder: string): Promise<void> {
  await rm(temporaryImages(folder), { recursive: true, force: true });
}

/**
 * Opens podman or docker for the images of jobs.
 * @param folder for images and temporary files, which no other process uses
 * @throws an error if this machine has neither podman nor docker
 */
export async function openImageEngine(folder: string, env: NodeJS.ProcessEnv = process.env): Promise<ImageEngine> {
  const { kind, options } = await prepareEngine(folder, env);
  return kind === 'docker' ? await openDocker(options) : await openPodman(options);
}

/**
 * Checks that the engine can open the storage for the images of jobs, with the usual user and options. The check
 * changes no image, so it may run during pulls.
 * @throws an error with the reason
 */
export async function tryImageEngine(folder: string, env: NodeJS.ProcessEnv = process.env): Promise<void> {
  const { kind, options } = await prepareEngine(folder, env);
  const quick = { ...options, timeoutMs: TRIAL_MS };
  await (kind === 'docker' ? openDocker(quick) : openStorage(quick));
}

async function prepareEngine(
  folder: string,
  env: NodeJS.ProcessEnv,
): Promise<{ readonly kind: EngineProgram['kind']; readonly options: EngineOptions }> {
  const program = findEngine(`${env['PATH'] ?? ''}:${DEFAULT_PATH}`);
  if (program === null) throw new Error('this machine has neither podman nor docker');
  const { kind, executable } = program;
  const within = kind === 'docker' ? [] : await asContainerRoot();
  const temporary = temporaryImages(folder);
  await mkdir(temporary, { recursive: true, mode: 0o700 });
  return {
    kind,
    options: { executable, folder, temporary, within, env: within.length === 0 ? env : { ...env, ...ROOTLESS } },
  };
}
