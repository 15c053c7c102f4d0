import { chownSync, existsSync, realpathSync } from 'node:fs';
import type { AttemptEnd } from '../../../../src/jobs/job.ts';
import type { AttemptLayout } from '../../../platform/attempts/attempt-layout.ts';
import type { Enclose, Preparation } from '../../launch/enclosure.ts';
import { jobEnvironment } from '../../launch/job-environment.ts';
import { commandNotFound, machineUnable } from '../../launch/launch-failure.ts';
import type { Assignment } from '../../protocol/ports.ts';
import { findCommand } from '../../system/find-command.ts';
import type { MakeMemoryFile, MemoryFile } from '../../system/memory-file.ts';
import { type JobNetwork, type JobNetworks, NO_NETWORK, wantedNetwork, withApi } from '../network/job-networks.ts';
import { accountVariables, findJobAccount } from '../users/job-account.ts';
import { giveFolders, giveInputs } from '../users/job-folders.ts';
import {
  capabilityOptions,
  enterSandbox,
  type OpenOwner,
  type SandboxAccount,
  startCommand,
} from './sandbox-commands.ts';
import { type DescribeSystem, parentFolders, words, type SandboxSystem } from './sandbox-system.ts';
import { isWithin } from './shown-folders.ts';

export interface SandboxDependencies {
  /** The path of bwrap. */
  readonly executable: string;
  readonly system: DescribeSystem;
  /** The system calls that are refused, as `seccompProgram` returns it. */
  readonly seccomp: MemoryFile;
  readonly makeMemoryFile: MakeMemoryFile;
  readonly openOwner: OpenOwner;
  readonly networks: Pick<JobNetworks, 'take'>;
  /** The user of the jobs; null for that of this process, which is not root. */
  readonly account: SandboxAccount;
}

const NAMESPACES = words('--unshare-pid --unshare-ipc --unshare-uts --unshare-cgroup-try');
/** The descriptors at which bwrap finds its files, in the order of `LaunchRequest.files`. */
const [ARGUMENTS, SECCOMP] = ['3', '4'];
/** That of the first file of the network, if it has some. */
const NETWORK = 5;
const TMP = '/tmp';
/** How bwrap reports the exit code for a program that does not exist. */
const NOT_FOUND = '{ "exit-code": 127 }';
/** Numbers without a name, for a node whose plain jobs have the usual user of sandboxes. */
const OTHER_USER = '65533:65533';

/**
 * Runs a job in namespaces of its own, which bwrap creates: it sees the system of the machine, read-only, and of the
 * node's data only its own folders, under their usual paths.
 *
 * The first process is bwrap, which waits outside for the job's program and ends with its exit code. All signals are
 * blocked for it, so that those for the job's process group reach only the job. KILL ends everything inside, daemons
 * included, because the group has the first process of the pid namespace.
 */
export function createSandboxes(dependencies: SandboxDependencies): Enclose {
  const { networks } = dependencies;
  return (assignment, layout, wanted) => {
    const { command, cwd, stdin, groups } = wanted;
    const path = wanted.env['PATH'] ?? '';
    const [name = ''] = command;
    const found = findCommand(name, { path, cwd });
    if (found.kind === 'notFound') return refused(commandNotFound(name));
    let network: JobNetwork | null = null;
    try {
      const account = accountOf(assignment, dependencies);
      if (account !== null) {
        giveFolders(layout, cwd, account);
        if (stdin === layout.stdin) chownSync(stdin, account.uid, account.gid);
      }
      const system = dependencies.system(assignment.sandboxPaths ?? []);
      network = networks.take(wantedNetwork(assignment));
      const user = account === null ? {} : { user: accountVariables(account) };
      const env = jobEnvironment(withApi(assignment, network), { ...layout, tmp: TMP }, { path, ...user });
      const folders = [...parentFolders(layout.work), ...bind(layout.work), ...bind(layout.outputs)];
      const options = [...system.options, ...folders, ...groupOptions(groups), ...commandLineOptions(assignment)];
      const before = account === null ? [] : giveInputs(layout, assignment, account);
      const whyNotFound = () => (found.kind === 'found' ? whyHidden(found.executable, { system, layout }) : null);
      const program = { command, env, cwd, stdin, before, network, options, whyNotFound };
      return prepare({ ...dependencies, account }, program, layout);
    } catch (error) {
      network?.opened();
      network?.release();
      return refused(machineUnable('this machine could not prepare its sandbox', error));
    }
  };
}

/**
 * Not the user of plain jobs, who could read the environment and the files of its processes through /proc.
 * @throws Rejection `invalidRequest`
 */
