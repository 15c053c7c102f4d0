import { closeSync, fstatSync, openSync, readFileSync } from 'node:fs';
import { assert, Fault } from '../../../../src/base/errors.ts';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { DEFAULT_PATH } from '../../launch/job-environment.ts';
import type { RunHelper } from '../../launch/run-helper.ts';
import { findCommand } from '../../system/find-command.ts';
import { loadLibc } from '../../system/libc.ts';

const CLONE_NEWNET = 0x40000000;

/**
 * A pasta with this option also filters packets for loopback addresses, since the option was added a few months after
 * the filter. We test for the option because Debian's pasta does not report its version.
 */
const LATER_OPTION = '--map-host-loopback';

/** This option came with the release 2024_10_30, which has also repaired the forwarding of ports. */
const OPTION_OF_REPAIRED_FORWARDING = '--host-lo-to-ns-lo';

const GUARD_LOOPBACK = shellCode(readFileSync(new URL('./guard-loopback.sh', import.meta.url), 'utf8'));

/**
 * Calls `launch`, which must be synchronous, so that the process that it starts is in the network of the process `pid`.
 * @throws Fault or a system error if `pid` has ended, or is in the network of this process
 */
export type InNetworkOf = <Result>(pid: number, launch: () => Result) => Result;

/**
 * Keeps packets for loopback addresses inside a network, and selects its congestion control.
 * @param enter the beginning of a command that runs the rest there
 * @returns why it failed, or null
 */
export type LoopbackGuard = (enter: readonly string[]) => Promise<string | null>;

/**
 * Creates the function that enters networks, which needs root. This thread itself enters the network for a moment,
 * which saves a program in front of each job.
 * @throws Error where the call is not available
 */
export async function createInNetworkOf(): Promise<InNetworkOf> {
  const { setNamespace } = await loadLibc();
  const own = openSync('/proc/thread-self/ns/net', 'r');
  const ownInode = fstatSync(own).ino;
  return (pid, launch) => {
    const network = openSync(`/proc/${pid}/ns/net`, 'r');
    try {
      // The process may have ended and its pid been reused, so we check that this is not the machine's own network.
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

/**
 * Returns the guard that an old pasta needs. Before March 2024, pasta delivers packets for loopback addresses to the
 * machine if a job sends them through pasta's interface, which needs no privilege (`SO_BINDTODEVICE`).
 * @returns null if this pasta filters them itself, or a string that describes what is missing
 */
export async function findLoopbackGuard(runHelper: RunHelper, pasta: string): Promise<LoopbackGuard | string | null> {
  if (await hasOption(runHelper, pasta, LATER_OPTION)) return null;
  if (findCommand('ip', { path: DEFAULT_PATH, cwd: '/' }).kind !== 'found') return 'install iproute2';
  const script = `PATH=${DEFAULT_PATH}\n${GUARD_LOOPBACK}`;
  return async (enter) => (await runHelper([...enter, '/bin/sh', '-c', script])).problem;
}

/**
 * Returns whether a pasta forwards ports reliably. Once a receiver has been slower than its sender, an older one keeps the
 * last bytes of a transfer in its pipe, so that most uploads and downloads of some ten megabytes never end.
 */
export function forwardsReliably(runHelper: RunHelper, pasta: string): Promise<boolean> {
  return hasOption(runHelper, pasta, OPTION_OF_REPAIRED_FORWARDING);
}

async function hasOption(runHelper: RunHelper, pasta: string, option: string): Promise<boolean> {
  const { problem } = await runHelper(['/bin/sh', '-c', `"$0" --help 2>&1 | grep -q -e ${option}`, pasta]);
  return problem === null;
}
