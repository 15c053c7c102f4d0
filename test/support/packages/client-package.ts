import { execFile, execFileSync } from 'node:child_process';
import { renameSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { buildOnce } from './build-once.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../../..');

/** Packs the client as its users do. @returns its archive, and a folder with the files in that */
export function packClient(): { readonly archive: string; readonly unpacked: string } {
  const pack = (work: string): void => {
    const archive = execFileSync(join(ROOT, 'scripts/pack-client'), [work], { encoding: 'utf8' }).trim();
    execFileSync('tar', ['-xzf', archive], { cwd: work });
    renameSync(archive, join(work, 'client.tgz'));
  };
  const folder = buildOnce('client', pack, ['LICENSE', 'docs/reference/client.md']);
  return { archive: join(folder, 'client.tgz'), unpacked: join(folder, 'package') };
}

/** Installs the client into a new folder, where nothing else is. */
export async function installClient(folder: string): Promise<void> {
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, 'package.json'), '{ "private": true, "type": "module" }\n');
  await run('npm', ['install', '--offline', '--no-audit', '--no-fund', packClient().archive], { cwd: folder });
}