function accountOf({ user }: Assignment, { account }: SandboxDependencies): SandboxAccount {
  const isShared = user !== undefined && account !== null && findJobAccount(user).uid === account.uid;
  return isShared ? findJobAccount(OTHER_USER) : account;
}

/** Null if the sandbox has this program of the machine. */
function whyHidden(
  executable: string,
  { system, layout }: { readonly system: SandboxSystem; readonly layout: AttemptLayout },
): string | null {
  if (!existsSync(executable) || system.shows(executable)) return null;
  const path = realpathSync(executable);
  if (isWithin(path, layout.root)) return null;
  return `sandboxes of this machine do not see ${path}: its node needs --sandbox-path for the folder of that program`;
}

interface Sandboxed {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
  readonly stdin: string;
  /** The beginning of the command that runs bwrap. */
  readonly before: readonly string[];
  readonly network: JobNetwork;
  /** Further arguments of bwrap. */
  readonly options: readonly string[];
  /** What explains the exit code of a program that was not found, if anything does. */
  readonly whyNotFound: () => string | null;
}

/** @throws Fault or a system error */
export function prepare(
  { executable, seccomp, makeMemoryFile, openOwner, account }: SandboxDependencies,
  { command, env, cwd, stdin, before, network, options, whyNotFound }: Sandboxed,
  { outputs }: { readonly outputs: string },
): Extract<Preparation, { kind: 'ready' }> {
  const stdout = NETWORK + network.files.length;
  const start = startCommand(account, { command, env, outputs: { stdout, stderr: stdout + 1 } });
  const all = [
    ...NAMESPACES,
    ...capabilityOptions(account),
    ...options,
    '--chdir',
    cwd,
    ...words(`--remount-ro /dev --remount-ro / --seccomp ${SECCOMP} --json-status-fd 1 --clearenv`),
    ...start.options,
  ];
  // Other users can read the arguments of a process, and the variables may be secret.
  const errors = makeMemoryFile('');
  let secret: MemoryFile;
  try {
    secret = makeMemoryFile(all.map((option) => `${option}\0`).join(''));
  } catch (error) {
    errors.close();
    throw error;
  }
  const argv = network.enter([...before, executable, '--args', ARGUMENTS, '--', ...start.argv], NETWORK);
  return {
    kind: 'ready',
    ...(account === null ? {} : { owner: account }),
    first: 'monitor',
    request: {
      executable: argv[0] ?? '',
      argv,
      // By this variable the processes of an attempt are found after their runner process has died.
      env: { QUORATE_OUTPUTS: outputs },
      cwd: '/',
      stdin,
      files: [secret.path, seccomp.path, ...network.files],
      ownOutput: errors.path,
      signals: 'blocked',
    },
    enter: ({ command, env: more }, first) =>
      enterSandbox({ executable, seccomp, account, openOwner }, { command, env: { ...env, ...more }, cwd }, first),
    failure() {
      const output = errors.read();
      const problem = output.includes(NO_NETWORK) ? network.problem() : null;
      if (problem !== null) return machineUnable(`this machine could not create its network: ${problem}`);
      return failureIn(output) ?? (output.includes(NOT_FOUND) ? whyNotFound() : null);
    },
    start(launch) {
      try {
        return network.start(launch);
      } finally {
        secret.close();
        network.opened();
      }
    },
    release() {
      secret.close();
      network.opened();
      network.release();
      errors.close();
    },
  };
}

/**
 * Among its messages, bwrap reports the exit code of the program if it could start one. The job cannot prevent that.
 */
function failureIn(output: string): string | AttemptEnd | null {
  const lines = output.split('\n');
  const text = lines.filter((line) => !line.startsWith('{ "')).join('\n');
  if (text.trim() === '') return null;
  const isCausedByJob =
    lines.some((line) => line.startsWith('{ "exit-code"')) || text.includes('Argument list too long');
  return isCausedByJob ? text.trim() : machineUnable(`this machine could not create its sandbox: ${text.trim()}`);
}

/** Runtimes such as Java and Node.js read there how many threads and how large a heap they may have. */
function groupOptions(groups: ReadonlyMap<string, string>): readonly string[] {
  return [...groups].flatMap(([at, folder]) => [...parentFolders(at), '--ro-bind-try', folder, at]);
}

function commandLineOptions({ commandLine }: Assignment): readonly string[] {
  return commandLine === undefined ? [] : [...parentFolders(commandLine), '--ro-bind-try', commandLine, commandLine];
}

function bind(path: string): readonly string[] {
  return ['--bind', path, path];
}

function refused(end: AttemptEnd): Preparation {
  return { kind: 'refused', end };
}
