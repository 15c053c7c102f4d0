import type { Logger } from 'pino';
import { sleep } from '../../../src/async/sleep.ts';
import { Fault, unreachable } from '../../../src/base/errors.ts';
import type { RunnerLayout } from '../../platform/attempts/attempt-layout.ts';
import { isAlive } from '../../runner/processes/process-identity.ts';
import { readRunnerFile } from '../../runner/folders/runner-file.ts';
import type { RunnerFile } from '../../runner/folders/runner-file.ts';
import { openLink } from './runner-link.ts';
import type { RunnerLink } from './runner-link.ts';
import { ALREADY_RUNNING_EXIT_CODE } from '../../runner/runner-options.ts';
import type { RunnerOptions } from '../../runner/runner-options.ts';
import { killProcess, readLogTail, spawnRunner } from './runner-process.ts';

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
