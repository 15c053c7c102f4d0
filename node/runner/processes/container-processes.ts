import { existsSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { readTextOrEmpty } from '../../platform/fs/files.ts';
import type { JobProcesses } from '../launch/job-processes.ts';
import { signalProcess } from './process-group.ts';
import { allPidsIfReadable } from './process-identity.ts';

/** The name of an attempt's overlays in the list of mounts. */
export function mountName(attempt: string): string {
  return `quorate:${attempt}`;
}

const START_CHECK_MS = 10;

/** The files that the runtime of a container writes. */
export interface RuntimeFiles {
  /** Exists once the runtime has begun to start the container. */
  readonly log: string;
  /** Has the pid of the first process in the container. runc writes it only after that has started. */
  readonly pid: string;
}

/** What the processes of a container get instead of TERM. */
export interface StopSignal {
  /** The number of the signal for its first process. */
  readonly first: number;
  readonly others: 'SIGTERM' | null;
}

/**
 * Signals reach each process in the container of the job once. Its runtime would repeat them for the first one, and the
 * services have to outlast the job. They are killed with the attempt. While the container starts, signals wait, except
 * for KILL.
 */
export function jobInContainer(all: JobProcesses, files: RuntimeFiles, stop: StopSignal | null = null): JobProcesses {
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
    // All end with the first process of the container, for which the first one of the attempt waits.
    hasSurvivors: () => false,
    close() {
      stopWaiting();
      return all.close();
    },
  };
}

function sendStop({ first, others }: StopSignal, firstPid: number, inside: readonly number[]): void {
  if (inside.includes(firstPid)) signalProcess(firstPid, first);
  if (others === null) return;
  for (const pid of inside) if (pid !== firstPid) signalProcess(pid, others);
}

/** Also known while this process cannot open files. */
function isStarting({ log, pid }: RuntimeFiles): boolean {
  return existsSync(log) && !statSync(pid, { throwIfNoEntry: false })?.size;
}

/** The processes in the same pid namespace; none if the container has not started or its files cannot be read. */
function processesInNamespaceOf(pidFile: string): readonly number[] {
  const own = namespaceOf(readTextOrEmpty(pidFile).trim());
  if (own === null || own === namespaceOf('self')) return [];
  return allPidsIfReadable().filter((pid) => namespaceOf(pid) === own);
}

function namespaceOf(pid: number | string): string | null {
  try {
    return readlinkSync(`/proc/${pid}/ns/pid`);
  } catch {
    return null;
  }
}

/**
 * Kills the first process of a container, and so all others. It outlives its runtime if that was killed.
 * @param attempt the name of the attempt
 */
export function killContainer(pidFile: string, attempt: string): void {
  try {
    const pid = Number(readFileSync(pidFile, 'utf8'));
    if (attemptOf(pid) === attempt) process.kill(pid, 'SIGKILL');
  } catch {
    // It was not started or has ended.
  }
}

/**
 * Whether a process is in the container of an attempt. Neither its working directory nor its environment shows that.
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
