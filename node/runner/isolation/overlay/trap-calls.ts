import { closeSync, constants, openSync } from 'node:fs';
import { getSystemErrorName } from 'node:util';
import { createAllocator, loadLibrary, O_CLOEXEC } from '../../system/libc.ts';
import { INSTRUCTION_BYTES } from '../../system/seccomp-filter.ts';

/** A system call at which a process waits for its listener; see seccomp_unotify(2). */
export interface SeccompNotification {
  readonly listener: number;
  readonly id: bigint;
  /** The id of the thread that has made the call. */
  readonly pid: number;
  /** The architecture of the call, as an AUDIT_ARCH_* value. */
  readonly architecture: number;
  readonly number: number;
  readonly args: readonly bigint[];
}

/** The system calls of the trap for renames. Unless a method says otherwise, it throws a system error. */
export interface TrapCalls {
  /** Applies the filter to this thread and to all that it starts from now on, and returns the filter's listener. */
  installFilter(filter: Uint8Array): number;
  /** Creates a descriptor that becomes readable when 8 bytes are written to it. */
  createEvent(): number;
  /** Binds a new Unix socket to a name in a folder, whose path may have any length. */
  listen(folder: string, name: string): number;
  accept(socket: number): number;
  /** Returns the descriptor that the peer has sent, or null if it has closed the connection instead. */
  receiveDescriptor(connection: number): number | null;
  /** Blocks until some of the descriptors can be read or have ended. */
  poll(descriptors: readonly number[]): ReadonlyMap<number, 'readable' | 'ended'>;
  /** Returns the next waiting call, or null if it was interrupted meanwhile. */
  receive(listener: number): SeccompNotification | null;
  /** Lets Linux run the call. It never throws, because the calling process may have ended. */
  resume(call: Pick<SeccompNotification, 'listener' | 'id'>): void;
  /** Opens a folder as a process with this root would find it. Returns null if the path leads to none. */
  findFolder(root: string, path: Buffer): number | null;
}

const SYS_SECCOMP = process.arch === 'arm64' ? 277n : 317n;
const SYS_OPENAT2 = 437n;
const PR_SET_NO_NEW_PRIVS = 38;
const SECCOMP_SET_MODE_FILTER = 1n;
const NEW_LISTENER = 8n;
/**
 * The flag with which no signal handler interrupts a call that the listener has received. Linux knows it since 5.19.
 */
const WAIT_KILLABLE = 32n;
const NOTIFICATION_RECEIVE = 0xc0502100n;
const NOTIFICATION_SEND = 0xc0182101n;
const CONTINUE = 1;

const AF_UNIX = 1;
const SOCK_STREAM = 1;
const BACKLOG = 1024;
const MSG_PEEK = 0x2;
const MSG_CTRUNC = 0x8;
const MSG_CMSG_CLOEXEC = 0x4000_0000;
const POLLIN = 1;
const O_PATH = 0o10000000;
const RESOLVE_IN_ROOT = 0x10n;
/**
 * The maximum number of tries for one path. All trapped renames and the starts of sandboxes wait while it is looked up.
 */
const LOOKUP_TRIES = 100;

/** The sizes of structures of Linux on 64-bit processors, and the offsets of their fields. */
const SOCK_FPROG = { bytes: 16, length: 0, filter: 8 } as const;
const SECCOMP_NOTIF = { bytes: 80, id: 0, pid: 8, number: 16, architecture: 20, args: 32 } as const;
const SECCOMP_NOTIF_RESP = { bytes: 24, id: 0, flags: 20 } as const;
const SOCKADDR_UN = { bytes: 110, family: 0, path: 2 } as const;
const MSGHDR = { bytes: 56, vector: 16, vectorLength: 24, control: 32, controlLength: 40, flags: 48 } as const;
const IOVEC = { bytes: 16, base: 0, length: 8 } as const;
const CMSGHDR = { bytes: 24, length: 0, data: 16 } as const;
const POLLFD = { bytes: 8, fd: 0, events: 4, returned: 6 } as const;
const OPEN_HOW = { bytes: 24, flags: 0, resolve: 16 } as const;

