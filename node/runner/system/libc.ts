import type { DynamicLibrary } from 'node:ffi';

/**
 * The C library's functions to start and reap processes and to create pipes, for 64-bit little-endian Linux. glibc and
 * musl agree on every constant here. The functions are already part of Node's process, so no library is loaded.
 */
export interface Libc {
  spawn(path: bigint, actions: bigint, attributes: bigint, argv: bigint, env: bigint, pid: bigint): number;
  initActions(actions: bigint): number;
  destroyActions(actions: bigint): number;
  addOpen(actions: bigint, fd: number, path: bigint, flags: number, mode: number): number;
  addDuplicate(actions: bigint, fd: number, to: number): number;
  addChdir(actions: bigint, path: bigint): number;
  /**
   * The action that closes all higher descriptors, or null if the library is too old. Everything that Node.js opens is
   * closed on exec anyway.
   */
  readonly addCloseFrom: ((actions: bigint, fd: number) => number) | null;
  /** The attribute that selects a control group, or null if the library is too old. glibc has it since 2.39. */
  readonly setControlGroup: ((attributes: bigint, fd: number) => number) | null;
  initAttributes(attributes: bigint): number;
  setFlags(attributes: bigint, flags: number): number;
  setSignalMask(attributes: bigint, set: bigint): number;
  setDefaultSignals(attributes: bigint, set: bigint): number;
  waitid(idType: number, id: number, info: bigint, options: number): number;
  wait4(pid: number, status: bigint, options: number, usage: bigint): number;
  prctl(option: number, argument: bigint): number;
  /** Reads a limit, which is two 64-bit numbers: the soft and the hard one. */
  getLimit(resource: number, limit: bigint): number;
  setLimit(resource: number, limit: bigint): number;
  /** Writes the descriptors of both ends as two 32-bit numbers. */
  pipe(ends: bigint, flags: number): number;
  /** Calls `ioctl` with a pointer as its argument. */
  ioctl(fd: number, request: bigint, argument: bigint): number;
  setNamespace(fd: number, type: number): number;
  setPriority(which: number, id: number, niceness: number): number;
}

export const SPAWN_SETSIGDEF = 0x04;
export const SPAWN_SETSIGMASK = 0x08;
export const SPAWN_SETSID = 0x80;
export const SPAWN_SETCGROUP = 0x100;

export const P_ALL = 0;
export const P_PID = 1;
export const WNOHANG = 1;
export const WEXITED = 4;
export const WNOWAIT = 0x0100_0000;

export const RLIMIT_NOFILE = 7;
/** The request of `ioctl` that sets whether a descriptor blocks. */
export const FIONBIO = 0x5421n;
export const O_CLOEXEC = 0o2000000;

export const PRIO_PGRP = 1;
export const PR_SET_CHILD_SUBREAPER = 36;

/**
 * Returns the symbols that are already part of this process.
 * @throws Error when this version of Node.js has no ffi
 */
export async function loadLibrary(): Promise<DynamicLibrary> {
  if (process.platform !== 'linux' || !['x64', 'arm64'].includes(process.arch)) {
    throw new Error(`no bindings for ${process.platform} on ${process.arch}`);
  }
  const { DynamicLibrary } = await import('node:ffi');
  return new DynamicLibrary(null);
}

