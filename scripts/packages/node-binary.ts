import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { npmPack } from './npm-pack.ts';

const run = promisify(execFile);

/**
 * Returns the path of an executable of the running version of Node for an architecture. The executable is downloaded
 * into `work` if the architecture is not that of this machine.
 */
export async function nodeExecutableFor(arch: string, work: string): Promise<string> {
  const node = arch === process.arch ? process.execPath : await download(arch, work);
  return removeSymbols(node, work);
}

async function download(arch: string, work: string): Promise<string> {
  const archive = await npmPack(`node-linux-${arch}@${process.versions.node}`, work);
  await run('tar', ['-xzf', archive, '-C', work, 'package/bin/node']);
  return join(work, 'package/bin/node');
}

/**
 * Returns the path of a copy of Node without symbols, or that of the original if they cannot be removed. The symbols
 * are a fifth of the file, and only debuggers of native code use them.
 */
async function removeSymbols(node: string, work: string): Promise<string> {
  const smaller = join(work, 'node');
  try {
    await run('strip', ['-o', smaller, node]);
    return smaller;
  } catch {
    // `strip` is not installed, or does not support this architecture.
    return node;
  }
}