/** @throws Error where these calls are not available */
export async function loadTrapCalls(): Promise<TrapCalls> {
  const { getInt32 } = await import('node:ffi');
  const library = await loadLibrary();
  const allocate = await createAllocator();
  const int = 'i32';
  const prctl = library.getFunction('prctl', { return: int, arguments: [int, 'u64', 'u64', 'u64', 'u64'] });
  const ioctl = library.getFunction('ioctl', { return: int, arguments: [int, 'u64', 'buffer'] });
  const eventfd = library.getFunction('eventfd', { return: int, arguments: ['u32', int] });
  const socket = library.getFunction('socket', { return: int, arguments: [int, int, int] });
  const bind = library.getFunction('bind', { return: int, arguments: [int, 'buffer', 'u32'] });
  const listen = library.getFunction('listen', { return: int, arguments: [int, int] });
  const accept = library.getFunction('accept4', { return: int, arguments: [int, 'pointer', 'pointer', int] });
  const recvmsg = library.getFunction('recvmsg', { return: 'i64', arguments: [int, 'buffer', int] });
  const poll = library.getFunction('poll', { return: int, arguments: ['buffer', 'u64', int] });
  // The C library has no functions for seccomp and openat2.
  const syscall = library.getFunction('syscall', { return: 'i64', arguments: ['i64', 'i64', 'u64', 'buffer', 'u64'] });
  const errorNumber = library.getFunction('__errno_location', { return: 'pointer', arguments: [] });
  const lastError = (): string => getSystemErrorName(-getInt32(errorNumber(), 0));

  function expect(call: string, result: number | bigint): number {
    if (result >= 0) return Number(result);
    const code = lastError();
    throw Object.assign(new Error(`${call}: ${code}`), { code });
  }

  /** These buffers must stay referenced, because structures point to them. */
  const text = allocate(2 * 4096 + 2);
  const vector = allocate(IOVEC.bytes);
  const control = allocate(CMSGHDR.bytes);

  return {
    installFilter(filter) {
      text.bytes.set(filter);
      const program = Buffer.alloc(SOCK_FPROG.bytes);
      program.writeUInt16LE(filter.length / INSTRUCTION_BYTES, SOCK_FPROG.length);
      program.writeBigUInt64LE(text.address, SOCK_FPROG.filter);
      expect('prctl', prctl(PR_SET_NO_NEW_PRIVS, 1n, 0n, 0n, 0n));
      const install = (flags: bigint) => syscall(SYS_SECCOMP, SECCOMP_SET_MODE_FILTER, flags, program, 0n);
      const listener = install(NEW_LISTENER | WAIT_KILLABLE);
      return expect('seccomp', listener >= 0 ? listener : install(NEW_LISTENER));
    },
    createEvent: () => expect('eventfd', eventfd(0, O_CLOEXEC)),
    listen(folder, name) {
      const opened = openSync(folder, O_PATH | constants.O_DIRECTORY);
      try {
        const address = Buffer.alloc(SOCKADDR_UN.bytes);
        address.writeUInt16LE(AF_UNIX, SOCKADDR_UN.family);
        address.write(`/proc/self/fd/${opened}/${name}`, SOCKADDR_UN.path);
        const created = expect('socket', socket(AF_UNIX, SOCK_STREAM | O_CLOEXEC, 0));
        expect('bind', bind(created, address, address.length));
        expect('listen', listen(created, BACKLOG));
        return created;
      } finally {
        closeSync(opened);
      }
    },
    accept: (server) => expect('accept', accept(server, 0n, 0n, O_CLOEXEC)),
    receiveDescriptor(connection) {
      vector.bytes.writeBigUInt64LE(text.address, IOVEC.base);
      vector.bytes.writeBigUInt64LE(1n, IOVEC.length);
      control.bytes.fill(0);
      const message = Buffer.alloc(MSGHDR.bytes);
      message.writeBigUInt64LE(vector.address, MSGHDR.vector);
      message.writeBigUInt64LE(1n, MSGHDR.vectorLength);
      message.writeBigUInt64LE(control.address, MSGHDR.control);
      message.writeBigUInt64LE(BigInt(CMSGHDR.bytes), MSGHDR.controlLength);
      // The message stays in the socket, so the call can be repeated if this process had no room for the descriptor.
      expect('recvmsg', recvmsg(connection, message, MSG_PEEK | MSG_CMSG_CLOEXEC));
      if (control.bytes.readBigUInt64LE(CMSGHDR.length) > 0n) return control.bytes.readInt32LE(CMSGHDR.data);
      if ((message.readInt32LE(MSGHDR.flags) & MSG_CTRUNC) === 0) return null;
      throw Object.assign(new Error('recvmsg: EMFILE'), { code: 'EMFILE' });
    },
    poll(descriptors) {
      const list = Buffer.alloc(descriptors.length * POLLFD.bytes);
      for (const [at, fd] of descriptors.entries()) {
        list.writeInt32LE(fd, at * POLLFD.bytes + POLLFD.fd);
        list.writeInt16LE(POLLIN, at * POLLFD.bytes + POLLFD.events);
      }
      // After a failure, such as an interruption by a signal, no descriptor has events.
      poll(list, BigInt(descriptors.length), -1);
      const ready = new Map<number, 'readable' | 'ended'>();
      for (const [at, fd] of descriptors.entries()) {
        const events = list.readInt16LE(at * POLLFD.bytes + POLLFD.returned);
        if (events !== 0) ready.set(fd, (events & POLLIN) === 0 ? 'ended' : 'readable');
      }
      return ready;
    },
    receive(listener) {
      const data = Buffer.alloc(SECCOMP_NOTIF.bytes);
      if (ioctl(listener, NOTIFICATION_RECEIVE, data) !== 0) return null;
      return {
        listener,
        id: data.readBigUInt64LE(SECCOMP_NOTIF.id),
        pid: data.readUInt32LE(SECCOMP_NOTIF.pid),
        architecture: data.readUInt32LE(SECCOMP_NOTIF.architecture),
        number: data.readInt32LE(SECCOMP_NOTIF.number),
        args: Array.from({ length: 6 }, (_, at) => data.readBigUInt64LE(SECCOMP_NOTIF.args + 8 * at)),
      };
    },
    resume({ listener, id }) {
      const answer = Buffer.alloc(SECCOMP_NOTIF_RESP.bytes);
      answer.writeBigUInt64LE(id, SECCOMP_NOTIF_RESP.id);
      answer.writeUInt32LE(CONTINUE, SECCOMP_NOTIF_RESP.flags);
      while (ioctl(listener, NOTIFICATION_SEND, answer) !== 0 && lastError() === 'EINTR');
    },
    findFolder(root, path) {
      if (path.length >= text.bytes.length) return null;
      text.bytes[path.copy(text.bytes)] = 0;
      const how = Buffer.alloc(OPEN_HOW.bytes);
      how.writeBigUInt64LE(BigInt(O_PATH | constants.O_DIRECTORY | constants.O_NOFOLLOW | O_CLOEXEC), OPEN_HOW.flags);
      how.writeBigUInt64LE(RESOLVE_IN_ROOT, OPEN_HOW.resolve);
      const opened = openSync(root, O_PATH);
      try {
        for (let tries = 1; ; tries += 1) {
          const result = syscall(SYS_OPENAT2, BigInt(opened), text.address, how, BigInt(how.length));
          if (result >= 0 || lastError() === 'EMFILE') return expect('openat2', result);
          // Resolving `..` fails with EAGAIN while anything on the machine is being renamed or mounted, so we retry.
          if (lastError() !== 'EAGAIN' || tries === LOOKUP_TRIES) return null;
        }
      } finally {
        closeSync(opened);
      }
    },
  };
}
