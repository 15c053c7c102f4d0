import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../../..');
/** What the command mounts and starts is gone when it ends. */
const ISOLATED = ['--mount', '--pid', '--fork', '--kill-child'];

/** Installs, uses, upgrades and removes a package on a copy of this machine. @returns what install-package.sh prints */
export async function tryInstallation(file: string, emptyFolder: string): Promise<string> {
  const script = join(import.meta.dirname, 'install-package.sh');
  return (await run('unshare', [...ISOLATED, 'sh', script, file, emptyFolder, ROOT])).stdout;
}
