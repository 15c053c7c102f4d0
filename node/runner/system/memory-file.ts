import { closeSync, readSync, writeFileSync } from 'node:fs';
import { Fault } from '../../../src/base/errors.ts';
import { createAllocator, createArena, loadLibrary } from './libc.ts';

const MFD_CLOEXEC = 1;
const READ_BYTES_MAX = 16 * 1024;

/** A file without a name that is only in memory, for what must not reach the disk or the arguments of a process. */
export interface MemoryFile {
  /** The path at which a started process opens it, until `close` is called. */
  readonly path: string;
  /**
   * Returns the beginning of the content. It does not open the file, which a process with too many open files could
   * not.
   */
  read(): string;
  /** Closes the file. It may be called repeatedly. */
  close(): void;
}

/** @throws Fault or a system error */
export type MakeMemoryFile = (content: string | Uint8Array) => MemoryFile;

/** @throws Error where the call is not available */
export async function createMakeMemoryFile(): Promise<MakeMemoryFile> {
  const library = await loadLibrary();
  const create = library.getFunction('memfd_create', { return: 'i32', arguments: ['pointer', 'u32'] });
  const arena = createArena(await createAllocator());
  return (content) => {
    arena.reset(1, 0);
    const fd = create(arena.string(''), MFD_CLOEXEC);
    if (fd < 0) throw new Fault('diskFailed', 'an in-memory file cannot be created');
    let isOpen = true;
    function close(): void {
      if (isOpen) closeSync(fd);
      isOpen = false;
    }
    try {
      writeFileSync(fd, content);
    } catch (error) {
      close();
      throw error;
    }
    function read(): string {
      if (!isOpen) return '';
      const text = Buffer.alloc(READ_BYTES_MAX);
      return text.toString('utf8', 0, readSync(fd, text, 0, text.length, 0));
    }
    return { path: `/proc/self/fd/${fd}`, read, close };
  };
}
