import { once } from 'node:events';
import { closeSync, lstatSync, readFileSync, readlinkSync, rmSync, writeSync } from 'node:fs';
import { posix } from 'node:path';
import { Worker } from 'node:worker_threads';
import { errorMessage } from '../../../../src/base/errors.ts';
import { BUILDS_FOLDER, ISOLATED_PATHS } from '../../../../src/jobs/isolation.ts';
import { mountName } from '../../processes/container-processes.ts';
import type { Libc } from '../../system/libc.ts';
import { copyUpFolder } from './copy-up-folder.ts';
import type { FromRenameThread, RenameThreadData } from './rename-thread.ts';
import { SpawnSlot } from './spawn-slot.ts';
import { loadTrapCalls, type SeccompNotification } from './trap-calls.ts';

/**
 * Lets jobs rename their input folders on an overlay that was mounted without root, for which Linux answers EXDEV. A
 * seccomp filter holds each rename of a job. If it concerns a folder of the lower layer, that folder is first rebuilt
 * in the upper one, where Linux can move it. The call itself always runs as the job made it, so the trap grants no
 * access.
 */
export interface RenameTrap {
  /** Starts a process that has the filter, and can therefore gain no privileges. */
  readonly spawn: Libc['spawn'];
  /** Where a container runtime sends the listener of its own filter. */
  readonly socket: string;
  /** Handles the renames of an attempt. `end` resolves when nothing is being moved for it any more. */
  serve(attempt: string, lowerLayer: string): { end(): Promise<void> };
}

interface ServedAttempt {
  readonly lowerLayer: string;
  /** The folders of an attempt are rebuilt one at a time, because they may contain each other. */
  copies: Promise<void>;
}

const SOCKET_NAME = 'renames.sock';
const BUILDS = `/${BUILDS_FOLDER}`;
/** The mounts of a work folder in `mountinfo`: which of its folders each shows, and where. */
const WORK_MOUNTS = `(?:/ ${ISOLATED_PATHS.work}|${BUILDS} ${BUILDS})`;
const WAKE = new BigUint64Array([1n]);

/**
 * Starts the thread of the trap.
 * @param folder the folder for the socket
 * @returns a string with the reason if Linux does not allow the trap
 * @throws Error where the system calls are not available
 */
export async function openRenameTrap(folder: string): Promise<RenameTrap | string> {
  const calls = await loadTrapCalls();
  const socket = `${folder}/${SOCKET_NAME}`;
  rmSync(socket, { force: true });
  const slot = new SpawnSlot();
  const data: RenameThreadData = {
    slot: slot.memory,
    wake: calls.createEvent(),
    server: calls.listen(folder, SOCKET_NAME),
  };
  const wake = (): void => void writeSync(data.wake, WAKE);
  // The thread blocks in a system call and would keep the process from exiting, so it is woken and asked to end.
  process.once('exit', () => {
    slot.close();
    wake();
  });
  // The environment is empty, because a compile cache would make the thread rename a file and block on its own filter.
  const options = { name: 'renames', workerData: data, env: {}, trackUnmanagedFds: false };
  const thread = new Worker(new URL('./rename-thread.ts', import.meta.url), options);
  try {
    await once(thread, 'message');
  } catch (error) {
    return `Linux does not let the node follow the renames of jobs (${errorMessage(error)})`;
  }

  const served = new Map<string, ServedAttempt>();
  async function copyUp(call: SeccompNotification, folders: readonly number[]): Promise<void> {
    for (const fd of folders) {
      const attempt = served.get(mountOf(call.pid, fd) ?? '');
      if (attempt !== undefined) {
        attempt.copies = attempt.copies.then(() => copyUpIfInput(fd, attempt.lowerLayer));
        await attempt.copies;
      }
      closeSync(fd);
    }
    calls.resume(call);
  }
  thread.on('message', (message: FromRenameThread) => {
    if (message.kind === 'folders') void copyUp(message.call, message.folders);
  });
  thread.unref();

  return {
    spawn: (...args) => slot.request(args, wake),
    socket,
    serve(name, lowerLayer) {
      const attempt = { lowerLayer, copies: Promise.resolve() };
      served.set(mountName(name), attempt);
      return {
        end() {
          served.delete(mountName(name));
          return attempt.copies;
        },
      };
    },
  };
}

/**
 * Returns the name of the mount that contains an open folder, or null unless that mount is the process's work folder.
 */
function mountOf(pid: number, fd: number): string | null {
  try {
    const id = /^mnt_id:\s*(\d+)$/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, 'latin1'))?.[1];
    const mounts = readFileSync(`/proc/${pid}/mountinfo`, 'latin1');
    return new RegExp(`^${id} \\S+ \\S+ ${WORK_MOUNTS} .* - overlay (\\S+) `, 'm').exec(mounts)?.[1] ?? null;
  } catch {
    // The process has ended.
    return null;
  }
}

/**
 * Rebuilds a folder in the upper layer if it belongs to the lower one, and never rejects. A folder of the lower layer
 * is still at its original path, since the job can move it in no other way.
 */
async function copyUpIfInput(fd: number, lowerLayer: string): Promise<void> {
  try {
    const opened = `/proc/self/fd/${fd}`;
    const seen = readlinkSync(opened);
    const path = posix.relative(seen.startsWith(`${BUILDS}/`) ? '/' : ISOLATED_PATHS.work, seen);
    if (path === '' || path.split('/').includes('..')) return;
    if (!hasFolder(lowerLayer, path)) return;
    await copyUpFolder(`${opened}/..`, posix.basename(path));
  } catch {
    // The folder is as it was, for example because the disk is full. The job gets the error of its own call.
  }
}

/**
 * Returns whether the layer has a folder at this path. Symbolic links among the inputs are not followed, since they can
 * lead anywhere on this machine.
 */
function hasFolder(layer: string, path: string): boolean {
  let reached = layer;
  for (const name of path.split('/')) {
    reached = `${reached}/${name}`;
    if (!lstatSync(reached, { throwIfNoEntry: false })?.isDirectory()) return false;
  }
  return true;
}
