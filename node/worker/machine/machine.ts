import { arch, cpus, hostname, platform, totalmem } from 'node:os';
import type { Isolation } from '../../../src/jobs/isolation.ts';
import { platformName, RUNNER_LABEL } from '../../../src/resources/constraint.ts';
import { type Device, deviceAmounts, deviceLabels } from '../../../src/resources/devices.ts';
import { mapAmounts, type Resources, toMilli } from '../../../src/resources/resources.ts';
import { divideDisk } from '../../../src/resources/worker-reserve.ts';
import { AMPLE_FREE_SPACE } from '../../platform/fs/disk-room.ts';
import type { Address } from '../../platform/net/address.ts';
import { DEFAULT_RUNNER_OPTIONS, readProcessLimits, type RunnerOptions } from '../../runner/index.ts';

/** The configuration of what a machine offers to jobs, and how it runs them. */
export interface RunnerConfig {
  /** The number of CPUs for jobs, or null for all of the machine. */
  readonly cpu: number | null;
  readonly gpu: number;
  readonly memoryBytes: number | null;
  /** Amounts of custom resources that are no devices. */
  readonly resources: Readonly<Record<string, number>>;
  readonly devices: readonly Device[];
  /** The adb server whose devices are offered too. If absent, none is asked. */
  readonly adbServer?: Address;
  /** The devices behind `gpu`. If absent, GPUs are only counted. */
  readonly gpus?: readonly Device[];
  /**
   * The variables that keep a plain process from GPUs that it has not requested. A job's own variables can only narrow
   * them.
   */
  readonly gpuVariables?: Readonly<Record<string, string>>;
  /** Variables for jobs that have a base environment and no image. A job's own variables take precedence. */
  readonly variables?: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  /** The allowed isolations. The first one that needs no image is the default. */
  readonly isolations: readonly Isolation[];
  /** The allowed isolations that the operator has named, and so expects to work. */
  readonly namedIsolations: readonly Isolation[];
  /** Absolute paths that sandboxes see besides the system. */
  readonly sandboxPaths: readonly string[];
  /** The name or number of the user as which jobs run, or null for the user of the node. */
  readonly jobUser: string | null;
  /** Jobs may have privileged services. */
  readonly privileged?: true;
}

/** How a worker uses its disk. */
export interface WorkerDisk {
  readonly jobsBytes: number;
  readonly cacheBytes: number;
  /** The maximum size of the input files that jobs use at one time. */
  readonly inputsBytes: number;
  readonly runner: Pick<RunnerOptions, 'disk' | 'diskLimit' | 'kept'>;
}

export interface WorkerDiskConfig {
  readonly dataDir: string;
  /** The space for the local cache of inputs and layers; null for a part of the disk. */
  readonly blobSpaceBytes: number | null;
  /** The use of the disk at which the machine would be ended; null if there is none. */
  readonly diskLimitBytes: number | null;
}

/** The folders to which programs write if they ignore the TMPDIR and HOME of their job. */
const SCRATCH_FOLDERS = ['/tmp', '/var/tmp'];
/** How many bytes of logs a worker keeps. That is little, because the members have the logs of its ended attempts. */
const WORKER_KEPT_LOG_BYTES = 32 * 1024 * 1024;

const ARCHITECTURES: Readonly<Record<string, string>> = { x64: 'amd64' };
/** The values that name a platform. Any other, such as `os=ubuntu`, is the operator's own word for the machine. */
const PLATFORM_VALUES = /^(?:linux|darwin|win32|aix|sunos|\w+bsd|amd64|ia32|(?:arm|ppc|s390|riscv|loong|mips)\w*)$/;

/** Returns the resources of this machine or container for jobs, unless the configuration sets others. */
export function machineResources(config: RunnerConfig, diskBytes: number): Resources {
  const limits = readProcessLimits();
  return {
    cpuMilli: Math.round((config.cpu ?? Math.min(cpus().length, limits.cpus)) * 1000),
    memoryBytes: config.memoryBytes ?? Math.min(totalmem(), limits.memoryBytes),
    gpu: config.gpu,
    diskBytes,
    custom: { ...mapAmounts(config.resources, toMilli), ...deviceAmounts(config.devices) },
  };
}

/** Divides a worker's disk between its jobs and its cache. */
export function workerDisk(
  { dataDir, blobSpaceBytes, diskLimitBytes }: WorkerDiskConfig,
  freeBytes: number,
): WorkerDisk {
  const parts = divideDisk(Math.min(freeBytes, diskLimitBytes ?? Infinity));
  const { disk, kept } = DEFAULT_RUNNER_OPTIONS;
  // The free space that the runner requires is lowered on a small disk, so that the machine does not count as faulty.
  const neededBytes = Math.max(disk.low.bytes, Math.min(AMPLE_FREE_SPACE.bytes, parts.jobsBytes / 2));
  const cacheBytes = Math.min(
    blobSpaceBytes ?? parts.cacheBytes,
    diskLimitBytes === null ? Infinity : parts.cacheBytes,
  );
  return {
    jobsBytes: parts.jobsBytes + Math.max(0, parts.cacheBytes - cacheBytes),
    cacheBytes,
    inputsBytes: diskLimitBytes === null ? Infinity : parts.jobsBytes + parts.cacheBytes,
    runner: {
      disk: { ...disk, needed: { ...AMPLE_FREE_SPACE, bytes: neededBytes } },
      diskLimit: diskLimitBytes === null ? null : { bytes: diskLimitBytes, dataDir, scratch: SCRATCH_FOLDERS },
      kept: { ...kept, bytes: WORKER_KEPT_LOG_BYTES },
    },
  };
}

/**
 * Whether plain jobs run as root because nobody chose a user for them, so that they can read the data of this node.
 * With `quorate dev` that is expected.
 */
export function hasRootJobs(
  { mode, runner }: { readonly mode: 'dev' | 'up'; readonly runner: RunnerConfig | null },
  uid = process.getuid?.(),
): boolean {
  if (mode === 'dev' || runner === null || uid !== 0) return false;
  return runner.jobUser === null && runner.isolations.includes('process');
}

export function platformLabels(): { readonly os: string; readonly arch: string } {
  return { os: platform(), arch: ARCHITECTURES[arch()] ?? arch() };
}

/** Returns the true values of the labels that claim another platform, whose jobs would otherwise be placed here. */
export function correctedLabels(given: RunnerConfig['labels']): Readonly<Record<string, string>> {
  const wrong = Object.entries(platformLabels()).filter(([label, own]) => {
    const claimed = platformName(label, given[label] ?? own);
    // `arm` also names the family of `arm64`, and `armv7l` is a kind of `arm`.
    const isRelated = own.startsWith(claimed) || claimed.replace(/v\d\w*$|le$/, '') === own;
    return !isRelated && PLATFORM_VALUES.test(claimed);
  });
  return Object.fromEntries(wrong);
}

export function machineLabels(config: RunnerConfig, runner: string): Readonly<Record<string, string>> {
  return {
    ...platformLabels(),
    host: hostname(),
    ...config.labels,
    ...correctedLabels(config.labels),
    ...deviceLabels(config.devices),
    [RUNNER_LABEL]: runner,
  };
}
