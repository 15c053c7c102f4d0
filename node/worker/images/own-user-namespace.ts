import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { errorCode } from '../../../src/base/errors.ts';
import { readTool } from '../../platform/run-tool.ts';
import { DEFAULT_PATH, type StartNamespaceHolder, openUserNamespace, removeReadOnly } from '../../runner/index.ts';

const hold: StartNamespaceHolder = async ([program = '', ...args]) => {
  const child = spawn(program, args, { env: { PATH: DEFAULT_PATH }, stdio: 'pipe' });
  const errors = text(child.stderr);
  const pid = await new Promise<number | null>((resolve) => {
    child.stdout.once('data', (data: Buffer) => resolve(Number(data.toString())));
    child.once('close', () => resolve(null));
    child.once('error', () => resolve(null));
  });
  if (pid === null) throw new Error((await errors).trim());
  return { pid, end: () => child.stdin.end() };
};

/** The prefix that enters the user namespace. This process keeps the namespace open, so it needs only one. */
let opened: Promise<readonly string[]> | null = null;

/**
 * Returns a command prefix that runs a program as the root user of containers, who can mount file systems and has
 * access to all files of images. The prefix is empty for root.
 * @throws Error with what is missing; a later call tries again
 */
export async function asContainerRoot(): Promise<readonly string[]> {
  if (process.getuid?.() === 0) return [];
  opened ??= open().catch((error: unknown) => {
    opened = null;
    throw error;
  });
  return opened;
}

async function open(): Promise<readonly string[]> {
  const found = await openUserNamespace(hold);
  if (typeof found === 'string') throw new Error(found);
  return [...found.within, 'unshare', '--mount', '--'];
}

/**
 * Removes a folder, even if it has folders that belong to subordinate ids, as in images, or that jobs made read-only.
 * @throws a system error or an Error with what is missing
 */
export async function removeFolder(folder: string): Promise<void> {
  try {
    await rm(folder, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
  } catch (error) {
    const code = errorCode(error);
    if (process.getuid?.() === 0 || (code !== 'EACCES' && code !== 'EPERM')) throw error;
    await removeForbidden(folder);
  }
}

/** Removes files that are read-only or belong to a subordinate id. */
async function removeForbidden(folder: string): Promise<void> {
  try {
    removeReadOnly(folder);
    // The failed removal may still be deleting files. With `force`, a removal then stops without an error at a file
    // that has just vanished, so its result is checked.
    if (!existsSync(folder)) return;
  } catch {
    // The remaining files belong to other ids, and are removed below.
  }
  await readTool([...(await asContainerRoot()), 'rm', '-rf', '--', folder]);
}
