import { closeSync } from 'node:fs';
import { Fault } from '../../../src/base/errors.ts';
import { createAllocator, loadLibrary, type Memory, O_CLOEXEC } from './libc.ts';

/** Passes descriptors between processes. Node.js does that only for children of `child_process`. */
export interface DescriptorPassing {
  /** @throws Fault */
  openChannel(): DescriptorChannel;
  /** Sends a descriptor over the `sendingEnd` of a channel. Returns whether that has succeeded. */
  send(sendingEnd: number, descriptor: number): boolean;
}

export interface DescriptorChannel extends Disposable {
  readonly sendingEnd: number;
  /** Returns a descriptor that has been sent, or null if there is none. It does not wait. */
  receive(): number | null;
}

const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const SOL_SOCKET = 1;
const SCM_RIGHTS = 1;
const MSG_DONTWAIT = 0x40;
const MSG_CMSG_CLOEXEC = 0x4000_0000;
/** The size of `struct msghdr`, and the offsets of its fields. */
const MESSAGE = { bytes: 56, control: 32, controlLength: 40 } as const;
/** The same for `struct cmsghdr` with one descriptor. Its `length` leaves out the padding. */
const CONTROL = { bytes: 24, length: 20, level: 8, type: 12, descriptor: 16 } as const;

/** @throws Error when this version of Node.js has no ffi */
export async function loadDescriptorPassing(): Promise<DescriptorPassing> {
  const library = await loadLibrary();
  const allocate = await createAllocator();
  const transfer = { return: 'i64', arguments: ['i32', 'pointer', 'i32'] } as const;
  const sendMessage = library.getFunction('sendmsg', transfer);
  const receiveMessage = library.getFunction('recvmsg', transfer);
  const socketPair = library.getFunction('socketpair', { return: 'i32', arguments: ['i32', 'i32', 'i32', 'pointer'] });
  const message = allocate(MESSAGE.bytes);
  const control = allocate(CONTROL.bytes);

  /** Returns a datagram without data, whose control message is empty. */
  function emptyMessage(): Memory {
    control.bytes.fill(0);
    message.bytes.fill(0);
    message.bytes.writeBigUInt64LE(control.address, MESSAGE.control);
    message.bytes.writeUInt32LE(CONTROL.bytes, MESSAGE.controlLength);
    return message;
  }

  function receive(end: number): number | null {
    if (receiveMessage(end, emptyMessage().address, MSG_DONTWAIT | MSG_CMSG_CLOEXEC) < 0) return null;
    return control.bytes.readInt32LE(CONTROL.type) === SCM_RIGHTS
      ? control.bytes.readInt32LE(CONTROL.descriptor)
      : null;
  }

  return {
    openChannel() {
      const ends = allocate(8);
      if (socketPair(AF_UNIX, SOCK_DGRAM | O_CLOEXEC, 0, ends.address) !== 0)
        throw new Fault('runnerUnavailable', 'a pair of sockets cannot be created');
      const receivingEnd = ends.bytes.readInt32LE(0);
      const sendingEnd = ends.bytes.readInt32LE(4);
      return {
        sendingEnd,
        receive: () => receive(receivingEnd),
        [Symbol.dispose]() {
          closeSync(receivingEnd);
          closeSync(sendingEnd);
        },
      };
    },
    send(sendingEnd, descriptor) {
      const { address } = emptyMessage();
      control.bytes.writeUInt32LE(CONTROL.length, 0);
      control.bytes.writeInt32LE(SOL_SOCKET, CONTROL.level);
      control.bytes.writeInt32LE(SCM_RIGHTS, CONTROL.type);
      control.bytes.writeInt32LE(descriptor, CONTROL.descriptor);
      return sendMessage(sendingEnd, address, 0) >= 0;
    },
  };
}
