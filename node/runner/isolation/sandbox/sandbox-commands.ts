import { closeSync, openSync, readFileSync, readlinkSync } from 'node:fs';
import { Fault } from '../../../../src/base/errors.ts';
import type { ExecPreparation } from '../../launch/enclosure.ts';
import { createAllocator, loadLibc } from '../../system/libc.ts';
import type { MemoryFile } from '../../system/memory-file.ts';
import { becomeUser, type JobAccount, NSENTER, withVariables } from '../users/job-account.ts';

const INSIDE = ['--mount', '--pid', '--ipc', '--uts', '--cgroup'];
const SHELL = '/bin/sh';
/** The descriptors of the files that the launcher opens. */
const SECCOMP = '3';
const NETWORK_FD = '4';
const SANDBOX_FD = '5';
const JOB_FD = '6';

/**
 * The beginning of a command that enters the job's user namespace, through descriptors that bwrap has left open. It
 * must run after the seccomp filter is installed: in its own user namespace the job could otherwise trace a process
 * that has no filter yet.
 */
const BECOME_JOB = [
  NSENTER,
  `--user=/proc/self/fd/${JOB_FD}`,
  '--preserve-credentials',
  '--',
  SHELL,
  '-c',
  `exec "$@" ${NETWORK_FD}<&- ${SANDBOX_FD}<&- ${JOB_FD}<&-`,
  SHELL,
];

/** Capabilities that `setpriv` needs to become the user of the job. It keeps none. */
const CAPABILITIES_TO_SWITCH = ['CAP_SETUID', 'CAP_SETGID', 'CAP_SETPCAP'].flatMap((name) => ['--cap-add', name]);

/** A request of ioctl_ns(2), the same on x64 and arm64. */
const NS_GET_USERNS = 0xb701n;

/** The user of the job, or null for the user of this process if that is not root. */
export type SandboxAccount = JobAccount | null;

export interface EnteredSandbox {
  /** The path of bwrap. */
  readonly executable: string;
  readonly seccomp: Pick<MemoryFile, 'path'>;
  readonly account: SandboxAccount;
  readonly openOwner: OpenOwner;
}

export interface EnteringProgram {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
}

interface JobProgram {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The descriptors that become its standard streams. */
  readonly outputs: { readonly stdout: number; readonly stderr: number };
}

interface OpenFile {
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

/**
 * Returns what bwrap starts: a command that becomes the user of the job, undoes `signals: 'blocked'`, and starts the
 * job's program.
 */
export function startCommand(
  account: SandboxAccount,
  { command, env, outputs: { stdout, stderr } }: JobProgram,
): { readonly options: readonly string[]; readonly argv: readonly string[] } {
  const { variables, argv } = withVariables(command, env, 'reset');
  const options = Object.entries(variables).flatMap(([name, value]) => ['--setenv', name, value]);
  const redirect = [SHELL, '-c', `exec "$@" >&${stdout} 2>&${stderr} ${stdout}>&- ${stderr}>&-`, SHELL];
  return { options, argv: [...(account === null ? [] : becomeUser(account, 'none')), ...redirect, ...argv] };
}

export function capabilityOptions(account: SandboxAccount): readonly string[] {
  if (account !== null) return ['--cap-drop', 'ALL', ...CAPABILITIES_TO_SWITCH];
  // The network's user namespace maps this process's user to root, so the sandbox maps it back to its real ids.
  return ['--unshare-user', '--uid', String(process.getuid?.()), '--gid', String(process.getgid?.())];
}

/**
 * Prepares a further process in a sandbox, with no more privileges than the job has. bwrap only installs the seccomp
 * filter, and changes nothing else.
 * @param first the pid of the process that the launcher started for the attempt
 * @throws a system error
 */
export function enterSandbox(
  { executable, seccomp, account, openOwner }: EnteredSandbox,
  { command, env, cwd }: EnteringProgram,
  first: number,
): ExecPreparation {
  const inside = firstInside(first);
  if (inside === null) return { kind: 'notReady' };
  const { variables, argv } = withVariables(command, env, 'reset', cwd);
  const bwrap = [executable, '--dev-bind', '/', '/', '--cap-drop', 'ALL', '--seccomp', SECCOMP];
  const request = { executable: NSENTER, env: variables, cwd: '/', signals: 'blocked' } as const;
  if (account !== null) {
    const enter = [NSENTER, '--target', inside, '--net', ...INSIDE, '--'];
    const program = [...CAPABILITIES_TO_SWITCH, '--', ...becomeUser(account, 'none'), ...argv];
    return { kind: 'ready', request: { ...request, argv: [...enter, ...bwrap, ...program], files: [seccomp.path] } };
  }
  const owners = openOwners(inside, openOwner);
  return {
    kind: 'ready',
    request: {
      ...request,
      argv: [...enterAsOwner(inside), ...bwrap, '--', ...BECOME_JOB, ...argv],
      files: [seccomp.path, ...owners.map(({ path }) => path), `/proc/${inside}/ns/user`],
    },
    opened: () => owners.forEach((file) => file.close()),
  };
}

/**
 * Returns the beginning of a command that enters a sandbox without root. Such a process may enter a namespace only from
 * the user namespace that owns it. There are three user namespaces, each inside the one before: that of the network,
 * that in which bwrap has made the sandbox, and that of the job.
 */
function enterAsOwner(inside: string): readonly string[] {
  // With `--target`, nsenter 2.41 would enter the other namespaces before the user namespace.
  const withFile = (option: string) => `${option}=/proc/${inside}/ns/${option === '--mount' ? 'mnt' : option.slice(2)}`;
  const enter = (owner: string, options: readonly string[]) => [
    NSENTER,
    '--preserve-credentials',
    `--user=/proc/self/fd/${owner}`,
    ...options.map(withFile),
    '--',
  ];
  return [...enter(NETWORK_FD, ['--net']), ...enter(SANDBOX_FD, INSIDE)];
}

function openOwners(inside: string, openOwner: OpenOwner): readonly OpenFile[] {
  const network = openOwner(`/proc/${inside}/ns/net`);
  try {
    return [network, openOwner(`/proc/${inside}/ns/mnt`)];
  } catch (error) {
    network.close();
    throw error;
  }
}

/**
 * Returns the first process of the sandbox, or null until the sandbox is complete. That process makes the sandbox while
 * it still sees the files of the machine, as would others that enter its namespaces. Only then does it start the job's
 * program.
 */
function firstInside(bwrap: number): string | null {
  const first = firstChild(bwrap);
  return first === null || !hasOwnPids(first) || firstChild(first) === null ? null : first;
}

/**
 * Returns whether a process is in another pid namespace. The commands before bwrap have children too, which are in the
 * namespaces of the machine.
 */
function hasOwnPids(pid: string): boolean {
  try {
    return readlinkSync(`/proc/${pid}/ns/pid`) !== readlinkSync('/proc/self/ns/pid');
  } catch {
    // The process has ended.
    return false;
  }
}

function firstChild(pid: number | string): string | null {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1').split(' ')[0] || null;
}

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
