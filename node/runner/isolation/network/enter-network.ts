import { closeSync, fstatSync, openSync } from 'node:fs';
import { assert, Fault } from '../../../../src/base/errors.ts';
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

/**
 * The script that routes loopback addresses locally on pasta's interface, which is the one with the type `tun`. That
 * interface has no IPv6 address where IPv6 is disabled.
 */
const ADD_ROUTES = `set -e
PATH=${DEFAULT_PATH}
link=$(ip -brief link show type tun)
name=\${link%% *}
ip route add local 127.0.0.0/8 dev "$name" metric 1
ip route add local ::1 dev "$name" metric 1 || ! grep -qsw -- "$name" /proc/net/if_inet6`;

/**
 * The command that selects Reno for congestion control. The versions of pasta that lack the filter also lose packets of
 * fast uploads. BBR, which a network inherits from its machine, then stalls until the connection is reset. Every kernel
 * allows Reno, and pasta's own sockets keep the algorithm of the machine. The setting may be read-only in a container.
 */
const USE_RENO = 'echo reno 2>/dev/null >/proc/sys/net/ipv4/tcp_congestion_control || :';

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
  const { problem } = await runHelper(['/bin/sh', '-c', `"$0" --help 2>&1 | grep -q -e ${LATER_OPTION}`, pasta]);
  if (problem === null) return null;
  if (findCommand('ip', { path: DEFAULT_PATH, cwd: '/' }).kind !== 'found') return 'install iproute2';
  // The routes come last, because `set -e` ignores the failure of a negated command.
  return async (enter) => (await runHelper([...enter, '/bin/sh', '-c', `${USE_RENO}\n${ADD_ROUTES}`])).problem;
}
