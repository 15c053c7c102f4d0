import { closeSync, openSync, readFileSync, readlinkSync, readSync } from 'node:fs';
import { constants } from 'node:os';
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { assert } from '../../../../src/base/errors.ts';
import { retryOnEmfile } from '../../system/descriptors.ts';
import { type Libc, loadLibc } from '../../system/libc.ts';
import { findRenameCall, renameFilter } from './rename-calls.ts';
import { SpawnSlot } from './spawn-slot.ts';
import { loadTrapCalls, type SeccompNotification, type TrapCalls } from './trap-calls.ts';

/**
 * The thread of `RenameTrap`. It lets the rename of a file continue at once, and passes that of a folder to the main
 * thread. The thread installs the seccomp filter on itself, so that the processes it starts inherit the filter. It must
 * therefore never rename anything: it would wait for its own answer.
 */

export interface RenameThreadData {
  readonly slot: SharedArrayBuffer;
  /** A descriptor that becomes readable when the slot has changed. */
  readonly wake: number;
  /** The socket to which container runtimes send listeners. */
  readonly server: number;
}

export type FromRenameThread =
  | { readonly kind: 'ready' }
  /** A call that waits, with descriptors of the folders that it would move. The receiver closes them. */
  | { readonly kind: 'folders'; readonly call: SeccompNotification; readonly folders: readonly number[] };

const AT_FDCWD = -100n;
const RENAME_EXCHANGE = 2n;
const PATH_BYTES = 4096;

async function run(port: MessagePort, { slot: memory, wake, server }: RenameThreadData): Promise<void> {
  const calls = await loadTrapCalls();
  const spawn = inSameGroups((await loadLibc()).spawn);
  const slot = new SpawnSlot(memory);
  const listeners = new Set([calls.installFilter(renameFilter())]);
  const connections = new Set<number>();
  const send = (message: FromRenameThread): void => port.postMessage(message);
  send({ kind: 'ready' });

  while (!slot.isClosed) {
    for (const [fd, state] of calls.poll([wake, server, ...connections, ...listeners])) {
      if (fd === wake) {
        readSync(wake, Buffer.alloc(8));
        slot.answer(spawn);
      } else if (fd === server) {
        const connection = orNull(() => calls.accept(server));
        if (connection !== null) connections.add(connection);
      } else if (connections.delete(fd)) {
        const listener = orNull(() => calls.receiveDescriptor(fd));
        if (listener !== null) listeners.add(listener);
        closeSync(fd);
      } else if (state === 'ended') {
        listeners.delete(fd);
        closeSync(fd);
      } else {
        const call = calls.receive(fd);
        if (call === null) continue;
        const folders = movedPaths(call).flatMap((path) => orNull(() => openFolder(calls, call, path)) ?? []);
        if (folders.length === 0) calls.resume(call);
        else send({ kind: 'folders', call, folders });
      }
    }
  }
}

/**
 * Wraps `spawn` so that it fails unless this thread is in the control groups of the main thread. In version 1, the main
 * thread alone enters the group of a job for its start. A process of this thread would then escape the job's limits.
 */
function inSameGroups(spawn: Libc['spawn']): Libc['spawn'] {
  const groupsOf = (thread: string) => orNull(() => readFileSync(`/proc/${thread}/cgroup`, 'latin1'));
  return (...args) => (groupsOf('self') === groupsOf('thread-self') ? spawn(...args) : constants.errno.ENOTSUP);
}

/** A path as a system call gets it. */
interface PathArgument {
  /** The descriptor of the folder at which a relative path begins. */
  readonly base: bigint;
  /** The address of the path in the memory of the process. */
  readonly address: bigint;
}

function movedPaths({ architecture, number, args }: SeccompNotification): readonly PathArgument[] {
  const call = findRenameCall(architecture, number);
  const [first = 0n, second = 0n, third = 0n, fourth = 0n, flags = 0n] = args;
  if (call === undefined) return [];
  if (call === 'rename') return [{ base: AT_FDCWD, address: first }];
  const source = { base: BigInt.asIntN(32, first), address: second };
  const isExchange = call === 'renameat2' && (flags & RENAME_EXCHANGE) !== 0n;
  return isExchange ? [source, { base: BigInt.asIntN(32, third), address: fourth }] : [source];
}

/**
 * Opens the folder at a path of the calling process, or returns null if the path leads to no folder.
 * @throws a system error, for example if the process has ended
 */
function openFolder(calls: TrapCalls, { pid }: SeccompNotification, { base, address }: PathArgument): number | null {
  const path = readText(pid, address);
  const root = `/proc/${pid}/root`;
  if (path.toString('latin1', 0, 1) === '/') return calls.findFolder(root, path);
  const start = readlinkSync(base === AT_FDCWD ? `/proc/${pid}/cwd` : `/proc/${pid}/fd/${base}`, 'buffer');
  return calls.findFolder(root, Buffer.concat([start, Buffer.from('/'), path]));
}

function readText(pid: number, address: bigint): Buffer {
  const memory = openSync(`/proc/${pid}/mem`, 'r');
  try {
    const bytes = Buffer.allocUnsafe(PATH_BYTES);
    const read = bytes.subarray(0, readSync(memory, bytes, 0, bytes.length, address));
    return read.subarray(0, Math.max(0, read.indexOf(0)));
  } finally {
    closeSync(memory);
  }
}

/** Returns the result of the action, or null if it throws. */
function orNull<Result>(action: () => Result): Result | null {
  try {
    return retryOnEmfile(action);
  } catch {
    // A process can end or pass invalid arguments at any time. That affects only its own rename, which we
    // then leave to the kernel.
    return null;
  }
}

assert(parentPort !== null, 'this module is the entry file of a thread');
// The bundled program cannot use top-level await. A failure ends the thread with an error.
void run(parentPort, workerData as RenameThreadData);
