import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../../..');
/** What the command mounts and starts is gone when it ends. */
const ISOLATED = ['--mount', '--pid', '--fork', '--kill-child'];

export function lacksTool(program: string): boolean {
  return spawnSync(program, ['--version']).status !== 0;
}

/** Why a package cannot be installed as `tryInstallation` does it; null when it can. */
export function lacksInstallation(tool: string, debianPackage: string): string | null {
  if (lacksTool(tool)) return `Debian's package ${debianPackage} is not installed`;
  const folder = mkdtempSync(join(tmpdir(), 'quorate-overlay-'));
  try {
    const probe = `mount -t tmpfs tmpfs ${folder} && cd ${folder} && mkdir upper work root && mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root`;
    const { status } = spawnSync('unshare', [...ISOLATED, 'sh', '-c', probe]);
    return status === 0 ? null : 'needs root on Linux, and overlay file systems';
  } finally {
    rmdirSync(folder);
  }
}

/** Installs, uses, upgrades and removes a package on a copy of this machine. @returns what install-package.sh prints */
export async function tryInstallation(file: string, emptyFolder: string): Promise<string> {
  const script = join(import.meta.dirname, 'install-package.sh');
  return (await run('unshare', [...ISOLATED, 'sh', script, file, emptyFolder, ROOT])).stdout;
}
