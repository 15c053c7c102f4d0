import type { AttemptLimits } from '../../../src/jobs/attempt-limits.ts';

/** The controllers that jobs need. */
export const CONTROLLERS = ['memory', 'cpu', 'pids', 'cpuacct', 'blkio', 'io'] as const;
export type CgroupController = (typeof CONTROLLERS)[number];

/** A value for a file of a group. */
export interface CgroupSetting {
  readonly controller: CgroupController;
  readonly file: string;
  readonly value: string;
  /** Set if a failure is ignored, because some kernels lack the file or do not accept the value. */
  readonly optional?: true;
}

/** What the kernel has counted for a group since it was created. A field is null if the kernel does not count it. */
export interface Counters {
  readonly cpuUserMs: number | null;
  readonly cpuSystemMs: number | null;
  readonly memoryPeakBytes: number | null;
  readonly readBytes: number | null;
  readonly writtenBytes: number | null;
  /** The number of processes that were killed for lack of memory, in the group or on the whole machine. */
  readonly memoryKills: number;
  /** How often the group has reached its memory limit. */
  readonly memoryLimitHits: number;
}

export const NOTHING_COUNTED: Counters = {
  cpuUserMs: 0,
  cpuSystemMs: 0,
  memoryPeakBytes: 0,
  readBytes: 0,
  writtenBytes: 0,
  memoryKills: 0,
  memoryLimitHits: 0,
};

/** Returns the content of a file, or an empty string if the file does not exist. */
export type ReadGroupFile = (controller: CgroupController, file: string) => string;

/** The names and formats of the files, which differ between both versions of control groups. */
export interface GroupVersion {
  readonly version: 1 | 2;
  /**
   * The file that moves the calling thread (version 1) or process (version 2) into the group when `0` is written to it.
   */
  readonly enter: 'tasks' | 'cgroup.procs';
  cpuShare(milli: number): CgroupSetting;
  /**
   * Returns the settings for the limits. The most important come first, because they are set while the processes run.
   */
  limits(limits: AttemptLimits): readonly CgroupSetting[];
  counters(read: ReadGroupFile): Counters;
}

/** A job that requests no processor still gets this part of one while others compete for it. */
const CPU_SHARE_MIN_MILLI = 100;
/** The millicores per unit of `cpu.weight`. The node's weight of 100 equals ten processors, so it stays responsive. */
const MILLI_PER_WEIGHT = 100;
const PERIOD_US = 100_000;
/** The kernel charges memory to a group in batches of at most this size. */
const CHARGED_BYTES = 2 * 1024 * 1024;
/** The kernel accepts no lower quota. */
const QUOTA_MIN_US = 1_000;

/** The files of cgroup v1. */
export const CGROUP_V1: GroupVersion = {
  version: 1,
  enter: 'tasks',
  cpuShare: (milli) => ({
    controller: 'cpu',
    file: 'cpu.shares',
    value: within(atLeastShare(milli) * 1.024, 2, 262_144),
  }),
  limits({ memoryBytes, cpuQuotaMilli, processes }) {
    return [
      ...(memoryBytes === null
        ? []
        : ([
            { controller: 'memory', file: 'memory.limit_in_bytes', value: String(memoryBytes) },
            // This limit covers memory and swap together. The file exists only on machines that count swap.
            { controller: 'memory', file: 'memory.memsw.limit_in_bytes', value: String(memoryBytes), optional: true },
          ] as const)),
      ...processLimit(processes),
      ...(cpuQuotaMilli === null
        ? []
        : ([
            { controller: 'cpu', file: 'cpu.cfs_period_us', value: String(PERIOD_US) },
            { controller: 'cpu', file: 'cpu.cfs_quota_us', value: quotaUs(cpuQuotaMilli) },
          ] as const)),
    ];
  },
  counters(read) {
    const peak = Number(read('memory', 'memory.max_usage_in_bytes'));
    const io = sums(read('blkio', 'blkio.throttle.io_service_bytes_recursive'), /(Read|Write) (\d+)$/gm);
    return {
      cpuUserMs: scaled(read('cpuacct', 'cpuacct.usage_user'), 1e-6),
      cpuSystemMs: scaled(read('cpuacct', 'cpuacct.usage_sys'), 1e-6),
      memoryPeakBytes: peak,
      readBytes: io('Read'),
      writtenBytes: io('Write'),
      memoryKills: field(read('memory', 'memory.oom_control'), 'oom_kill') ?? 0,
      // The kernel does not count hits of the combined memory and swap limit, so a peak near the limit counts as one.
      memoryLimitHits: peak + CHARGED_BYTES > Number(read('memory', 'memory.limit_in_bytes')) ? 1 : 0,
    };
  },
};

/** The files of cgroup v2. */
export const CGROUP_V2: GroupVersion = {
  version: 2,
  enter: 'cgroup.procs',
  cpuShare: (milli) => ({
    controller: 'cpu',
    file: 'cpu.weight',
    value: within(atLeastShare(milli) / MILLI_PER_WEIGHT, 1, 10_000),
  }),
  limits({ memoryBytes, cpuQuotaMilli, processes }) {
    return [
      ...(memoryBytes === null
        ? []
        : ([
            { controller: 'memory', file: 'memory.swap.max', value: '0', optional: true },
            { controller: 'memory', file: 'memory.max', value: String(memoryBytes) },
          ] as const)),
      ...processLimit(processes),
      ...(cpuQuotaMilli === null
        ? []
        : ([{ controller: 'cpu', file: 'cpu.max', value: `${quotaUs(cpuQuotaMilli)} ${PERIOD_US}` }] as const)),
    ];
  },
  counters(read) {
    const cpu = read('cpu', 'cpu.stat');
    const io = sums(read('io', 'io.stat'), /(rbytes|wbytes)=(\d+)/g);
    const events = read('memory', 'memory.events');
    return {
      cpuUserMs: scaled(field(cpu, 'user_usec'), 1e-3),
      cpuSystemMs: scaled(field(cpu, 'system_usec'), 1e-3),
      memoryPeakBytes: scaled(read('memory', 'memory.peak'), 1),
      readBytes: io('rbytes'),
      writtenBytes: io('wbytes'),
      memoryKills: field(events, 'oom_kill') ?? 0,
      memoryLimitHits: field(events, 'max') ?? 0,
    };
  },
};

function processLimit(processes: number | null): readonly CgroupSetting[] {
  return processes === null ? [] : [{ controller: 'pids', file: 'pids.max', value: String(processes) }];
}

function atLeastShare(milli: number): number {
  return Math.max(milli, CPU_SHARE_MIN_MILLI);
}

function within(value: number, min: number, max: number): string {
  return String(Math.round(Math.min(Math.max(value, min), max)));
}

function quotaUs(milli: number): string {
  return String(Math.max(QUOTA_MIN_US, Math.round((milli / 1000) * PERIOD_US)));
}

function scaled(value: string | number | null, factor: number): number | null {
  return value === null || value === '' ? null : Number(value) * factor;
}

/** Returns the number from a line such as `oom_kill 1`, or null if there is no such line. */
function field(text: string, name: string): number | null {
  const value = new RegExp(`^${name} (\\d+)$`, 'm').exec(text)?.[1];
  return value === undefined ? null : Number(value);
}

/**
 * Returns a function that adds up the numbers of all devices for one name.
 * @param pattern captures a name and a number
 */
function sums(text: string, pattern: RegExp): (name: string) => number | null {
  if (text === '') return () => null;
  const found = [...text.matchAll(pattern)];
  return (name) => found.reduce((sum, [, key, value]) => (key === name ? sum + Number(value) : sum), 0);
}
