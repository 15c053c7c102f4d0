import { mkdir, open, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { sleep } from '../../../src/async/sleep.ts';
import { errorCode } from '../../../src/base/errors.ts';
import { runnerLayout, runnerRoot } from '../../platform/attempts/attempt-layout.ts';
import { readIfPresent } from '../../platform/fs/files.ts';
import { isAlive, type ProcessIdentity, readRunnerFile } from '../../runner/index.ts';
import { removeFolder } from '../../worker/images/own-user-namespace.ts';
import type { EngineMachine } from '../driver.ts';
import { lastErrorInFile } from '../engine-output.ts';

const PROCESS_FILE = 'process.json';
const LOG_FILE = 'worker.log';
/** The time between TERM and KILL. A worker needs up to 15 s to end its jobs and to send their logs. */
const GRACE_MS = 20_000;
const POLL_MS = 50;

const processIdentity = z.object({ pid: z.int().positive(), startTime: z.string() });

/** One folder for each machine, with the identity of its process, its output and its worker's data. */
export class MachineFolders {
  readonly #root: string;
  readonly #creating = new Set<string>();

  constructor(poolFolder: string) {
    this.#root = join(poolFolder, 'machines');
  }

  /**
   * Creates the folder of a machine and launches it, unless the machine exists.
   * @param launch receives the folder and the file descriptor of the log
   */
  async create(name: string, launch: (path: string, log: number) => Promise<void>): Promise<void> {
    const path = join(this.#root, name);
    if (this.#creating.has(name)) return;
    this.#creating.add(name);
    try {
      if ((await mkdir(path, { recursive: true, mode: 0o700 })) === undefined) return;
      await using log = await open(join(path, LOG_FILE), 'a', 0o600);
      await launch(path, log.fd);
    } finally {
      this.#creating.delete(name);
    }
  }

  /**
   * Stores the identity of a machine's process. The file is not synced, because the process does not survive a loss of
   * power either.
   */
  async record(name: string, identity: ProcessIdentity | null): Promise<void> {
    await writeFile(join(this.#root, name, PROCESS_FILE), JSON.stringify(identity));
  }

  async list(): Promise<readonly EngineMachine[]> {
    return await Promise.all(
      (await namesIn(this.#root)).map(async (name): Promise<EngineMachine> => {
        if (this.#creating.has(name)) return { id: name, name, state: 'pending' };
        const worker = await this.#workerOf(name);
        if (worker !== null && isAlive(worker)) return { id: name, name, state: 'running' };
        // The message is optional, so a log that cannot be read is ignored.
        const message = await lastErrorInFile(join(this.#root, name, LOG_FILE)).catch(() => '');
        return { id: name, name, state: 'ended', ...(message !== '' && { message }) };
      }),
    );
  }

  async remove(name: string, signal: AbortSignal): Promise<void> {
    const path = join(this.#root, name);
    await end(await this.#workerOf(name), signal);
    // A worker that was killed leaves its runner process behind, so that process is ended too.
    for (const data of await namesIn(path)) {
      await end(readRunnerFile(runnerLayout(runnerRoot(join(path, data))).lockFile), signal);
    }
    await removeFolder(path);
  }

  async #workerOf(name: string): Promise<ProcessIdentity | null> {
    const bytes = await readIfPresent(join(this.#root, name, PROCESS_FILE));
    try {
      return processIdentity.parse(JSON.parse(String(bytes)));
    } catch {
      // The record is missing or incomplete, and no worker runs without a complete one.
      return null;
    }
  }
}

/**
 * Removes the ended machines of the pools that have no driver.
 * @returns how many machines of these pools still run
 */
export async function removeEndedMachines(
  poolsFolder: string,
  hasDriver: (pool: string) => boolean,
  signal: AbortSignal,
): Promise<number> {
  let running = 0;
  for (const pool of await namesIn(poolsFolder)) {
    const folders = new MachineFolders(join(poolsFolder, pool));
    for (const { id, state } of await folders.list()) {
      if (hasDriver(pool)) break;
      if (state === 'ended') await folders.remove(id, signal);
      else running += 1;
    }
  }
  return running;
}

/** Sends TERM to a process, and KILL after the grace period. Resolves when the process has ended. */
async function end(identity: ProcessIdentity | null, signal: AbortSignal): Promise<void> {
  if (identity === null) return;
  const send = (name: NodeJS.Signals): void => {
    try {
      if (isAlive(identity)) process.kill(identity.pid, name);
    } catch (error) {
      if (errorCode(error) !== 'ESRCH') throw error;
    }
  };
  send('SIGTERM');
  const killAt = performance.now() + GRACE_MS;
  while (isAlive(identity)) {
    signal.throwIfAborted();
    if (performance.now() > killAt) send('SIGKILL');
    await sleep(POLL_MS);
  }
}

/** Returns the names of the folders in a folder, or none if it does not exist. */
async function namesIn(folder: string): Promise<readonly string[]> {
  try {
    return (await readdir(folder, { withFileTypes: true })).filter((one) => one.isDirectory()).map(({ name }) => name);
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return [];
    throw error;
  }
}
