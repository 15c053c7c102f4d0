import { spawn } from 'node:child_process';
import { closeSync, fstatSync, mkdirSync, openSync, readSync, renameSync, statSync } from 'node:fs';
import { getCompileCacheDir } from 'node:module';
import { fileURLToPath } from 'node:url';
import type { Logger } from 'pino';
import { sleep } from '../../../src/async/sleep.ts';
import { Fault, unreachable } from '../../../src/base/errors.ts';
import type { RunnerLayout } from '../../platform/attempts/attempt-layout.ts';
import {
  ALREADY_RUNNING_EXIT_CODE,
  isAlive,
  type ProcessIdentity,
  readRunnerFile,
  type RunnerFile,
  type RunnerOptions,
} from '../../runner/index.ts';
import { openLink, type RunnerLink } from './runner-link.ts';

const POLL_MS = 5;
const STARTS_MAX = 3;
/** How long a new runner process may take to write its lock file, and then to answer, on a busy machine. */
const START_MS = 60_000;

export interface FoundRunner {
  readonly file: RunnerFile;
  readonly link: RunnerLink;
}

export interface FindOptions {
  readonly layout: RunnerLayout;
  /** How long a runner process that is found may take to answer before it is killed. */
  readonly answerMs: number;
  readonly runner: Partial<RunnerOptions>;
}

/**
 * Connects to the runner process of this folder, or starts one if none is running and responding. A runner that is
 * alive but unusable is killed, and its successor kills its jobs: two runners must never run jobs at the same time.
 * `onNone` is called each time it is certain that no runner is alive.
 * @throws Fault `runnerUnavailable`
 */
export async function findRunner(
  dependencies: { readonly logger: Logger; readonly onNone: () => void },
  options: FindOptions,
): Promise<FoundRunner> {
  for (let starts = 0; ; starts++) {
    const file = readLive(options.layout);
    const answerMs = starts === 0 ? options.answerMs : START_MS;
    const link = file === null ? null : await linkOrKill(dependencies, file, answerMs);
    if (file !== null && link !== null) return { file, link };
    dependencies.onNone();
    if (starts === STARTS_MAX) {
      throw new Fault('runnerUnavailable', `no runner process can be started: ${readLogTail(options.layout)}`);
    }
    await startProcess(options);
  }
}

function readLive(layout: RunnerLayout): RunnerFile | null {
  const file = readRunnerFile(layout.lockFile);
  return file !== null && isAlive(file) ? file : null;
}

/** Starts a runner process. Returns once any runner process holds the folder, or the new one has exited. */
async function startProcess({ layout, runner }: FindOptions): Promise<void> {
  const spawned = spawnRunner(layout, runner);
  const deadline = performance.now() + START_MS;
  while (readLive(layout) === null) {
    const exitCode = spawned.exitCode();
    if (exitCode !== null && exitCode !== ALREADY_RUNNING_EXIT_CODE) return;
    if (performance.now() > deadline) throw new Fault('runnerUnavailable', 'the runner process did not start in time');
    await sleep(POLL_MS);
  }
}

/** Connects to a runner process. Returns null if it is dead, which includes that it was killed here. */
async function linkOrKill(
  { logger }: { readonly logger: Logger },
  file: RunnerFile,
  answerMs: number,
): Promise<RunnerLink | null> {
  const deadline = performance.now() + answerMs;
  while (isAlive(file)) {
    const result = await openLink(file.socket, { timeoutMs: Math.max(1, deadline - performance.now()) });
    switch (result.kind) {
      case 'linked':
        return result.link;
      case 'otherVersion':
        logger.warn({ pid: file.pid }, 'the runner process has another version; killing it and its jobs');
        await killProcess(file);
        return null;
      case 'silent':
      case 'unreachable':
        if (performance.now() >= deadline) {
          logger.error({ pid: file.pid }, 'the runner process does not respond; killing it and its jobs');
          await killProcess(file);
        } else {
          await sleep(POLL_MS);
        }
        break;
      default:
        unreachable(result);
    }
  }
  return null;
}

const PROGRAM = fileURLToPath(new URL('../../runner/main.ts', import.meta.url));
/** SIGUSR1 would otherwise open Node's debugger. A larger young generation only costs memory in this process. */
const NODE_FLAGS = ['--disable-sigusr1', '--max-semi-space-size=1', '--disable-warning=ExperimentalWarning'];
const LOG_BYTES_MAX = 8 * 1024 * 1024;
const LOG_TAIL_BYTES = 2_000;
/** How long a killed process may take to exit. It ends immediately, unless it waits for a disk. */
const DEATH_MS = 10_000;
const DEATH_POLL_MS = 5;

export interface SpawnedRunner {
  /** Returns the exit code, null while the process runs, or -1 if it could not start or was ended by a signal. */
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
    return {
      exitCode() {
        if (failed) return -1;
        return child.exitCode ?? (child.signalCode === null ? null : -1);
      },
    };
  } finally {
    closeSync(log);
  }
}

/**
 * Kills a runner process. The next runner process kills its jobs.
 * @throws Fault `runnerUnavailable`
 */
export async function killProcess(identity: ProcessIdentity): Promise<void> {
  if (isAlive(identity)) process.kill(identity.pid, 'SIGKILL');
  if (!(await waitForDeath(identity, DEATH_MS))) {
    throw new Fault('runnerUnavailable', `the runner process ${identity.pid} did not exit after SIGKILL`);
  }
}

/** Waits for a process to exit, and returns whether it did so within the time. */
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
    // The log only adds detail to the message about another failure.
    return '';
  }
}

function openLog(path: string): number {
  const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  if (size > LOG_BYTES_MAX) renameSync(path, `${path}.1`);
  return openSync(path, 'a', 0o600);
}
