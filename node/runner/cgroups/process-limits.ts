import { totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { readSystemFile } from '../../platform/fs/files.ts';
import { GROUP_FILES } from './group-files.ts';
import { sumOfFields } from './measure-processes.ts';

/** What the kernel lets this process and its children use; infinite without a limit. */
export interface ProcessLimits {
  readonly cpus: number;
  readonly memoryBytes: number;
}

/** The control group whose limit on memory this process shares with its jobs. */
export interface SharedMemory {
  readonly limitBytes: number;
  /** Returns the number of bytes that the kernel cannot reclaim without swap. */
  usedBytes(): number;
  /** Returns how many processes the kernel has killed for lack of memory. */
  kills(): number;
}

/** The lines of `memory.stat` that add up to `usedBytes`, and the file that counts kills. */
const MEMORY_FILES = {
  1: { used: /^total_(?:rss|shmem) (\d+)/gm, events: 'memory.oom_control' },
  2: { used: /^(?:anon|shmem|kernel_stack|pagetables|sock|slab_unreclaimable) (\d+)/gm, events: 'memory.events' },
};

interface GroupLimits extends ProcessLimits {
  readonly memory?: { readonly folder: string; readonly version: 1 | 2 };
}

const NO_LIMITS: ProcessLimits = { cpus: Number.POSITIVE_INFINITY, memoryBytes: Number.POSITIVE_INFINITY };

/**
 * Reads the limits of a container or service from its control groups, in version 1 or 2, and its CPU affinity. Node's
 * `availableParallelism()` knows the quota too, but rounds it down and multiplies it by the relative weight of the
 * group, which Kubernetes derives from the request.
 * @param root replaces `/` in tests
 */
export function readProcessLimits(root = '/'): ProcessLimits {
  const found = groupLimits(root);
  const affinity = countCpus(readSystemFile(root, 'proc/self/status'));
  return {
    cpus: Math.min(affinity, ...found.map(({ cpus }) => cpus)),
    memoryBytes: Math.min(...found.map(({ memoryBytes }) => memoryBytes), NO_LIMITS.memoryBytes),
  };
}

/**
 * Returns the group with the tightest memory limit, or null if no limit is below the memory of the machine.
 * @param root replaces `/` in tests
 */
export function findSharedMemory(root = '/'): SharedMemory | null {
  const groups = groupLimits(root).filter(({ memoryBytes }) => memoryBytes < totalmem());
  const [tightest] = groups.toSorted((a, b) => a.memoryBytes - b.memoryBytes);
  if (tightest?.memory === undefined) return null;
  const folder = join(root, 'sys/fs/cgroup', tightest.memory.folder);
  const { used, events } = MEMORY_FILES[tightest.memory.version];
  return {
    limitBytes: tightest.memoryBytes,
    usedBytes: () => sumOfFields(GROUP_FILES, join(folder, 'memory.stat'), used) ?? 0,
    kills: () => sumOfFields(GROUP_FILES, join(folder, events), /^oom_kill (\d+)/gm) ?? 0,
  };
}

/**
 * Returns whether the group of this process competes for processors as a whole. If it does not, lowering the priority
 * of a process also makes it yield to processes outside the group.
 * @param root replaces `/` in tests
 */
export function hasOwnCpuGroup(root = '/'): boolean {
  const groups = readSystemFile(root, 'proc/self/cgroup');
  const pathOf = (controller: string) => new RegExp(`[:,]${controller}(?:,[^:]*)?:(/.*)`).exec(groups)?.[1];
  if (pathOf('cpu') !== undefined) return pathOf('cpu') === pathOf('memory');
  return readSystemFile(root, join('sys/fs/cgroup', pathOf('') ?? '/', 'cpu.weight')) !== '';
}

function groupLimits(root: string): readonly GroupLimits[] {
  const groups = readSystemFile(root, 'proc/self/cgroup').split('\n');
  return groups.flatMap((line) => {
    const [, controllers = '', path = ''] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
    return path === '' ? [] : withParents(path).map((folder) => limitsOf(root, controllers.split(','), folder));
  });
}

/**
 * Returns a group and its ancestors, whose limits apply as well. In a container, where the ancestors are not visible,
 * `/` may be the process's own group.
 */
function withParents(path: string): readonly string[] {
  return path === '/' ? ['/'] : [path, ...withParents(dirname(path))];
}

function limitsOf(root: string, controllers: readonly string[], folder: string): GroupLimits {
  const value = (path: string): string => readSystemFile(root, join('sys/fs/cgroup', path));
  if (controllers.includes('')) {
    const [quota, period] = value(join(folder, 'cpu.max')).split(' ');
    const memoryBytes = limitOf(value(join(folder, 'memory.max')));
    return { cpus: cpusOf(quota, period), memoryBytes, memory: { folder, version: 2 } };
  }
  if (controllers.includes('memory')) {
    const memory = { folder: join('memory', folder), version: 1 } as const;
    return { ...NO_LIMITS, memoryBytes: limitOf(value(join(memory.folder, 'memory.limit_in_bytes'))), memory };
  }
  if (controllers.includes('cpu')) {
    const quota = value(join('cpu', folder, 'cpu.cfs_quota_us'));
    return { ...NO_LIMITS, cpus: cpusOf(quota, value(join('cpu', folder, 'cpu.cfs_period_us'))) };
  }
  return NO_LIMITS;
}

function cpusOf(quota: string | undefined, period: string | undefined): number {
  return limitOf(quota) / Number(period || 1);
}

/** Parses a limit. Without a limit, the file contains `max` or -1, or does not exist, and the result is infinite. */
function limitOf(text = ''): number {
  const value = Number.parseInt(text, 10);
  return value > 0 ? value : Number.POSITIVE_INFINITY;
}

/**
 * Returns the number of processors that a process may use.
 * @param status its status file, with a line such as `Cpus_allowed_list: 0-3,8`
 */
function countCpus(status: string): number {
  const list = /^Cpus_allowed_list:\s*(\S+)$/m.exec(status)?.[1];
  if (list === undefined) return NO_LIMITS.cpus;
  const sizes = list.split(',').map((range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return last - first + 1;
  });
  return sizes.reduce((sum, size) => sum + size, 0);
}
