import { errorMessage, Rejection } from '../../../../src/base/errors.ts';
import { quote } from '../../../../src/base/text.ts';
import { parseSize } from '../../../../src/base/units.ts';
import { SHM_SIZE } from '../../../../src/jobs/isolation.ts';
import type { ContainerImage } from '../../protocol/ports.ts';
import type { ContainerUser } from '../users/container-user.ts';
import type { ContainerSeccomp } from './container-seccomp.ts';

/**
 * The capabilities of containers, with their numbers from linux/capability.h. They are podman's defaults, which are
 * enough for package managers and for servers that drop the privileges they start with.
 */
const CAPABILITY_NUMBERS = {
  CAP_CHOWN: 0n,
  CAP_DAC_OVERRIDE: 1n,
  CAP_FOWNER: 3n,
  CAP_FSETID: 4n,
  CAP_KILL: 5n,
  CAP_NET_BIND_SERVICE: 10n,
  CAP_SETFCAP: 31n,
  CAP_SETGID: 6n,
  CAP_SETPCAP: 8n,
  CAP_SETUID: 7n,
  CAP_SYS_CHROOT: 18n,
};
export const CAPABILITIES: readonly string[] = Object.keys(CAPABILITY_NUMBERS);
export const CAPABILITY_BITS = Object.values(CAPABILITY_NUMBERS).reduce((bits, number) => bits | (1n << number), 0n);

/** What a container must not read: these files describe the machine or control its hardware. */
const MASKED_PATHS = [
  '/proc/acpi',
  '/proc/kcore',
  '/proc/keys',
  '/proc/latency_stats',
  '/proc/sched_debug',
  '/proc/scsi',
  '/proc/timer_list',
  '/proc/timer_stats',
  '/sys/dev/block',
  '/sys/devices/virtual/powercap',
  '/sys/firmware',
];
const READ_ONLY_PATHS = ['/proc/asound', '/proc/bus', '/proc/fs', '/proc/irq', '/proc/sys', '/proc/sysrq-trigger'];

export const NAMESPACES = ['pid', 'ipc', 'uts', 'mount', 'cgroup'].map((type) => ({ type }));

const USUAL_SHM_SIZE = '64MiB';

const SYSTEM_MOUNTS = [
  mount('proc', '/proc', ['nosuid', 'noexec', 'nodev']),
  mount('tmpfs', '/dev', ['nosuid', 'strictatime', 'mode=755', 'size=65536k']),
  mount('devpts', '/dev/pts', ['nosuid', 'noexec', 'newinstance', 'ptmxmode=0666', 'mode=0620', 'gid=5']),
  mount('mqueue', '/dev/mqueue', ['nosuid', 'noexec', 'nodev']),
  mount('sysfs', '/sys', ['nosuid', 'noexec', 'nodev', 'ro']),
  mount('cgroup', '/sys/fs/cgroup', ['nosuid', 'noexec', 'nodev', 'relatime', 'ro']),
];

/** Part of the machine's disk that a container sees. */
export interface SharedPath {
  readonly source: string;
  readonly destination: string;
  /** Set if the container may only read the path. By default it may change it. */
  readonly access?: 'readOnly';
}

export interface ContainerProcess {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
  readonly user: ContainerUser;
  /** See `WantedContainer`. */
  readonly overridesPermissions?: boolean;
}

export interface ContainerSurroundings {
  readonly rootfs: string;
  readonly hostname: string;
  readonly shared: readonly SharedPath[];
  readonly seccomp: ContainerSeccomp;
}

/** The `config.json` of an OCI bundle. */
export interface ContainerConfig {
  readonly process: ProcessConfig;
  readonly mounts: readonly MountConfig[];
  readonly linux: object;
  readonly [more: string]: unknown;
}

export interface MountConfig {
  readonly type: string;
  readonly source: string;
  readonly destination: string;
  readonly options: readonly string[];
}

export interface ProcessConfig {
  readonly env: readonly string[];
  readonly [more: string]: unknown;
}

