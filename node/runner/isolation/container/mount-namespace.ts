import { closeSync, constants, mkdirSync, openSync, symlinkSync, writeFileSync } from 'node:fs';
import { getSystemErrorName } from 'node:util';
import { assert } from '../../../../src/base/errors.ts';
import { createAllocator, createArena, loadLibrary } from '../../system/libc.ts';

const CLONE_FS = 0x200;
const CLONE_NEWNS = 0x20000;
const MS_NODEV = 4;
const MS_BIND = 0x1000;
const MS_REC = 0x4000;
const MS_SLAVE = 0x80000;
/** The number of mount_setattr, which is the same on all processors. */
const SYS_MOUNT_SETATTR = 442n;
const MOUNT_ATTR_RDONLY = 1n;
const MOUNT_ATTRIBUTES_BYTES = 32;
const AT_FDCWD = -100;
const AT_RECURSIVE = 0x8000;
/** The mount options of `PRIVATE_TMPFS`. The size is enough for the bundles of all containers of a job. */
export const PRIVATE_TMPFS_OPTIONS = 'mode=700,size=64m';
/** The mount namespace of the calling thread. Unlike `/proc/self`, this path is right in every thread. */
const OWN_NAMESPACE = '/proc/thread-self/ns/mnt';

export interface Overlay {
  /** The folders to merge, the topmost first. */
  readonly layers: readonly string[];
  /** An empty folder for what is written and for the mount itself. */
  readonly folder: string;
  /** The name that the list of mounts shows. */
  readonly name: string;
}

/**
 * An empty folder in each namespace for files that must not reach the disk. The path is short, because runtimes make
 * sockets there.
 */
export const PRIVATE_TMPFS = '/dev/shm';

/** Returns the path at which an overlay is mounted. */
export function mountPoint(folder: string): string {
  return `${folder}/rootfs`;
}

/** A file that is also seen at a path in `PRIVATE_TMPFS`, where `readOnly` does not apply. */
export interface BoundFile {
  readonly source: string;
  readonly at: string;
}

export interface PrivateMounts {
  readonly bound: readonly BoundFile[];
  readonly overlays: readonly Overlay[];
  /** A folder that nothing in the namespace may change, with everything below it. */
  readonly readOnly: string;
  /** Folders that are empty inside. */
  readonly hidden: readonly string[];
}

/**
 * Mounts that are visible only to processes that were started inside. They disappear with the last of these processes.
 */
export interface MountNamespace {
  /** Runs `action`, which must be synchronous, where the mounts are visible, also for processes that it starts. */
  inside<Result>(action: () => Result): Result;
  /** Releases the namespace. Processes inside keep the mounts. It may be called repeatedly. */
  close(): void;
}

/** @throws an error with the `code` of a system error */
export type MountPrivately = (mounts: PrivateMounts) => MountNamespace;

/**
 * Creates the function that mounts in a new namespace, so that nothing has to be unmounted, whatever ends first. This
 * thread itself enters the namespace for a few calls, which costs less than starting a process for it.
 * @returns a string with the reason if this process may not do that
 * @throws Error where these calls are not available
 */
export async function createMountPrivately(): Promise<MountPrivately | string> {
  const calls = await loadCalls();
  const original = openSync(OWN_NAMESPACE, 'r');
  // Entering a namespace changes the working directory, so it is kept open to return to it.
  const folder = openSync('.', constants.O_RDONLY | constants.O_DIRECTORY);

  const restore = (): boolean =>
    calls.setNamespace(original, CLONE_NEWNS) === 0 && calls.changeToOpenFolder(folder) === 0;
  const leave = (): void => assert(restore(), 'a thread can return to the namespace that it came from');

  // The root of a user namespace may leave a mount namespace of the host, but not return to it.
  if (calls.unshare(CLONE_FS) !== 0 || !restore()) {
    for (const fd of [original, folder]) closeSync(fd);
    return 'root may not enter its own mount namespace, as in a user namespace that shares that of the host';
  }

  return ({ bound, overlays, readOnly, hidden }) => {
    calls.expect('unshare', calls.unshare(CLONE_NEWNS));
    let namespace: number;
    let isOpen = true;
    try {
      // Slave propagation lets unmounts on the host reach this namespace, which would otherwise keep the disk in use.
      calls.expect('mount', calls.mount({ source: 'none', at: '/', type: '', flags: MS_REC | MS_SLAVE, data: '' }));
      calls.expect(
        'mount',
        calls.mount({ source: 'none', at: PRIVATE_TMPFS, type: 'tmpfs', flags: 0, data: PRIVATE_TMPFS_OPTIONS }),
      );
      for (const file of bound) {
        writeFileSync(file.at, '');
        calls.expect('mount', calls.mount({ ...file, type: '', flags: MS_BIND, data: '' }));
      }
      for (const at of hidden) {
        calls.expect('mount', calls.mount({ source: 'none', at, type: 'tmpfs', flags: 0, data: '' }));
      }
      // The result is ignored, because kernels before 5.12 lack this call.
      calls.makeReadOnly(readOnly);
      for (const overlay of overlays) mountOverlay(calls, overlay);
      namespace = openSync(OWN_NAMESPACE, 'r');
    } finally {
      leave();
    }
    return {
      inside(action) {
        // `setns` fails while other threads share the working directory, as newly started ones do, so we unshare again.
        calls.expect('unshare', calls.unshare(CLONE_FS));
        calls.expect('setns', calls.setNamespace(namespace, CLONE_NEWNS));
        try {
          return action();
        } finally {
          leave();
        }
      },
      close() {
        if (isOpen) closeSync(namespace);
        isOpen = false;
      },
    };
  };
}

