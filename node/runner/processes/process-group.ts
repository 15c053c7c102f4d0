import { assert, errorCode } from '../../../src/base/errors.ts';

/**
 * Sends a signal to all processes of a group. It is not an error if the group has no processes or belongs to another
 * user.
 */
export function signalGroup(group: number, signal: NodeJS.Signals): void {
  assert(Number.isSafeInteger(group) && group > 1, 'group ids up to 1 would signal processes other than the job');
  send(-group, signal);
}

/** Sends a signal to one process. It is not an error if it has ended or belongs to another user. */
export function signalProcess(pid: number, signal: NodeJS.Signals | number): void {
  assert(Number.isSafeInteger(pid) && pid > 1, 'other numbers would signal processes other than the job');
  send(pid, signal);
}

function send(target: number, signal: NodeJS.Signals | number): void {
  try {
    process.kill(target, signal);
  } catch (error) {
    const code = errorCode(error);
    if (code !== 'ESRCH' && code !== 'EPERM') throw error;
  }
}

/**
 * Returns whether processes are left in the group of a process that has ended and was reaped. Its pid cannot be reused
 * while there are any, so if it is in use, the group belongs to another process.
 */
export function isGroupLeft(group: number): boolean {
  return exists(-group) && !exists(group);
}

function exists(target: number): boolean {
  try {
    return process.kill(target, 0);
  } catch (error) {
    return errorCode(error) === 'EPERM';
  }
}
