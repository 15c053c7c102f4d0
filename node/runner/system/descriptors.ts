import { closeSync, readdirSync, readFileSync } from 'node:fs';
import { errorCode } from '../../../src/base/errors.ts';
import { type Libc, type Memory, O_CLOEXEC, RLIMIT_NOFILE } from './libc.ts';

/** The default of Linux, and the most that programs which call `select` can handle. */
const SOFT_LIMIT = 1024n;
const FILES_TRIES = 100;
const FILES_PAUSE_MS = 5;

/**
 * Closes the file descriptors that this process inherited, so that jobs do not inherit them in turn, and returns their
 * number. Everything that Node.js opens is marked close-on-exec, so any other descriptor was inherited. This is not
 * needed on macOS, where libuv passes no descriptors on.
 */
export function closeInheritedDescriptors(): number {
  if (process.platform !== 'linux') return 0;
  const inherited = readdirSync('/proc/self/fd')
    .map(Number)
    .filter((fd) => fd > 2 && !isCloseOnExec(fd));
  for (const fd of inherited) closeSync(fd);
  return inherited.length;
}

function isCloseOnExec(fd: number): boolean {
  try {
    const flags = /^flags:\s*([0-7]+)$/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, 'latin1'))?.[1];
    return flags === undefined || (Number.parseInt(flags, 8) & O_CLOEXEC) !== 0;
  } catch {
    // The descriptor is no longer open, like the one with which the list was read.
    return true;
  }
}

/**
 * Returns a function that starts a process with the usual soft limit for open files, which the process may raise.
 * Node.js raises its own soft limit to the hard one, and processes would inherit that. The function lowers the limit of
 * this process for a moment, which affects only files that other threads open while more than a thousand are open.
 */
export function createOpenFilesLimit(
  libc: Pick<Libc, 'getLimit' | 'setLimit'>,
  allocate: (size: number) => Memory,
): <Result>(start: () => Result) => Result {
  const own = allocate(16);
  const usual = allocate(16);
  if (libc.getLimit(RLIMIT_NOFILE, own.address) !== 0) return (start) => start();
  if (own.bytes.readBigUInt64LE(0) <= SOFT_LIMIT) return (start) => start();
  own.bytes.copy(usual.bytes);
  usual.bytes.writeBigUInt64LE(SOFT_LIMIT, 0);
  return (start) => {
    libc.setLimit(RLIMIT_NOFILE, usual.address);
    try {
      return start();
    } finally {
      libc.setLimit(RLIMIT_NOFILE, own.address);
    }
  };
}

/**
 * Repeats an action that fails with EMFILE. Other threads need this, because they can open few files while
 * `createOpenFilesLimit` starts a process.
 */
export function retryOnEmfile<Result>(action: () => Result): Result {
  for (let tries = 1; ; tries += 1) {
    try {
      return action();
    } catch (error) {
      if (errorCode(error) !== 'EMFILE' || tries === FILES_TRIES) throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FILES_PAUSE_MS);
    }
  }
}
