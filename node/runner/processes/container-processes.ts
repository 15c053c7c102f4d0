import { existsSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { readTextOrEmpty } from '../../platform/fs/files.ts';
import type { JobProcesses } from '../launch/job-processes.ts';
import { signalProcess } from './process-group.ts';
import { allPidsIfReadable } from './process-identity.ts';

/** Returns the name of an attempt's overlays in the list of mounts. */
export function mountName(attempt: string): string {
  return `quorate:${attempt}`;
}

const START_CHECK_MS = 10;

/** The files that the runtime of a container writes. */
export interface RuntimeFiles {
  /** The runtime's log, which exists once it has begun to start the container. */
  readonly log: string;
  /** The file with the pid of the container's first process. runc writes it only after that process has started. */
  readonly pid: string;
}

/** What the processes of a container get instead of TERM. */
export interface ContainerStopSignals {
  /** The number of the signal for its first process. */
  readonly first: number;
  readonly others: 'SIGTERM' | null;
}

/**
 * Wraps an attempt's processes so that a signal reaches each process in the job's container exactly once. The runtime
 * is not signalled, because it would forward the signal to the first process. Nor are the services, which have to
 * outlast the job. While the container starts, signals are delayed. KILL is the exception: it reaches all at once.
 */
export function jobInContainer(
  all: JobProcesses,
  files: RuntimeFiles,
  stop: ContainerStopSignals | null = null,
): JobProcesses {
  let waiting: NodeJS.Signals[] = [];
  let check: NodeJS.Timeout | null = null;

  function stopWaiting(): readonly NodeJS.Signals[] {
    if (check !== null) clearInterval(check);
    check = null;
    const names = waiting;
    waiting = [];
    return names;
  }

  function signal(first: number, name: NodeJS.Signals): void {
    const inside = processesInNamespaceOf(files.pid);
    if (inside.length === 0) all.signal(first, name);
    else if (name === 'SIGTERM' && stop !== null) sendStop(stop, Number(readTextOrEmpty(files.pid).trim()), inside);
    else for (const pid of inside) signalProcess(pid, name);
  }

  return {
    groups: all.groups,
    start: (launch) => all.start(launch),
    join: (request) => all.join(request),
    signal(first, name) {
      if (name === 'SIGKILL') {
        stopWaiting();
        all.signal(first, name);
      } else if (isStarting(files)) {
        waiting.push(name);
        check ??= setInterval(() => {
          if (!isStarting(files)) for (const next of stopWaiting()) signal(first, next);
        }, START_CHECK_MS);
      } else signal(first, name);
    },
    // All processes end with the first one of the container, for which the first process of the attempt waits.
    hasSurvivors: () => false,
    close() {
      stopWaiting();
      return all.close();
    },
  };
}

function sendStop({ first, others }: ContainerStopSignals, firstPid: number, inside: readonly number[]): void {
  if (inside.includes(firstPid)) signalProcess(firstPid, first);
  if (others === null) return;
  for (const pid of inside) if (pid !== firstPid) signalProcess(pid, others);
}

/** Returns whether the container is starting. It opens no file, so it also works when descriptors have run out. */
function isStarting({ log, pid }: RuntimeFiles): boolean {
  return existsSync(log) && !statSync(pid, { throwIfNoEntry: false })?.size;
}

/** Returns the processes in a container's pid namespace, or none if it has not started or its files cannot be read. */
function processesInNamespaceOf(pidFile: string): readonly number[] {
  const own = namespaceOf(readTextOrEmpty(pidFile).trim());
  if (own === null || own === namespaceOf('self')) return [];
  return allPidsIfReadable().filter((pid) => namespaceOf(pid) === own);
}

function namespaceOf(pid: number | string): string | null {
  try {
    return readlinkSync(`/proc/${pid}/ns/pid`);
  } catch {
    // The process may have ended, may belong to another user, or may not have started yet.
    return null;
  }
}

/**
 * Kills the first process of a container, and with it all others. That process outlives its runtime if the runtime was
 * killed.
 * @param attempt the name of the attempt
 */
export function killContainer(pidFile: string, attempt: string): void {
  try {
    const pid = Number(readFileSync(pidFile, 'utf8'));
    if (attemptOf(pid) === attempt) process.kill(pid, 'SIGKILL');
  } catch {
    // The container was not started, or has ended.
  }
}

/**
 * Returns whether a process is in the container of an attempt. Neither its working directory nor its environment shows
 * that.
 * @param attempts the folder with the folders of attempts
 * @throws a system error when the process has ended
 */
export function isInContainer(pid: number, attempts: string): boolean {
  const attempt = attemptOf(pid);
  return attempt !== undefined && existsSync(`${attempts}/${attempt}`);
}

function attemptOf(pid: number): string | undefined {
  const mounts = readFileSync(`/proc/${pid}/mountinfo`, 'latin1');
  return / quorate:([0-9a-f-]+) /.exec(mounts)?.[1];
}
