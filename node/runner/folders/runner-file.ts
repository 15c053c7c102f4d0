import { linkSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { errorCode, Fault } from '../../../src/base/errors.ts';
import type { Incarnation } from '../../../src/base/ids.ts';
import { isAlive, type ProcessIdentity } from '../processes/process-identity.ts';

/** `runner.json` identifies the single runner process of a data folder and its socket. It also serves as the lock. */
export interface RunnerFile extends ProcessIdentity {
  readonly incarnation: Incarnation;
  readonly socket: string;
}

/**
 * Returns the content of the file, or null if it is missing or invalid.
 * @throws a system error if it cannot be read, in which case it is unknown whether a runner process is alive
 */
export function readRunnerFile(path: string): RunnerFile | null {
  try {
    return parseRunnerFile(readFileSync(path, 'utf8'));
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return null;
    throw error;
  }
}

function parseRunnerFile(text: string): RunnerFile | null {
  try {
    const file = JSON.parse(text) as RunnerFile;
    const valid = Number.isSafeInteger(file.pid) && file.pid > 1 && typeof file.socket === 'string';
    return valid ? file : null;
  } catch {
    // A file that is not JSON names no runner process, like any other invalid one.
    return null;
  }
}

/**
 * Acquires the lock by linking a complete file, so that no process sees a partial one and only one of several succeeds.
 * The file of a dead process is moved away first.
 * @returns the file of the previous, dead process, if there was one
 * @throws Fault `runnerUnavailable` when another runner process is alive
 */
export function acquireRunnerFile(path: string, own: RunnerFile): RunnerFile | null {
  const mine = `${path}.${own.pid}`;
  const stale = `${mine}.stale`;
  writeFileSync(mine, JSON.stringify(own), { mode: 0o600 });
  try {
    if (tryLink(mine, path)) return null;
    const before = readRunnerFile(path);
    if (before !== null && isAlive(before)) throw alreadyRunning(before.pid);
    renameSync(path, stale);
    const moved = readRunnerFile(stale);
    if (moved !== null && isAlive(moved)) {
      // Another process acquired the lock between the two checks, so its file is restored.
      tryLink(stale, path);
      throw alreadyRunning(moved.pid);
    }
    if (!tryLink(mine, path)) throw alreadyRunning(readRunnerFile(path)?.pid ?? 0);
    return before;
  } finally {
    rmSync(mine, { force: true });
    rmSync(stale, { force: true });
  }
}

/**
 * Returns which process owns the file. The result is `other` also if the file is gone, and `unknown` if it could not be
 * read, for example because this process has too many open files.
 */
export function ownerOfRunnerFile(path: string, own: RunnerFile): 'self' | 'other' | 'unknown' {
  try {
    return parseRunnerFile(readFileSync(path, 'utf8'))?.incarnation === own.incarnation ? 'self' : 'other';
  } catch (error) {
    return errorCode(error) === 'ENOENT' ? 'other' : 'unknown';
  }
}

function tryLink(from: string, to: string): boolean {
  try {
    linkSync(from, to);
    return true;
  } catch (error) {
    if (errorCode(error) === 'EEXIST') return false;
    throw error;
  }
}

function alreadyRunning(pid: number): Fault {
  return new Fault('runnerUnavailable', `the runner process ${pid} already uses this folder`);
}
