import { type Stats, statSync } from 'node:fs';
import { posix } from 'node:path';
import type { ContainerUser } from '../users/container-user.ts';
import type { DeviceMount, DeviceNode, CdiEdits } from './cdi-specification.ts';
import { type ContainerConfig, type ContainerProcess, type MountConfig, variablesOf } from './container-config.ts';
import type { GpuDevice } from './gpu-devices.ts';

/** In a user namespace no device files can be created, so those of the machine are mounted. */
export type DeviceFiles = 'created' | 'mounted';

/** The options for a mount that specifies none. */
const READ_ONLY = ['ro', 'nosuid', 'nodev'];

/** Adds the variables and groups of GPUs. Their variables replace others, as with podman and Docker. */
export function processWithGpus(process: ContainerProcess, gpus: readonly GpuDevice[]): ContainerProcess {
  const edits = editsOf(gpus);
  const groups = edits.flatMap((edit) => edit.additionalGids ?? []).filter((gid) => gid !== 0);
  return {
    ...process,
    env: { ...process.env, ...variablesOf(edits.flatMap((edit) => edit.env ?? [])) },
    user: { ...process.user, additionalGids: [...process.user.additionalGids, ...groups] },
  };
}

/**
 * Adds the device files, mounts and hooks of GPUs.
 * @throws a system error if a device is missing
 */
export function configWithGpus(
  config: ContainerConfig,
  gpus: readonly GpuDevice[],
  { user, deviceFiles }: { readonly user: Pick<ContainerUser, 'uid' | 'gid'>; readonly deviceFiles: DeviceFiles },
): ContainerConfig {
  if (gpus.length === 0) return config;
  const edits = editsOf(gpus);
  const nodes = lastOfEach(
    edits.flatMap((edit) => edit.deviceNodes ?? []),
    ({ path }) => path,
  );
  const added = [
    ...(deviceFiles === 'mounted' ? nodes.map(mountOfDevice) : []),
    ...edits.flatMap((edit) => edit.mounts ?? []).map(mountOf),
  ];
  const mounts = lastOfEach([...config.mounts, ...added], ({ destination }) => destination);
  const devices = deviceFiles === 'created' ? nodes.map((node) => deviceOf(node, user)) : [];
  const hooks: Record<string, object[]> = {};
  for (const { hookName, ...hook } of edits.flatMap((edit) => edit.hooks ?? [])) {
    hooks[hookName] ??= [];
    hooks[hookName].push(hook);
  }
  // A folder that is mounted later would hide the mounts inside it.
  const outerFirst = mounts.toSorted((a, b) => depthOf(a) - depthOf(b));
  return { ...config, mounts: outerFirst, linux: { ...config.linux, devices }, hooks };
}

/**
 * Returns the edits in the order in which they apply. The common edits of a file apply once, before those of its
 * devices.
 */
function editsOf(gpus: readonly GpuDevice[]): readonly CdiEdits[] {
  return [...new Set(gpus.flatMap(({ common, own }) => [common, own]))];
}

function lastOfEach<Item>(items: readonly Item[], pathOf: (item: Item) => string): readonly Item[] {
  return [...new Map(items.map((item) => [posix.resolve('/', pathOf(item)), item])).values()];
}

function depthOf({ destination }: MountConfig): number {
  return posix.resolve('/', destination).split('/').length;
}

function mountOf({ hostPath, containerPath, type, options }: DeviceMount): MountConfig {
  const mount = { type: type || 'bind', source: hostPath, destination: containerPath };
  if (mount.type !== 'bind') return { ...mount, options: options ?? [] };
  // The OCI runtime specification recognizes a bind mount by its options, not by its type.
  const isBind = options?.some((option) => option === 'bind' || option === 'rbind');
  return { ...mount, options: [...(isBind ? [] : ['rbind']), ...(options ?? READ_ONLY)] };
}

function mountOfDevice({ path, hostPath }: DeviceNode): MountConfig {
  // A missing device must throw here, where it counts as the machine's fault. In the runtime it would fail the job.
  statSync(hostPath || path);
  return { type: 'bind', source: hostPath || path, destination: path, options: ['bind', 'nosuid', 'noexec'] };
}

/**
 * Returns an entry of `linux.devices`.
 * @param user the owner of the device, unless `node` names one
 * @throws a system error
 */
export function deviceOf(node: DeviceNode, user: Pick<ContainerUser, 'uid' | 'gid'>): object {
  const { path, hostPath, type, major, minor, fileMode } = node;
  const isComplete = type === 'p' || Boolean(type && major);
  const found = isComplete ? { type, major: major ?? 0, minor: minor ?? 0, mode: 0o666 } : inspect(hostPath || path);
  const { mode, ...identity } = found;
  return {
    path,
    ...identity,
    fileMode: (fileMode ?? mode) & 0o777,
    uid: node.uid ?? user.uid,
    gid: node.gid ?? user.gid,
  };
}

function deviceTypeOf(stats: Stats): 'c' | 'b' | 'p' | null {
  if (stats.isCharacterDevice()) return 'c';
  if (stats.isBlockDevice()) return 'b';
  return stats.isFIFO() ? 'p' : null;
}

function inspect(path: string): { type: string; major: number; minor: number; mode: number } {
  const stats = statSync(path);
  const type = deviceTypeOf(stats);
  if (type === null) throw Object.assign(new Error(`${path} is not a device`), { code: 'ENODEV' });
  const { rdev, mode } = stats;
  return { type, major: (rdev >>> 8) & 0xfff, minor: (rdev & 0xff) | ((rdev >>> 12) & 0xfff00), mode };
}
