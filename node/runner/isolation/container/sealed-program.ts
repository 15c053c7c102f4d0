import { closeSync, fstatSync, openSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createAllocator, createArena, loadLibrary } from '../../system/libc.ts';

const MFD_CLOEXEC = 1;
const MFD_ALLOW_SEALING = 2;
/** A flag that Linux does not know before 6.3. */
const MFD_EXEC = 0x10;
const F_ADD_SEALS = 1033;
/** The seals with which nothing can be written, added or cut off, and no seal can be changed. */
const ALL_SEALS = 0xf;

/** Returns the path at which a started process opens the program, until the next call. */
export type SealedProgram = () => string;

/**
 * Copies a program into memory where nobody can change it. Otherwise crun and runc copy themselves at each start, so
 * that no container can change them through /proc, and start once more from the copy. After an upgrade, the new program
 * is copied.
 * @throws Error where these calls are not available
 */
export async function sealProgram(path: string): Promise<SealedProgram> {
  const library = await loadLibrary();
  const int = 'i32';
  const create = library.getFunction('memfd_create', { return: int, arguments: ['pointer', 'u32'] });
  const control = library.getFunction('fcntl', { return: int, arguments: [int, int, int] });
  const arena = createArena(await createAllocator());

  function makeFile(): number {
    const flags = MFD_CLOEXEC | MFD_ALLOW_SEALING;
    arena.reset(1, 0);
    const name = arena.string('');
    const fd = create(name, flags | MFD_EXEC);
    return fd < 0 ? create(name, flags) : fd;
  }

  /** Returns the descriptor of a sealed copy, or null where the system does not allow programs in memory. */
  function copy(): number | null {
    const file = makeFile();
    if (file < 0) return null;
    try {
      writeFileSync(file, readFileSync(path));
      // With vm.memfd_noexec=2, such files cannot be executed.
      if ((fstatSync(file).mode & 0o111) === 0) return null;
      if (control(file, F_ADD_SEALS, ALL_SEALS) !== 0) return null;
      // The copy is reopened read-only, because a file that is open for writing cannot be executed.
      return openSync(`/proc/self/fd/${file}`, 'r');
    } finally {
      closeSync(file);
    }
  }

  let version = versionOf(path);
  let current = copy();
  return () => {
    const found = versionOf(path);
    // The file may be missing for a moment while it is replaced.
    if (found !== null && found !== version) {
      const next = copy();
      if (current !== null) closeSync(current);
      version = found;
      current = next;
    }
    return current === null ? path : `/proc/self/fd/${current}`;
  };
}

function versionOf(path: string): string | null {
  const stats = statSync(path, { throwIfNoEntry: false });
  return stats === undefined ? null : `${stats.ino} ${stats.size} ${stats.mtimeMs}`;
}