/** @throws Rejection `invalidRequest` */
export function containerConfig(
  process: ContainerProcess,
  { rootfs, hostname, shared, seccomp }: ContainerSurroundings,
): ContainerConfig {
  return {
    ociVersion: '1.0.2',
    process: processConfig(process, 'none'),
    root: { path: rootfs },
    hostname,
    mounts: [
      ...SYSTEM_MOUNTS,
      mount('tmpfs', '/dev/shm', ['nosuid', 'noexec', 'nodev', 'mode=1777', `size=${sharedMemoryBytes(process)}`]),
      ...shared.map(({ source, destination, access }) => ({
        type: 'bind',
        source,
        destination,
        options: ['rbind', 'nosuid', 'nodev', 'rprivate', ...(access === 'readOnly' ? ['ro'] : [])],
      })),
    ],
    linux: {
      namespaces: NAMESPACES,
      maskedPaths: MASKED_PATHS,
      readonlyPaths: READ_ONLY_PATHS,
      seccomp: seccomp.profile,
    },
    ...(seccomp.filter === null ? {} : { annotations: { 'run.oci.seccomp_bpf_data': seccomp.filter } }),
  };
}

/**
 * Returns the part of a `config.json` that describes a process. A process that enters a running container needs it too.
 */
export function processConfig(
  { command, env, cwd, user, overridesPermissions = false }: ContainerProcess,
  terminal: 'none' | 'ofRuntime',
): ProcessConfig {
  const { uid, gid, additionalGids } = user;
  return {
    terminal: terminal === 'ofRuntime',
    // The primary group is also a supplementary group, so that a setgid program cannot take the user out of it.
    user: { uid, gid, additionalGids: [...new Set([gid, ...additionalGids])] },
    args: command,
    env: Object.entries(env).map(([name, value]) => `${name}=${value}`),
    cwd,
    capabilities: capabilitySets(CAPABILITIES, user, overridesPermissions ? ['CAP_DAC_OVERRIDE', 'CAP_FOWNER'] : []),
    noNewPrivileges: false,
  };
}

/**
 * Returns the capability sets of a process. Only root has capabilities from the beginning; other users can gain them
 * through programs such as sudo.
 * @param ambient those that another user has nevertheless. That grants nothing, because a job can choose to be root
 */
export function capabilitySets(
  bounding: readonly string[],
  { uid }: ContainerUser,
  ambient: readonly string[] = [],
): object {
  if (uid === 0) return { bounding, permitted: bounding, effective: bounding };
  return { bounding, permitted: ambient, effective: ambient, inheritable: ambient, ambient };
}

function sharedMemoryBytes({ env }: ContainerProcess): number {
  const text = env[SHM_SIZE] ?? USUAL_SHM_SIZE;
  try {
    // To tmpfs, 0 would mean no limit.
    return Math.max(parseSize(text), 1);
  } catch (error) {
    throw new Rejection('invalidRequest', `${SHM_SIZE}: ${errorMessage(error)}`, { field: 'env' });
  }
}

function mount(type: string, destination: string, options: readonly string[]): MountConfig {
  return { type, source: type, destination, options };
}

/**
 * Parses lines of the form `NAME=VALUE`. The last line for a name applies, and a name alone sets nothing.
 */
export function variablesOf(lines: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    lines.flatMap((line) => {
      const at = line.indexOf('=');
      return at === -1 ? [] : [[line.slice(0, at), line.slice(at + 1)] as const];
    }),
  );
}

/**
 * Returns what a container runs, as `docker run` decides it: the command follows the entrypoint, and the image's own
 * command applies only together with its own entrypoint.
 * @param entrypoint undefined for that of the image
 */
export function commandIn(
  image: Pick<ContainerImage, 'entrypoint' | 'command'>,
  entrypoint: readonly string[] | undefined,
  command: readonly string[],
): readonly string[] {
  const words = entrypoint ?? image.entrypoint;
  return [...withoutReset(words), ...(command.length > 0 || entrypoint !== undefined ? command : image.command)];
}

/** Returns an empty list for `[""]`, which Dockerfiles and GitLab write for no entrypoint. */
function withoutReset(entrypoint: readonly string[]): readonly string[] {
  return entrypoint.length === 1 && entrypoint[0] === '' ? [] : entrypoint;
}

/**
 * Returns the variables with which a shell in the container can run what `commandIn` returns. Each has the quoted words
 * of a command.
 */
export function commandVariables({ entrypoint, command }: ContainerImage): Readonly<Record<string, string>> {
  return {
    QUORATE_ENTRYPOINT: withoutReset(entrypoint).map(quote).join(' '),
    QUORATE_COMMAND: command.map(quote).join(' '),
  };
}
