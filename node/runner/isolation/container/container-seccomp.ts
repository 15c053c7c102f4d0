import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import type { Logger } from 'pino';
import { errorCode } from '../../../../src/base/errors.ts';
import { createMakeMemoryFile } from '../../system/memory-file.ts';
import { AF_VSOCK, NEW_NAMESPACES, REFUSED_CALLS, TIOCLINUX, TIOCSTI } from '../sandbox/sandbox-seccomp.ts';
import { compileSeccomp, type SeccompArgument, type SeccompProfile, type SeccompRule } from './compile-seccomp.ts';
import type { ContainerRuntime } from './container-programs.ts';

/** The system calls that containers may use. */
export interface ContainerSeccomp {
  readonly profile: SeccompProfile;
  /** The same profile, compiled and in base64, or null if the runtime compiles it. */
  readonly filter: string | null;
}

/** The path at which podman's packages install the profile of the system calls that containers may use. */
const PROFILE = '/usr/share/containers/seccomp.json';

interface Profile {
  readonly defaultAction: string;
  readonly defaultErrnoRet?: number;
  readonly archMap?: readonly { readonly architecture: string; readonly subArchitectures?: readonly string[] }[];
  readonly syscalls: readonly {
    readonly names: readonly string[];
    readonly action: string;
    readonly args?: readonly SeccompArgument[] | null;
    readonly errnoRet?: number;
    readonly includes?: Conditions;
    readonly excludes?: Conditions;
  }[];
}

interface Conditions {
  readonly caps?: readonly string[];
  readonly arches?: readonly string[];
}

/**
 * An architecture that is left out. Few kernels offer it, and without it the runtime needs a quarter less time for the
 * profile.
 */
const UNUSED = 'SCMP_ARCH_X32';

const ARCHITECTURES: Readonly<Record<string, { readonly seccomp: string; readonly image: string }>> = {
  x64: { seccomp: 'SCMP_ARCH_X86_64', image: 'amd64' },
  arm64: { seccomp: 'SCMP_ARCH_AARCH64', image: 'arm64' },
};

/**
 * The mask for the lower 32 bits of an argument. The kernel ignores the upper bits of the arguments that are checked.
 */
const LOWER_HALF = 0xffffffff;

const UNKNOWN = { seccomp: 'SCMP_ARCH_NATIVE', image: process.arch };

const { EPERM, ENOSYS } = constants.errno;

/** The rules of `seccompProgram`, in the form of a profile. */
const REFUSED_IN_SANDBOXES: readonly SeccompRule[] = [
  refuse(REFUSED_CALLS, EPERM),
  // The flags of clone3 are in memory, which a filter cannot read. After ENOSYS, libraries use clone instead.
  refuse(['clone3'], ENOSYS),
  ...splitFlags(NEW_NAMESPACES).map((flag) => refuseWith('clone', { index: 0, mask: flag, value: flag })),
  ...[TIOCSTI, TIOCLINUX].map((value) => refuseWith('ioctl', { index: 1, mask: LOWER_HALF, value })),
  refuseWith('socket', { index: 0, mask: LOWER_HALF, value: AF_VSOCK }),
];

/** Compiles the profile once. Otherwise crun needs half of its time for it at each start of a container. */
export async function prepareSeccomp(
  { logger }: { readonly logger: Logger },
  { profile, runtime }: { readonly profile: SeccompProfile; readonly runtime: ContainerRuntime['kind'] },
): Promise<ContainerSeccomp> {
  if (runtime !== 'crun') return { profile, filter: null };
  try {
    const filter = await compileSeccomp(profile, await createMakeMemoryFile());
    return { profile, filter: Buffer.from(filter).toString('base64') };
  } catch (err) {
    logger.info({ err }, 'containers start more slowly, because their seccomp filter cannot be precompiled');
    return { profile, filter: null };
  }
}

/**
 * Returns the part of podman's profile that applies to this processor and to containers with these capabilities, as OCI
 * runtimes expect it. If that profile is missing or unusable, it returns a shorter one that refuses what sandboxes
 * refuse.
 */
export function readSeccompProfile(
  { logger }: { readonly logger: Pick<Logger, 'warn'> },
  capabilities: readonly string[],
  path: string = PROFILE,
): SeccompProfile {
  const { seccomp, image } = ARCHITECTURES[process.arch] ?? UNKNOWN;
  const profile = readProfile(path, logger);
  if (profile === null) return { defaultAction: 'SCMP_ACT_ALLOW', syscalls: REFUSED_IN_SANDBOXES };
  const includes = ({ caps = [], arches = [] }: Conditions) =>
    caps.every((name) => capabilities.includes(name)) && (arches.length === 0 || arches.includes(image));
  const excludes = ({ caps = [], arches = [] }: Conditions) =>
    caps.some((name) => capabilities.includes(name)) || arches.includes(image);
  const known = profile.archMap?.find((entry) => entry.architecture === seccomp);
  return {
    defaultAction: profile.defaultAction,
    ...(profile.defaultErrnoRet === undefined ? {} : { defaultErrnoRet: profile.defaultErrnoRet }),
    architectures: [seccomp, ...(known?.subArchitectures ?? []).filter((name) => name !== UNUSED)],
    syscalls: profile.syscalls
      .filter((rule) => includes(rule.includes ?? {}) && !excludes(rule.excludes ?? {}))
      .map(({ names, action, args, errnoRet }) => ({
        names,
        action,
        ...(args === undefined || args === null || args.length === 0 ? {} : { args }),
        ...(errnoRet === undefined ? {} : { errnoRet }),
      })),
  };
}

function readProfile(path: string, logger: Pick<Logger, 'warn'>): Profile | null {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as Profile;
  } catch (err) {
    // The file is missing where podman is not installed.
    if (errorCode(err) !== 'ENOENT')
      logger.warn(
        { err, path },
        "containers get the weaker seccomp rules of sandboxes, because podman's profile is unusable",
      );
    return null;
  }
}

function refuse(names: readonly string[], errnoRet: number): SeccompRule {
  return { names, action: 'SCMP_ACT_ERRNO', errnoRet };
}

/** Refuses calls with an argument whose bits in the mask have this value. */
function refuseWith(name: string, argument: { index: number; mask: number; value: number }): SeccompRule {
  const { index, mask, value } = argument;
  const args = [{ index, value: mask, valueTwo: value, op: 'SCMP_CMP_MASKED_EQ' }];
  return { ...refuse([name], EPERM), args };
}

function splitFlags(flags: number): readonly number[] {
  return Array.from({ length: 31 }, (_, bit) => 2 ** bit).filter((flag) => (flags & flag) !== 0);
}
