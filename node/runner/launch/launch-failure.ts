import { errorCode } from '../../../src/base/errors.ts';
import type { AttemptEnd } from '../../../src/jobs/job.ts';
import { SHORTAGE_CODES } from '../../platform/fs/storage-error.ts';

/**
 * Longer commands are truncated in reasons, which are stored in the consensus log; a command may be as long as a whole
 * spec.
 */
const COMMAND_CHARACTERS_MAX = 200;
/** Exit codes as used by shells. */
const NOT_FOUND = 127;
const NOT_EXECUTABLE = 126;

export function commandNotFound(command: string): AttemptEnd {
  const advice = /^\S+ \S/.test(command) ? "; a job has no shell, so separate the arguments, or use sh -c '…'" : '';
  return jobFaultEnd(NOT_FOUND, `command not found: ${shortened(command)}${advice}`);
}

export function notExecutable(command: string): AttemptEnd {
  return jobFaultEnd(NOT_EXECUTABLE, `not executable: ${shortened(command)}`);
}

/**
 * Returns the end for a system error at the start of an existing command. Either the command or this machine is at
 * fault.
 */
export function launchFailed(code: string, command: string): AttemptEnd {
  switch (code) {
    case 'ENOENT':
      return jobFaultEnd(NOT_FOUND, `the interpreter of ${shortened(command)} was not found`);
    case 'ENOTDIR':
    case 'ELOOP':
    case 'ENAMETOOLONG':
      return commandNotFound(command);
    case 'EACCES':
    case 'EPERM':
    case 'EISDIR':
    case 'ENOEXEC':
    case 'ELIBBAD':
    case 'ETXTBSY':
      return notExecutable(command);
    case 'E2BIG':
      return jobFaultEnd(NOT_EXECUTABLE, 'the arguments and the environment are too long for this machine');
    default:
      return machineFailed('this machine could not start it', { code });
  }
}

/** The error code with which the system refuses to create another process. */
const NO_PROCESS = 'EAGAIN';

/**
 * Returns the end for a fault that keeps this machine from starting any job. The cluster gives it none until it can.
 */
export function machineUnable(what: string, cause?: unknown): AttemptEnd {
  return { ...machineFailed(what, cause), causedBy: 'machine' };
}

/**
 * Returns the end for a resource that only this job needs, and that could not be prepared. The job is retried with
 * backoff.
 */
export function preparationFailed(reason: string): AttemptEnd {
  return { ...machineFailed(reason), causedBy: 'preparation' };
}

/**
 * Returns the end for a fault of this machine, such as a lack of processes, memory, file descriptors or disk space.
 * Another machine may succeed.
 */
export function machineFailed(what: string, cause?: unknown): AttemptEnd {
  const reason = cause === undefined ? what : `${what}: ${systemCode(cause)}`;
  const end: AttemptEnd = { outcome: 'lost', exitCode: null, signal: null, reason, usage: null };
  const code = cause === undefined ? '' : systemCode(cause);
  return code === NO_PROCESS || SHORTAGE_CODES.has(code) ? { ...end, causedBy: 'machine' } : end;
}

/** Returns the end for a failure that counts against the job, not against its machine. */
export function jobFaultEnd(exitCode: number | null, reason: string): AttemptEnd {
  return { outcome: 'failed', exitCode, signal: null, reason, usage: null };
}

export function systemCode(error: unknown): string {
  return errorCode(error) ?? String(error);
}

function shortened(command: string): string {
  return command.length <= COMMAND_CHARACTERS_MAX
    ? command
    : `${command.slice(0, COMMAND_CHARACTERS_MAX).toWellFormed()}…`;
}
