import { closeSync, constants, openSync } from 'node:fs';
import { Fault } from '../../../src/base/errors.ts';
import { createAllocator, loadLibc } from '../system/libc.ts';
import type { PseudoTerminalSize } from '../protocol/exec-messages.ts';

const { O_NOCTTY, O_NONBLOCK, O_RDWR } = constants;

/** Requests of ioctl_tty(2), the same on x64 and arm64. */
const TIOCSWINSZ = 0x5414n;
const TIOCGPTN = 0x80045430n;
const TIOCSPTLCK = 0x40045431n;

export interface PseudoTerminal {
  /** The master side of the terminal. Reading and writing do not block. The caller closes it. */
  readonly fd: number;
  /**
   * The path that the process opens. The first terminal that a session leader opens becomes its controlling terminal.
   */
  readonly path: string;
  resize(size: PseudoTerminalSize): void;
}

/** @throws Fault or a system error */
export type OpenTerminal = (size: PseudoTerminalSize) => PseudoTerminal;

/** Returns the function that opens terminals, or null where the C library's functions are not available. */
export async function chooseOpenTerminal(): Promise<OpenTerminal | null> {
  // Without the C library, commands can still run without a terminal.
  const libc = await loadLibc().catch(() => null);
  if (libc === null) return null;
  const argument = (await createAllocator())(8);

  function control(fd: number, request: bigint): void {
    if (libc?.ioctl(fd, request, argument.address) !== 0)
      throw new Fault('diskFailed', 'a terminal of this machine cannot be set up');
  }

  function resize(fd: number, { columns, rows }: PseudoTerminalSize): void {
    // struct winsize: rows, columns, and two unused fields.
    argument.bytes.fill(0);
    argument.bytes.writeUInt16LE(rows, 0);
    argument.bytes.writeUInt16LE(columns, 2);
    control(fd, TIOCSWINSZ);
  }

  return (size) => {
    const fd = openSync('/dev/ptmx', O_RDWR | O_NOCTTY | O_NONBLOCK);
    try {
      argument.bytes.fill(0);
      control(fd, TIOCSPTLCK);
      control(fd, TIOCGPTN);
      const path = `/dev/pts/${argument.bytes.readInt32LE(0)}`;
      resize(fd, size);
      return { fd, path, resize: (changed) => resize(fd, changed) };
    } catch (error) {
      closeSync(fd);
      throw error;
    }
  };
}
