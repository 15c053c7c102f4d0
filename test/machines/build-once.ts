import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { TOOLS } from '../support/needs/tools-folder.ts';

const CACHE = join(TOOLS, 'machines');

/** Runs the script in an empty folder, unless the same script has succeeded before, and returns that folder. */
export async function buildOnce(name: string, script: string): Promise<string> {
  const folder = join(CACHE, `${name}-${hash('sha256', script).slice(0, 12)}`);
  if (existsSync(folder)) return folder;
  process.stderr.write(`Building ${folder}, which takes a few minutes\n`);
  await mkdir(CACHE, { recursive: true });
  const unfinished = await mkdtemp(`${folder}.unfinished-`);
  try {
    // With its own mounts, a script that fails leaves no /dev or /proc in the folder that is removed below.
    await promisify(execFile)('unshare', ['--mount', 'bash', '-euc', script], { cwd: unfinished });
    if (!existsSync(folder)) await rename(unfinished, folder);
    return folder;
  } finally {
    await rm(unfinished, { recursive: true, force: true });
  }
}
