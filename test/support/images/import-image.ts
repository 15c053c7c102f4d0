import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

export interface NewImage {
  readonly name: string;
  /** The folder with its files. */
  readonly root: string;
  /** As lines of a Dockerfile. */
  readonly changes?: readonly string[];
}

/** Adds an image to those that the node with this data folder has for its jobs. */
export function importImage(dataDir: string, { name, root, changes = [] }: NewImage): void {
  const images = join(dataDir, 'images');
  const storage = ['--root', `${images}/storage`, '--runroot', `${images}/run`, '--storage-driver', 'overlay'];
  const options = [...storage, '--storage-opt', 'overlay.skip_mount_home=true'];
  const input = execFileSync('tar', ['-C', root, '-c', '.'], { maxBuffer: 2 ** 30 });
  const image = [...changes.flatMap((change) => ['--change', change]), '-', name];
  execFileSync('podman', [...options, 'import', '--quiet', ...image], { input });
}
