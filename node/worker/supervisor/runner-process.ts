import { spawn } from 'node:child_process';
import { closeSync, fstatSync, mkdirSync, openSync, readSync, renameSync, statSync } from 'node:fs';
import { getCompileCacheDir } from 'node:module';
import { fileURLToPath } from 'node:url';
import { sleep } from '../../../src/async/sleep.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { RunnerLayout } from '../../platform/attempts/attempt-layout.ts';
import { isAlive } from '../../runner/processes/process-identity.ts';
import type { ProcessIdentity } from '../../runner/processes/process-identity.ts';
import type { RunnerOptions } from '../../runner/runner-options.ts';

const PROGRAM = fileURLToPath(new URL('../../runner/main.ts', import.meta.url));
/** SIGUSR1 would otherwise open Node's debugger. A larger young generation only costs memory in this process. */
const NODE_FLAGS = ['--disable-sigusr1', '--max-semi-space-size=1', '--disable-warning=ExperimentalWarning'];
const LOG_BYTES_MAX = 8 * 1024 * 1024;
const LOG_TAIL_BYTES = 2_000;
/** A killed process ends immediately, unless it waits for a disk. */
const DEATH_MS = 10_000;
const DEATH_POLL_MS = 5;

export interface SpawnedRunner {
  /** Null while it runs. */
  exitCode(): number | null;
}

/**
 * Starts a runner process in its own session with only three inherited descriptors, so that it outlives this process.
 */
export function spawnRunner(layout: RunnerLayout, options: Partial<RunnerOptions>): SpawnedRunner {
  mkdirSync(layout.root, { recursive: true, mode: 0o700 });
  const log = openLog(layout.logFile);
  try {
    const args = [...NODE_FLAGS, PROGRAM, '--dir', layout.root];
    const inSlurm: Partial<RunnerOptions> = process.env['SLURM_JOB_ID'] ? { signalOrder: 'jobsFirst' } : {};
    const child = spawn(process.execPath, [...args, '--options', JSON.stringify({ ...inSlurm, ...options })], {
      cwd: layout.root,
      // Jobs can read the environment of a process of their own user, so no token goes there.
      env: { PATH: process.env['PATH'], NODE_COMPILE_CACHE: getCompileCacheDir() },
      detached: true,
      stdio: ['ignore', 'ignore', log],
    });
    let failed = false;
    child.on('error', () => (failed = true));
    child.unref();
    return { exitCode: () => (failed ? -1 : (child.exitCode ?? (child.signalCode === null ? null : -1))) };
  } finally {
    closeSync(log);
  }
}

/** Kills a runner process. The next runner process kills its jobs. @throws Fault `runnerUnavailable` */
export async function killProcess(identity: ProcessIdentity): Promise<void> {
  if (isAlive(identity)) process.kill(identity.pid, 'SIGKILL');
  if (!(await waitForDeath(identity, DEATH_MS))) {
    throw new Fault('runnerUnavailable', `the runner process ${identity.pid} did not exit after SIGKILL`);
  }
}

/** @returns whether it died within the time */
export async function waitForDeath(identity: ProcessIdentity, ms: number): Promise<boolean> {
  for (const deadline = performance.now() + ms; isAlive(identity); await sleep(DEATH_POLL_MS)) {
    if (performance.now() > deadline) return false;
  }
  return true;
}

/** Returns the last log output of the runner process, for the message about its death. The log may be very long. */
export function readLogTail(layout: RunnerLayout): string {
  try {
    const file = openSync(layout.logFile, 'r');
    try {
      const tail = Buffer.alloc(LOG_TAIL_BYTES);
      const length = readSync(file, tail, 0, tail.length, Math.max(fstatSync(file).size - tail.length, 0));
      return tail.toString('utf8', 0, length).trim();
    } finally {
      closeSync(file);
    }
  } catch {
    return '';
  }
}

function openLog(path: string): number {
  const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  if (size > LOG_BYTES_MAX) renameSync(path, `${path}.1`);
  return openSync(path, 'a', 0o600);
}
