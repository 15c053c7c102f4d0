import { chmodSync, chownSync, mkdirSync, readdirSync, type Stats, statSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import { DEFAULT_PATH, withCommandLine } from '../../launch/job-environment.ts';
import type { DelegatedGroup } from '../../launch/job-processes.ts';
import type { ContainerImage } from '../../protocol/ports.ts';
import { type ContainerUser, findUser, readAccounts } from '../users/container-user.ts';
import { isMissing, resolveToHostPath, type RootFileSystem } from '../users/path-inside.ts';
import {
  commandIn,
  type ContainerConfig,
  containerConfig,
  type ContainerProcess,
  type SharedPath,
  variablesOf,
} from './container-config.ts';
import type { ContainerSeccomp } from './container-seccomp.ts';
import type { GpuDevice } from './gpu-devices.ts';
import { configWithGpus, type DeviceFiles, processWithGpus } from './gpu-edits.ts';
import { PRIVATE_TMPFS, mountPoint } from './mount-namespace.ts';
import { withPrivileges } from './privileged-container.ts';

/** The settings of a container from the spec. */
export interface WantedContainer {
  /** A name that is unique in the attempt. The job's own container is called `job`. */
  readonly name: string;
  readonly image: ContainerImage;
  /**
   * The name of a container with the same image, whose writable layer and volumes this one uses. The two must not run
   * at the same time: a process could otherwise replace paths while the runtime prepares them.
   */
  readonly filesOf?: string;
  readonly hostname: string;
  /** The entrypoint, or undefined for that of the image. */
  readonly entrypoint: readonly string[] | undefined;
  readonly command: readonly string[];
  /** The user, or undefined for that of the image. */
  readonly user: string | undefined;
  /** The variables that are added to the environment of the image. */
  readonly env: Readonly<Record<string, string>>;
  /** The working directory, or null for that of the image. */
  readonly cwd: string | null;
  readonly shared: readonly SharedPath[];
  /** The path at which the container sees `Assignment.commandLine`. By default it does not see it. */
  readonly commandLine?: string;
  /** Whether it can use the files of all users of the job, as the job's root can. By default only root can. */
  readonly overridesPermissions?: boolean;
  /** The GPUs that the container gets. By default it gets none. */
  readonly gpus?: readonly GpuDevice[];
  /** The control group of a privileged container, which is root on the machine. It is absent for all others. */
  readonly privileged?: { readonly group: DelegatedGroup };
}

/** Linux accepts no more than this as the arguments and the environment of a process. */
const CONFIG_BYTES_MAX = 2 * 1024 * 1024;

/**
 * The maximum number of volumes of an image. The runner process handles nothing else while it creates their folders.
 */
const VOLUMES_MAX = 256;
/** Matches the paths that a container gets from its runtime and from its job. */
const PROVIDED = /^\/(dev|proc|sys|quorate)(\/|$)/;

/** The home folder of a helper whose image has no account for the borrowed user. */
const BORROWED_HOME = '/tmp';

/** What a runtime needs to start one container. */
export interface Bundle {
  readonly process: ContainerProcess;
  /** The `config.json`, in one line that ends with the list of variables. */
  readonly config: string;
  /** Folders of the machine that must be given to the user of the process. */
  readonly volumes: readonly string[];
}

interface Volume extends SharedPath {
  /** Whether the volume already has the owner of the folder that it replaces in the image. */
  readonly hasOwner: boolean;
}

export interface ContainerBundleOptions {
  /** The folder of the container, in which its image is or will be mounted. */
  readonly folder: string;
  /** The files of the image. */
  readonly system: RootFileSystem;
  readonly seccomp: ContainerSeccomp;
  readonly deviceFiles: DeviceFiles;
  /** The user to run as instead of the container's own. Helpers borrow the user of the job's container. */
  readonly borrowedUser?: ContainerUser;
}

/** Returns the folder of the files from which a runtime starts the container. */
export function bundleFolder({ name }: Pick<WantedContainer, 'name'>): string {
  return `${PRIVATE_TMPFS}/${name}`;
}

/**
 * Creates the volumes and small files of a container, and returns its configuration.
 * @throws Rejection `invalidRequest` or a system error
 */
export function makeBundle(wanted: WantedContainer, options: ContainerBundleOptions): Bundle {
  const { folder, system, seccomp, deviceFiles, borrowedUser } = options;
  const { name, hostname, gpus = [], privileged } = wanted;
  const user = borrowedUser ? userOfHelper(wanted, borrowedUser) : findUser(system, wanted.user ?? wanted.image.user);
  const process = processWithGpus(processOf(wanted, user), gpus);
  const volumes = makeVolumes(wanted, system, folder);
  writeFileSync(`${folder}/hostname`, `${hostname}\n`);
  const shared = [...volumes, { source: `${folder}/hostname`, destination: '/etc/hostname' }, ...wanted.shared];
  if (borrowedUser && needsAccountFile(system, process)) shared.push(makeAccountFile(wanted, user, options));
  const plain = containerConfig(process, { rootfs: mountPoint(folder), hostname, shared, seccomp });
  const config = withVariablesLast(
    privileged
      ? withPrivileges(plain, name, process.user)
      : configWithGpus(plain, gpus, { user: process.user, deviceFiles }),
  );
  if (Buffer.byteLength(config) > CONFIG_BYTES_MAX) {
    throw new Rejection('invalidRequest', 'its command and environment, with those of the image, are too long');
  }
  return { process, config, volumes: volumes.filter(({ hasOwner }) => !hasOwner).map(({ source }) => source) };
}

/** Returns the job's user as a helper has it. In the job's image, root and users with an account stay as they are. */
function userOfHelper({ filesOf }: WantedContainer, user: ContainerUser): ContainerUser {
  const hasHome = filesOf !== undefined && (user.uid === 0 || user.name !== null);
  return hasHome ? user : { ...user, name: null, home: BORROWED_HOME };
}

/** Serializes the configuration with the variables last, so that a shell script can add some without parsing it. */
function withVariablesLast({ process: { env, ...process }, ...config }: ContainerConfig): string {
  return JSON.stringify({ ...config, process: { ...process, env } });
}

/**
 * Returns whether a helper needs its own /etc/passwd. ssh refuses a user without an entry, and looks for its settings
 * in the folder that the entry names, so the helper may have to change it. Root can do that in the file of the image.
 * A mount is avoided where possible, because programs such as `adduser` cannot replace a mounted file.
 */
function needsAccountFile(system: RootFileSystem, { user, env }: ContainerProcess): boolean {
  if (user.name === null) return true;
  return user.uid !== 0 && (env['HOME'] !== user.home || isMissing(system, user.home) || isOnlyForRoot(system, user));
}

/** Returns whether only root can write the user's home folder, as for `nobody` in most images. */
function isOnlyForRoot(system: RootFileSystem, { home, gid, additionalGids }: ContainerUser): boolean {
  try {
    // The ids of the files may be mapped, so the owner of /etc/passwd stands for root.
    const root = statSync(resolveToHostPath(system, '/etc/passwd'));
    const folder = statSync(resolveToHostPath(system, home));
    const isInGroup = folder.gid !== root.gid || [gid, ...additionalGids].includes(0);
    return folder.uid === root.uid && (folder.mode & (isInGroup ? 0o022 : 0o002)) === 0;
  } catch {
    // Without root, only the folders of the image's other users are unreadable.
    return false;
  }
}

/**
 * Creates a copy of /etc/passwd with an entry for the user. In the job's image, the user may write it. That grants
 * nothing, because a job can choose any user of its image.
 */
function makeAccountFile(
  { filesOf }: WantedContainer,
  { name, uid, gid, home }: ContainerUser,
  { system, folder }: ContainerBundleOptions,
): SharedPath {
  const source = `${folder}/passwd`;
  const added = name === null ? [`${uid === 0 ? 'root' : 'job'}:x:${uid}:${gid}::${home}:/bin/sh`] : [];
  writeFileSync(source, `${[...added, ...readAccounts(system)].join('\n')}\n`);
  chmodSync(source, filesOf === undefined ? 0o644 : 0o666);
  return { source, destination: '/etc/passwd' };
}

function processOf(
  { image, entrypoint, command, env, cwd, commandLine, overridesPermissions }: WantedContainer,
  user: ContainerUser,
): ContainerProcess {
  const program = commandIn(image, entrypoint, command);
  if (program.length === 0) {
    throw new Rejection('invalidRequest', 'neither the job nor its image has a command', { field: 'command' });
  }
  return {
    command: program,
    env: withCommandLine({ PATH: DEFAULT_PATH, HOME: user.home, ...variablesOf(image.env), ...env }, commandLine),
    cwd: cwd ?? posix.resolve('/', image.workdir),
    user,
    ...(overridesPermissions === true && { overridesPermissions }),
  };
}

/**
 * Makes an empty folder for each volume that an image declares but does not contain. The other volumes need nothing:
 * like anonymous volumes, they start with the files of the image, are writable, and are removed with the container. A
 * privileged container also gets a folder for each empty volume, because dockerd cannot keep its overlays on an
 * overlay.
 * @param folder the folder of the container
 * @throws Rejection `invalidRequest` or a system error
 */
function makeVolumes(
  { image: { volumes = [] }, privileged }: WantedContainer,
  system: RootFileSystem,
  folder: string,
): Volume[] {
  if (volumes.length > VOLUMES_MAX) {
    throw new Rejection('invalidRequest', `the image has more than ${VOLUMES_MAX} Volumes`, { field: 'image' });
  }
  const paths = new Set(volumes.map((path) => posix.resolve('/', path)));
  const own = [...paths].filter((path) => !PROVIDED.test(path));
  // The paths are sorted so that a volume is mounted before the volumes inside it.
  return own.toSorted().flatMap((destination, index) => {
    const replaced = privileged ? findEmptyFolder(system, destination) : null;
    if (replaced === null && !isMissing(system, destination)) return [];
    const source = `${folder}/volumes/${index}`;
    mkdirSync(source, { recursive: true });
    if (replaced !== null) chownSync(source, replaced.uid, replaced.gid);
    // The mode must not depend on the umask of the node, because an entrypoint may switch to another user.
    chmodSync(source, replaced?.mode ?? 0o755);
    return { source, destination, hasOwner: replaced !== null };
  });
}

function findEmptyFolder(system: RootFileSystem, path: string): Stats | null {
  try {
    const found = resolveToHostPath(system, path);
    return readdirSync(found).length === 0 ? statSync(found) : null;
  } catch {
    // A path that is missing, unreadable or not a folder is no empty folder.
    return null;
  }
}
