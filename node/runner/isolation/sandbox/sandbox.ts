import { chownSync, existsSync, realpathSync } from 'node:fs';
import { BUILDS_FOLDER, ISOLATED_PATHS } from '../../../../src/jobs/isolation.ts';
import type { AttemptEnd } from '../../../../src/jobs/job.ts';
import type { AttemptLayout } from '../../../platform/attempts/attempt-layout.ts';
import type { Enclose, LaunchPreparation, ReadyPreparation, WantedProcess } from '../../launch/enclosure.ts';
import { jobEnvironment } from '../../launch/job-environment.ts';
import { commandNotFound, machineUnable } from '../../launch/launch-failure.ts';
import type { Assignment } from '../../protocol/ports.ts';
import { findCommand, type FoundCommand } from '../../system/find-command.ts';
import type { MakeMemoryFile, MemoryFile } from '../../system/memory-file.ts';
import { type JobNetwork, type JobNetworks, NO_NETWORK, wantedNetwork, withApi } from '../network/job-networks.ts';
import { accountVariables, findSandboxAccount } from '../users/job-account.ts';
import { giveFolders, giveInputs } from '../users/job-folders.ts';
import {
  capabilityOptions,
  enterSandbox,
  type OpenOwner,
  type SandboxAccount,
  startCommand,
} from './sandbox-commands.ts';
import { type DescribeSystem, parentFolders, splitArguments, type SandboxSystem } from './sandbox-system.ts';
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
}

const NAMESPACES = splitArguments('--unshare-pid --unshare-ipc --unshare-uts --unshare-cgroup-try');
/** The descriptors at which bwrap finds its files, in the order of `LaunchRequest.files`. */
const ARGUMENTS = '3';
const SECCOMP = '4';
/** The descriptor of the network's first file, if it has any. */
const NETWORK = 5;
const TMP = '/tmp';
/** How bwrap reports the exit code for a program that does not exist. */
const NOT_FOUND = '{ "exit-code": 127 }';
/** How bwrap reports the first process of the pid namespace, before the job's program starts. */
const FIRST_INSIDE = /^\{ "child-pid": (\d+)/m;
/** The start of a sandbox needs fewer processes than this. With a lower limit, a failed fork is not the machine's fault. */
const START_PROCESSES_MAX = 16;
/** Matches the messages of bwrap and of shells for a fork that the kernel has refused. */
const FAILED_FORK = /\bfork\b|Resource temporarily unavailable/;

/**
 * Runs a job in namespaces of its own, which bwrap creates: it sees the system of the machine, read-only, and of the
 * node's data only its own folders, at `ISOLATED_PATHS`.
 *
 * The first process is bwrap, which waits outside for the job's program and ends with its exit code. All signals are
 * blocked for it, so that those for the job's process group reach only the job. KILL ends everything inside, daemons
 * included, because the group has the first process of the pid namespace.
 */
export function createSandboxes(dependencies: SandboxDependencies): Enclose {
  const { networks } = dependencies;
  return (assignment, layout, wanted) => {
    const { command, stdin, groups } = wanted;
    const path = wanted.env['PATH'] ?? '';
    const [name = ''] = command;
    const found = findProgram(name, wanted, layout);
    // A job with inputs is tried anyway, because a symlink among them may lead to a path that only the sandbox has.
    if (found.kind === 'notFound' && assignment.inputs === undefined) return refused(commandNotFound(name));
    let network: JobNetwork | null = null;
    try {
      const account = findSandboxAccount(assignment.user ?? null);
      if (account !== null) {
        giveFolders(layout, wanted.cwd, account);
        if (stdin === layout.stdin) chownSync(stdin, account.uid, account.gid);
      }
      const system = dependencies.system(assignment.sandboxPaths ?? []);
      network = networks.take(wantedNetwork(assignment));
      const user = account === null ? {} : { user: accountVariables(account) };
      const inside = { ...layout, ...ISOLATED_PATHS, tmp: TMP };
      const env = jobEnvironment(withApi(assignment, network), inside, { path, ...user });
      const cwd = movePath(wanted.cwd, layout.work, inside.work);
      const options = [
        ...system.options,
        ...folderOptions(layout),
        ...buildsFolderOptions(assignment, layout),
        ...groupOptions(groups),
        ...commandLineOptions(assignment),
      ];
      const before = account === null ? [] : giveInputs(layout, assignment, account);
      const whyNotFound = () => {
        if (found.kind === 'notFound') return commandNotFound(name);
        return found.kind === 'found' ? whyHidden(found.executable, { system, layout }) : null;
      };
      const processLimit = assignment.limits?.processes ?? null;
      const program = { command, env, cwd, stdin, before, network, options, processLimit, whyNotFound };
      return prepareBwrap({ ...dependencies, account }, program, layout);
    } catch (error) {
      network?.opened();
      network?.release();
      return refused(machineUnable('this machine could not prepare its sandbox', error));
    }
  };
}

/** Looks for the program among the machine's, and in the work folder. */
function findProgram(name: string, { cwd, env }: WantedProcess, { work }: AttemptLayout): FoundCommand {
  const onMachine = (path: string): string => movePath(path, ISOLATED_PATHS.work, work);
  const path = (env['PATH'] ?? '').split(':').map(onMachine).join(':');
  return findCommand(onMachine(name), { path, cwd });
}

/** Returns the same path below `to` if it is below `from`, and otherwise the path unchanged. */
function movePath(path: string, from: string, to: string): string {
  return isWithin(path, from) ? to + path.slice(from.length) : path;
}

/** Returns why the sandbox does not see a program of the machine, or null if it does. */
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
  /** The job's limit on processes and threads, or null if it has none. */
  readonly processLimit: number | null;
  /** Returns the explanation for the exit code of a program that was not found, or null if there is none. */
  readonly whyNotFound: () => string | AttemptEnd | null;
}

