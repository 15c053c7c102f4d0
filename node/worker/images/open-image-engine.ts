import { mkdir, rm } from 'node:fs/promises';
import { findEngine } from '../../runner/isolation/container/find-engine.ts';
import { DEFAULT_PATH } from '../../runner/launch/job-environment.ts';
import { openDocker } from './image-docker.ts';
import { type ImageEngine, temporaryImages } from './image-engine.ts';
import { openPodman } from './image-podman.ts';
import { asContainerRoot } from './own-user-namespace.ts';

/**
 * With these, podman uses the user namespace in which it runs, as if it had made it. Otherwise it would leave a process
 * behind that keeps its own namespace open.
 */
const ROOTLESS = {
  _CONTAINERS_USERNS_CONFIGURED: 'done',
  _CONTAINERS_ROOTLESS_UID: String(process.getuid?.()),
  _CONTAINERS_ROOTLESS_GID: String(process.getgid?.()),
};

/**
 * Removes what an earlier process of this node has left, such as credentials for a registry. Call it before all others.
 * @param folder that of `openImageEngine`
 */
export async function removeTemporaryImages(folder: string): Promise<void> {
  await rm(temporaryImages(folder), { recursive: true, force: true });
}

/**
 * @param folder for images and temporary files, which no other process uses
 * @throws an error if this machine has neither podman nor docker
 */
export async function openImageEngine(folder: string, env: NodeJS.ProcessEnv = process.env): Promise<ImageEngine> {
  const program = findEngine(`${env['PATH'] ?? ''}:${DEFAULT_PATH}`);
  if (program === null) throw new Error('this machine has neither podman nor docker');
  const temporary = temporaryImages(folder);
  await mkdir(temporary, { recursive: true, mode: 0o700 });
  const options = { executable: program.executable, folder, temporary, env };
  if (program.kind === 'docker') return await openDocker(options);
  const within = await asContainerRoot();
  return await openPodman(within.length === 0 ? options : { ...options, within, env: { ...env, ...ROOTLESS } });
}