/**
 * Creates the folders of an overlay. The options of a mount must fit into 4 KiB, so the layers get short names,
 * relative to the folder `layers`.
 */
export function makeOverlayFolders({ layers, folder }: Pick<Overlay, 'layers' | 'folder'>): void {
  for (const part of ['upper', 'work', 'rootfs', 'layers']) mkdirSync(`${folder}/${part}`, { mode: 0o755 });
  // This folder hides a link of that name in the image, which crun and runc would follow on the machine
  // (CVE-2026-47766).
  mkdirSync(`${folder}/upper/dev`, { mode: 0o755 });
  // Scripts recognise a container by this file of Docker, and some skip their work without it.
  writeFileSync(`${folder}/upper/.dockerenv`, '', { mode: 0o755 });
  layers.forEach((layer, index) => symlinkSync(layer, `${folder}/layers/${index}`));
}

/** Mounts an image with `nodev`, because its device files would give access to the disks of the machine. */
function mountOverlay(calls: Calls, { layers, folder, name }: Overlay): void {
  makeOverlayFolders({ layers, folder });
  calls.expect('chdir', calls.changeFolder(`${folder}/layers`));
  const data = `lowerdir=${layers.map((_, index) => index).join(':')},upperdir=../upper,workdir=../work`;
  const mount = { source: name, at: mountPoint(folder), type: 'overlay', flags: MS_NODEV };
  // `volatile` skips syncs, because nothing of the job needs to survive a crash. Linux before 5.10 lacks the option.
  if (calls.mount({ ...mount, data: `volatile,${data}` }) === 0) return;
  calls.expect('mount', calls.mount({ ...mount, data }));
}

interface Mount {
  readonly source: string;
  readonly at: string;
  readonly type: string;
  readonly flags: number;
  readonly data: string;
}

interface Calls {
  unshare(flags: number): number;
  setNamespace(fd: number, type: number): number;
  mount(mount: Mount): number;
  makeReadOnly(path: string): number;
  changeFolder(path: string): number;
  changeToOpenFolder(fd: number): number;
  /** @throws the error of the last call if its `result` says that it failed */
  expect(call: string, result: number): void;
}

async function loadCalls(): Promise<Calls> {
  const { getInt32 } = await import('node:ffi');
  const library = await loadLibrary();
  const text = 'pointer';
  const int = 'i32';
  const allocate = await createAllocator();
  const arena = createArena(allocate);
  const attributes = allocate(MOUNT_ATTRIBUTES_BYTES);
  attributes.bytes.writeBigUInt64LE(MOUNT_ATTR_RDONLY);
  // The C library has no function for mount_setattr before glibc 2.36.
  const systemCall = library.getFunction('syscall', {
    return: 'i64',
    arguments: ['i64', int, text, 'u32', text, 'u64'],
  });
  const mount = library.getFunction('mount', { return: int, arguments: [text, text, text, 'u64', text] });
  const chdir = library.getFunction('chdir', { return: int, arguments: [text] });
  const errorNumber = library.getFunction('__errno_location', { return: 'pointer', arguments: [] });
  return {
    unshare: library.getFunction('unshare', { return: int, arguments: [int] }),
    setNamespace: library.getFunction('setns', { return: int, arguments: [int, int] }),
    changeToOpenFolder: library.getFunction('fchdir', { return: int, arguments: [int] }),
    mount({ source, at, type, flags, data }) {
      arena.reset(4, source.length + at.length + type.length + data.length);
      return mount(arena.string(source), arena.string(at), arena.string(type), BigInt(flags), arena.string(data));
    },
    makeReadOnly(path) {
      arena.reset(1, path.length);
      const size = BigInt(MOUNT_ATTRIBUTES_BYTES);
      return Number(
        systemCall(SYS_MOUNT_SETATTR, AT_FDCWD, arena.string(path), AT_RECURSIVE, attributes.address, size),
      );
    },
    changeFolder(path) {
      arena.reset(1, path.length);
      return chdir(arena.string(path));
    },
    expect(call, result) {
      if (result === 0) return;
      const code = getSystemErrorName(-getInt32(errorNumber(), 0));
      throw Object.assign(new Error(`${call}: ${code}`), { code });
    },
  };
}
