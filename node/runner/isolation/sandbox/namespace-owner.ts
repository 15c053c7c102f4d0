import { closeSync, openSync } from 'node:fs';
import { Fault } from '../../../../src/base/errors.ts';
import { createAllocator, loadLibc } from '../../system/libc.ts';

/** A request of ioctl_ns(2), the same on x64 and arm64. */
const NS_GET_USERNS = 0xb701n;

export interface OpenFile {
  /** The path at which a started process opens it, until `close` is called. */
  readonly path: string;
  close(): void;
}

/**
 * Opens the user namespace that owns another namespace.
 * @param namespace its path in /proc
 * @throws Fault or a system error
 */
export type OpenOwner = (namespace: string) => OpenFile;

/** @throws Error where the call is not available */
export async function createOpenOwner(): Promise<OpenOwner> {
  const libc = await loadLibc();
  const unused = (await createAllocator())(8);
  return (namespace) => {
    const fd = openSync(namespace, 'r');
    try {
      const owner = libc.ioctl(fd, NS_GET_USERNS, unused.address);
      if (owner < 0) throw new Fault('overloaded', 'the machine of the job cannot enter its sandbox');
      return { path: `/proc/self/fd/${owner}`, close: () => closeSync(owner) };
    } finally {
      closeSync(fd);
    }
  };
}
