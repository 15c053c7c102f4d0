import { lstatSync, readdirSync, readFileSync } from 'node:fs';
import type { DelegatedGroup } from '../../launch/job-processes.ts';
import type { ContainerUser } from '../users/container-user.ts';
import { capabilitySets, type ContainerConfig, type MountConfig, NAMESPACES } from './container-config.ts';
import { deviceOf } from './gpu-edits.ts';
import { type BoundFile, PRIVATE_TMPFS } from './mount-namespace.ts';

/** All capabilities, in the order of their numbers in linux/capability.h. */
const ALL_CAPABILITIES = `CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE
  NET_BIND_SERVICE NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO SYS_CHROOT SYS_PTRACE
  SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL
  SETFCAP MAC_OVERRIDE MAC_ADMIN SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE`;

/** Matches the devices that each container has for itself, and does not get from the machine. */
const OWN_DEVICES = /^\/dev\/(console|mqueue|ptmx|pts|shm)$/;

/** Returns the capabilities that this process has, and so can pass on. */
export function ownCapabilities(): readonly string[] {
  const bits = BigInt(`0x${/^CapEff:\s*(\w+)$/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1] ?? 0}`);
  return ALL_CAPABILITIES.split(/\s+/).flatMap((name, number) => ((bits >> BigInt(number)) & 1n ? `CAP_${name}` : []));
}

/**
 * Returns the configuration of `docker run --privileged`: all capabilities and devices, no seccomp filter, and nothing
 * masked or read-only.
 *
 * The container sees the control group in which its runtime starts as the root. The hook moves the runtime out again:
 * dockerd can pass on controllers only from an empty group, and it cannot see the runtime to move it.
 * @throws a system error
 */
export function withPrivileges(config: ContainerConfig, name: string, user: ContainerUser): ContainerConfig {
  // The runtime writes the container's state to the hook, and fails if the hook has already exited.
  const hook = `echo $PPID >${PRIVATE_TMPFS}/${name}.leave && while read -r _; do :; done`;
  return {
    ...config,
    process: { ...config.process, capabilities: capabilitySets(ownCapabilities(), user) },
    mounts: config.mounts.map(unrestricted),
    linux: { namespaces: NAMESPACES, devices: devicesIn('/dev') },
    annotations: {},
    hooks: { createRuntime: [{ path: '/bin/sh', args: ['sh', '-c', hook] }] },
  };
}

/**
 * Returns the files for entering and leaving a delegated group. Control groups are read-only where containers start, so
 * these files are bound to other paths, where they stay writable.
 */
export function groupFiles(name: string, { enter, leave }: DelegatedGroup): readonly BoundFile[] {
  return [
    ...enter.map((source, index) => ({ source, at: `${PRIVATE_TMPFS}/${name}.enter.${index}` })),
    { source: leave, at: `${PRIVATE_TMPFS}/${name}.leave` },
  ];
}

function unrestricted(mount: MountConfig): MountConfig {
  const dropped = mount.type === 'bind' ? ['nosuid', 'nodev'] : ['ro'];
  return { ...mount, options: mount.options.filter((option) => !dropped.includes(option)) };
}

function devicesIn(path: string): readonly object[] {
  const stats = OWN_DEVICES.test(path) ? undefined : lstatSync(path, { throwIfNoEntry: false });
  if (stats?.isDirectory()) return readdirSync(path).flatMap((name) => devicesIn(`${path}/${name}`));
  return stats?.isCharacterDevice() || stats?.isBlockDevice() ? [deviceOf({ path }, stats)] : [];
}