/**
 * Prepares the start of bwrap.
 * @throws Fault or a system error
 */
export function prepareBwrap(
  {
    executable,
    seccomp,
    makeMemoryFile,
    openOwner,
    account,
  }: SandboxDependencies & { readonly account: SandboxAccount },
  { command, env, cwd, stdin, before, network, options, processLimit, whyNotFound }: Sandboxed,
  { outputs }: { readonly outputs: string },
): ReadyPreparation {
  const stdout = NETWORK + network.files.length;
  const start = startCommand(account, { command, env, outputs: { stdout, stderr: stdout + 1 } });
  const all = [
    ...NAMESPACES,
    ...capabilityOptions(account),
    ...options,
    '--chdir',
    cwd,
    ...splitArguments(`--remount-ro /dev --remount-ro / --seccomp ${SECCOMP} --json-status-fd 1 --clearenv`),
    ...start.options,
  ];
  // The options are passed in a file, because other users can read the arguments of a process, and the variables may be
  // secret.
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
    network,
    request: {
      executable: argv[0] ?? '',
      argv,
      // This variable identifies the processes of an attempt after their runner process has died.
      env: { QUORATE_OUTPUTS: outputs },
      cwd: '/',
      stdin,
      files: [secret.path, seccomp.path, ...network.files],
      ownOutput: errors.path,
      signals: 'blocked',
    },
    enter: ({ command, env: more }, first) =>
      enterSandbox({ executable, seccomp, account, openOwner }, { command, env: { ...env, ...more }, cwd }, first),
    namespaceOwners() {
      const pid = FIRST_INSIDE.exec(errors.read())?.[1];
      return pid === undefined ? null : [Number(pid)];
    },
    failure() {
      const output = errors.read();
      if (processLimit !== null && processLimit < START_PROCESSES_MAX && FAILED_FORK.test(output))
        return `its limit of ${processLimit} processes is too low to start a sandbox`;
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
 * Returns the failure that bwrap's messages describe, or null. If bwrap could start the program, it also reports the
 * exit code there, which the job cannot prevent.
 */
function failureIn(output: string): string | AttemptEnd | null {
  const lines = output.split('\n');
  const text = lines.filter((line) => !line.startsWith('{ "')).join('\n');
  if (text.trim() === '') return null;
  const isCausedByJob =
    lines.some((line) => line.startsWith('{ "exit-code"')) || text.includes('Argument list too long');
  return isCausedByJob ? text.trim() : machineUnable(`this machine could not create its sandbox: ${text.trim()}`);
}

/**
 * Returns the options that show the job's control groups. Runtimes such as Java and Node.js read there how many threads
 * and how large a heap they may have.
 */
function groupOptions(groups: ReadonlyMap<string, string>): readonly string[] {
  return [...groups].flatMap(([at, folder]) => [...parentFolders(at), '--ro-bind-try', folder, at]);
}

function commandLineOptions({ commandLine }: Assignment): readonly string[] {
  return commandLine === undefined ? [] : [...parentFolders(commandLine), '--ro-bind-try', commandLine, commandLine];
}

function folderOptions({ work, outputs }: AttemptLayout): readonly string[] {
  const binds = ['--bind', work, ISOLATED_PATHS.work, '--bind', outputs, ISOLATED_PATHS.outputs];
  return [...parentFolders(ISOLATED_PATHS.work), ...binds];
}

function buildsFolderOptions({ spec }: Assignment, { work }: AttemptLayout): readonly string[] {
  return spec.buildsFolder === true ? ['--bind', `${work}/${BUILDS_FOLDER}`, `/${BUILDS_FOLDER}`] : [];
}

function refused(end: AttemptEnd): LaunchPreparation {
  return { kind: 'refused', end };
}
