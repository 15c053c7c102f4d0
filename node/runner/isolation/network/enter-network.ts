import { closeSync, fstatSync, openSync } from 'node:fs';
import { assert, Fault } from '../../../../src/base/errors.ts';
import { loadLibc } from '../../system/libc.ts';

const CLONE_NEWNET = 0x40000000;

/**
 * Calls `launch`, which must be synchronous, and the process that it starts is in the network of another process.
 * @throws Fault or a system error if that one has ended, or is in the network of this process
 */
export type InNetworkOf = <Result>(pid: number, launch: () => Result) => Result;

/**
 * For a process of root. This thread itself enters the network for a moment, which saves a program in front of each job.
 * @throws Error where the call is not available
 */
export async function createInNetworkOf(): Promise<InNetworkOf> {
  const { setNamespace } = await loadLibc();
  const own = openSync('/proc/thread-self/ns/net', 'r');
  const ownInode = fstatSync(own).ino;
  return (pid, launch) => {
    const network = openSync(`/proc/${pid}/ns/net`, 'r');
    try {
      // The process may have ended, and another one may have its pid.
      if (fstatSync(network).ino === ownInode)
        throw new Fault('runnerUnavailable', `process ${pid} is in the network of this machine`);
      if (setNamespace(network, CLONE_NEWNET) !== 0)
        throw new Fault('runnerUnavailable', 'a network cannot be entered');
    } finally {
      closeSync(network);
    }
    try {
      return launch();
    } finally {
      assert(setNamespace(own, CLONE_NEWNET) === 0, 'a thread can return to the network that it came from');
    }
  };
}
