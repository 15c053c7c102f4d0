import { chownSync, closeSync, fchownSync, writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { ReadStream } from 'node:tty';
import { errorCode } from '../../../src/base/errors.ts';
import type { LaunchRequest } from '../launch/launcher.ts';
import type { MakeInputPipe, MakePipe, Pipe } from '../system/make-pipe.ts';
import { EXEC_LIMITS } from './limits.ts';
import type { PseudoTerminalSize } from '../protocol/exec-messages.ts';
import type { OpenTerminal } from './open-terminal.ts';

/** The standard streams of a process as its client sees them. */
export interface ProcessStreams {
  /** The paths that the process opens. */
  readonly launch: Pick<LaunchRequest, 'stdin' | 'stdout' | 'stderr' | 'isTerminal'>;
  giveTo(owner: StreamOwner): void;
  /** Must be called once the process has opened its streams or failed to start. */
  opened(): void;
  /** The outputs of the process, each of which ends with the event `close`. A terminal has only `stdout`. */
  readonly outputs: readonly { readonly name: 'stdout' | 'stderr'; readonly stream: Socket }[];
  readonly input: ProcessInput;
  resize(size: PseudoTerminalSize): void;
  /** Closes all streams. A process that has a terminal then gets HUP. */
  close(): void;
}

export interface StreamOwner {
  readonly uid: number;
  readonly gid: number;
}

export interface ProcessInput {
  /** @param onDrain called when more may be written, after `full` was returned */
  write(data: Uint8Array, onDrain: () => void): 'more' | 'full';
  end(): void;
}

export interface Pipes {
  readonly makePipe: MakePipe;
  readonly makeInputPipe: MakeInputPipe;
}

/**
 * Creates pipes for the three standard streams.
 * @param name an unused path, to which the name of each stream is appended
 * @throws Fault or a system error
 */
export function pipeStreams({ makePipe, makeInputPipe }: Pipes, name: string): ProcessStreams {
  const stdin = makeInputPipe(`${name}-stdin`);
  const made: Pipe[] = [];
  try {
    for (const stream of ['stdout', 'stderr']) made.push(makePipe(`${name}-${stream}`));
  } catch (error) {
    for (const pipe of [stdin, ...made]) pipe.opened();
    for (const fd of [stdin.to, ...made.map(({ from }) => from)]) closeSync(fd);
    throw error;
  }
  const [stdout, stderr] = made as [Pipe, Pipe];
  const input = new Socket({ fd: stdin.to, readable: false, writable: true });
  const out = new Socket({ fd: stdout.from, readable: true, writable: false });
  const err = new Socket({ fd: stderr.from, readable: true, writable: false });
  return {
    launch: { stdin: stdin.path, stdout: stdout.path, stderr: stderr.path },
    giveTo: ({ uid, gid }) => [stdin.to, stdout.from, stderr.from].forEach((fd) => fchownSync(fd, uid, gid)),
    opened: () => [stdin, stdout, stderr].forEach((pipe) => pipe.opened()),
    outputs: [
      { name: 'stdout', stream: out },
      { name: 'stderr', stream: err },
    ],
    input: new PipeInput(input),
    resize() {},
    close: () => [input, out, err].forEach((stream) => stream.destroy()),
  };
}

class PipeInput implements ProcessInput {
  readonly #stream: Socket;

  constructor(stream: Socket) {
    this.#stream = stream;
    // The process has ended or closed its input, and the rest is dropped, as in a shell.
    stream.on('error', () => stream.destroy());
  }

  write(data: Uint8Array, onDrain: () => void): 'more' | 'full' {
    if (!this.#stream.writable) return 'more';
    this.#stream.write(data, () => {
      if (this.#stream.writableLength < EXEC_LIMITS.unreadInputBytes) onDrain();
    });
    return this.#stream.writableLength < EXEC_LIMITS.unreadInputBytes ? 'more' : 'full';
  }

  end(): void {
    this.#stream.end();
  }
}

/** @throws Fault or a system error */
export function terminalStreams(openTerminal: OpenTerminal, size: PseudoTerminalSize): ProcessStreams {
  const { fd, path, resize } = openTerminal(size);
  const stream = new ReadStream(fd);
  const input = new TerminalInput(fd);
  let isClosed = false;
  stream.once('close', () => {
    isClosed = true;
    input.close();
  });
  return {
    launch: { stdin: path, stdout: path, stderr: path, isTerminal: true },
    // The terminal keeps its group.
    giveTo: ({ uid }) => chownSync(path, uid, -1),
    opened() {},
    outputs: [{ name: 'stdout', stream }],
    input,
    resize: (changed) => isClosed || resize(changed),
    close() {
      // Resizing and input are disabled first, because the descriptor may be reused as soon as the stream is closed.
      isClosed = true;
      input.close();
      stream.destroy();
    },
  };
}

/**
 * The input of a terminal. Node.js would block until a process reads, and this process must never block. So input is
 * written without blocking, and offered again until it is accepted.
 */
class TerminalInput implements ProcessInput {
  readonly #fd: number;
  #waiting: Uint8Array[] = [];
  #bytes = 0;
  #retry: NodeJS.Timeout | null = null;
  #onDrain: () => void = () => {};
  #isClosed = false;

  constructor(fd: number) {
    this.#fd = fd;
  }

  write(data: Uint8Array, onDrain: () => void): 'more' | 'full' {
    if (this.#isClosed || data.length === 0) return 'more';
    this.#waiting.push(data);
    this.#bytes += data.length;
    this.#onDrain = onDrain;
    if (this.#retry === null) this.#flush();
    return this.#bytes < EXEC_LIMITS.unreadInputBytes ? 'more' : 'full';
  }

  end(): void {}

  close(): void {
    this.#isClosed = true;
    this.#waiting = [];
    if (this.#retry !== null) clearTimeout(this.#retry);
  }

  #flush(): void {
    this.#retry = null;
    const wasFull = this.#bytes >= EXEC_LIMITS.unreadInputBytes;
    for (let data = this.#waiting.shift(); data !== undefined; data = this.#waiting.shift()) {
      const written = writeNow(this.#fd, data);
      this.#bytes -= written;
      if (written === data.length) continue;
      this.#waiting.unshift(data.subarray(written));
      this.#retry = setTimeout(() => this.#flush(), EXEC_LIMITS.retryInputMs);
      break;
    }
    if (wasFull && this.#bytes < EXEC_LIMITS.unreadInputBytes) this.#onDrain();
  }
}

/** Writes without blocking, and returns the number of accepted bytes: all if no process has the terminal open. */
function writeNow(fd: number, data: Uint8Array): number {
  try {
    return writeSync(fd, data);
  } catch (error) {
    return errorCode(error) === 'EAGAIN' ? 0 : data.length;
  }
}