/** @throws Error when this version of Node.js has no ffi or the library lacks a function */
export async function loadLibc(): Promise<Libc> {
  const library = await loadLibrary();
  const pointer = 'pointer';
  const int = 'i32';
  const spawn = library.getFunction('posix_spawn', {
    return: int,
    arguments: [pointer, pointer, pointer, pointer, pointer, pointer],
  });
  const prctl = library.getFunction('prctl', { return: int, arguments: [int, 'u64', 'u64', 'u64', 'u64'] });
  const unary = { return: int, arguments: [pointer] } as const;
  const binary = { return: int, arguments: [pointer, pointer] } as const;
  return {
    spawn: (path, actions, attributes, argv, env, pid) => spawn(pid, path, actions, attributes, argv, env),
    initActions: library.getFunction('posix_spawn_file_actions_init', unary),
    destroyActions: library.getFunction('posix_spawn_file_actions_destroy', unary),
    addOpen: library.getFunction('posix_spawn_file_actions_addopen', {
      return: int,
      arguments: [pointer, int, pointer, int, 'u32'],
    }),
    addDuplicate: library.getFunction('posix_spawn_file_actions_adddup2', {
      return: int,
      arguments: [pointer, int, int],
    }),
    addChdir: library.getFunction('posix_spawn_file_actions_addchdir_np', binary),
    addCloseFrom: loadNewer(library, 'posix_spawn_file_actions_addclosefrom_np'),
    setControlGroup: loadNewer(library, 'posix_spawnattr_setcgroup_np'),
    initAttributes: library.getFunction('posix_spawnattr_init', unary),
    setFlags: library.getFunction('posix_spawnattr_setflags', { return: int, arguments: [pointer, 'i16'] }),
    setSignalMask: library.getFunction('posix_spawnattr_setsigmask', binary),
    setDefaultSignals: library.getFunction('posix_spawnattr_setsigdefault', binary),
    waitid: library.getFunction('waitid', { return: int, arguments: [int, 'u32', pointer, int] }),
    wait4: library.getFunction('wait4', { return: int, arguments: [int, pointer, int, pointer] }),
    pipe: library.getFunction('pipe2', { return: int, arguments: [pointer, int] }),
    ioctl: library.getFunction('ioctl', { return: int, arguments: [int, 'u64', pointer] }),
    setNamespace: library.getFunction('setns', { return: int, arguments: [int, int] }),
    setPriority: library.getFunction('setpriority', { return: int, arguments: [int, 'u32', int] }),
    getLimit: library.getFunction('getrlimit', { return: int, arguments: [int, pointer] }),
    setLimit: library.getFunction('setrlimit', { return: int, arguments: [int, pointer] }),
    prctl: (option, argument) => prctl(option, argument, 0n, 0n, 0n),
  };
}

/** Returns a function that only newer libraries have, or null. */
function loadNewer(library: DynamicLibrary, name: string): ((structure: bigint, fd: number) => number) | null {
  try {
    return library.getFunction(name, { return: 'i32', arguments: ['pointer', 'i32'] });
  } catch {
    // `getFunction` throws if the library lacks the symbol.
    return null;
  }
}

/** Memory that the garbage collector does not move: `address` is valid as long as `bytes` is referenced. */
export interface Memory {
  readonly bytes: Buffer;
  readonly address: bigint;
}

export async function createAllocator(): Promise<(size: number) => Memory> {
  const { getRawPointer } = await import('node:ffi');
  return (size) => {
    const bytes = Buffer.alloc(size);
    return { bytes, address: getRawPointer(bytes) };
  };
}

/** Builds C strings and arrays of pointers to them for a single call. */
export interface Arena {
  reset(strings: number, characters: number): void;
  string(text: string): bigint;
  list(texts: readonly string[]): bigint;
}

const POINTER_BYTES = 8;
const UTF8_BYTES_MAX = 3;

export function createArena(allocate: (size: number) => Memory): Arena {
  let memory = allocate(64 * 1024);
  let used = 0;

  function string(text: string): bigint {
    const start = used;
    used += memory.bytes.write(text, used);
    memory.bytes[used++] = 0;
    return memory.address + BigInt(start);
  }

  return {
    reset(strings, characters) {
      used = 0;
      const size = characters * UTF8_BYTES_MAX + strings * (1 + POINTER_BYTES) + 4 * POINTER_BYTES;
      if (size > memory.bytes.length) memory = allocate(size);
    },
    string,
    list(texts) {
      const pointers = texts.map(string);
      used = Math.ceil(used / POINTER_BYTES) * POINTER_BYTES;
      const start = used;
      for (const pointer of [...pointers, 0n]) used = memory.bytes.writeBigUInt64LE(pointer, used);
      return memory.address + BigInt(start);
    },
  };
}
