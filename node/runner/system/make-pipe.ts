import { execFileSync } from 'node:child_process';
import { closeSync, constants, openSync, unlinkSync } from 'node:fs';
import { assert, Fault } from '../../../src/base/errors.ts';
import { FILE_MODE } from '../../platform/attempts/attempt-layout.ts';
import { createAllocator, FIONBIO, loadLibc, O_CLOEXEC } from './libc.ts';

const { O_NONBLOCK, O_RDONLY, O_RDWR } = constants;

export interface Pipe {
  /** The end to read from. Reading it does not block. The caller closes it. */
  readonly from: number;
  /** The path at which a process opens the other end, until `opened` is called. */
  readonly path: string;
  /** The descriptor that `path` names, if there is one. Writing to it blocks, as programs expect. */
  readonly to?: number;
  /** Must be called once the process has opened the pipe or failed to start; otherwise the pipe never ends. */
  opened(): void;
}

/**
 * Creates a pipe for the output of a process.
 * @param name an unused path, for systems where a pipe needs one
 * @throws Fault or a system error
 */
export type MakePipe = (name: string) => Pipe;

/**
 * Chooses how pipes are created, for which Node.js has no function. It uses the C library, or the program `mkfifo`
 * where the library is not available and other child processes do no harm.
 */
export async function chooseMakePipe(): Promise<MakePipe> {
  try {
    const libc = await loadLibc();
    const allocate = await createAllocator();
    const ends = allocate(8);
    const enabled = allocate(4);
    enabled.bytes.writeInt32LE(1);
    return () => {
      if (libc.pipe(ends.address, O_CLOEXEC) !== 0) throw new Fault('diskFailed', 'a pipe cannot be created');
      const from = ends.bytes.readInt32LE(0);
      const to = ends.bytes.readInt32LE(4);
      assert(libc.ioctl(from, FIONBIO, enabled.address) === 0, 'every pipe can be made non-blocking');
      return { from, to, path: `/proc/self/fd/${to}`, opened: () => closeSync(to) };
    };
  } catch {
    return makeNamedPipe;
  }
}

/** A pipe in the other direction, for standard input. */
export interface InputPipe {
  /** The end to write to. Writing does not block. The caller closes it. */
  readonly to: number;
  readonly path: string;
  /** Must be called once the process has opened the pipe or failed to start. */
  opened(): void;
}

/** Creates a pipe for the input of a process. See `MakePipe`. */
export type MakeInputPipe = (name: string) => InputPipe;

export async function chooseMakeInputPipe(): Promise<MakeInputPipe> {
  try {
    const libc = await loadLibc();
    const ends = (await createAllocator())(8);
    return () => {
      if (libc.pipe(ends.address, O_CLOEXEC | O_NONBLOCK) !== 0)
        throw new Fault('diskFailed', 'a pipe cannot be created');
      const from = ends.bytes.readInt32LE(0);
      return { to: ends.bytes.readInt32LE(4), path: `/proc/self/fd/${from}`, opened: () => closeSync(from) };
    };
  } catch {
    return makeNamedInputPipe;
  }
}

/** @throws a system error */
export function makeNamedInputPipe(path: string): InputPipe {
  makeFifo(path);
  // The pipe is opened for reading too, because it cannot be opened write-only while it has no reader.
  return { to: openSync(path, O_RDWR | O_NONBLOCK), path, opened: () => removeName(path) };
}

/** @throws a system error */
export function makeNamedPipe(path: string): Pipe {
  makeFifo(path);
  return { from: openSync(path, O_RDONLY | O_NONBLOCK), path, opened: () => removeName(path) };
}

function makeFifo(path: string): void {
  execFileSync('mkfifo', ['-m', FILE_MODE.toString(8), path], { stdio: 'ignore' });
}

function removeName(path: string): void {
  try {
    unlinkSync(path);
  } catch {
    // The job is already running and may have removed the file itself.
  }
}
