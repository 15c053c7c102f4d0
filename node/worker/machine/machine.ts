import { statfs } from 'node:fs/promises';
import { arch, cpus, hostname, platform, totalmem } from 'node:os';
import { RUNNER_LABEL } from '../../../src/resources/constraint.ts';
import type { Isolation } from '../../../src/jobs/isolation.ts';
import { type Device, deviceAmounts, deviceLabels } from '../../../src/resources/devices.ts';
import { mapAmounts, type Resources, toMilli } from '../../../src/resources/resources.ts';
import { readProcessLimits } from './process-limits.ts';

export interface RunnerConfig {
  /** Null for all CPUs of the machine. */
  readonly cpu: number | null;
  readonly gpu: number;
  readonly memoryBytes: number | null;
  /** Amounts of custom resources that are no devices. */
  readonly resources: Readonly<Record<string, number>>;
  readonly devices: readonly Device[];
  /** The GPUs behind `gpu`. Absent: they are only counted. */
  readonly gpus?: readonly Device[];
  /** They keep a plain process from GPUs that it has not requested, so its own variables do not replace them. */
  readonly gpuVariables?: Readonly<Record<string, string>>;
  /** For jobs that have a base environment and no image. Their own variables take precedence. */
  readonly variables?: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  /** The allowed isolations. The first one that needs no image is the default. */
  readonly isolations: readonly Isolation[];
  /** Those of them that the operator has named, and so expects to work. */
  readonly namedIsolations: readonly Isolation[];
  /** Absolute paths that sandboxes see besides the system. */
  readonly sandboxPaths: readonly string[];
  /** A name or number. Null: jobs run as the user of the node. */
  readonly jobUser: string | null;
}

const ARCHITECTURES: Readonly<Record<string, string>> = { x64: 'amd64' };

/** The resources of this machine or container for jobs, unless the configuration sets others. */
export async function machineResources(config: RunnerConfig, dataDir: string): Promise<Resources> {
  const disk = await statfs(dataDir);
  const limits = readProcessLimits();
  return {
    cpuMilli: Math.round((config.cpu ?? Math.min(cpus().length, limits.cpus)) * 1000),
    memoryBytes: config.memoryBytes ?? Math.min(totalmem(), limits.memoryBytes),
    gpu: config.gpu,
    diskBytes: disk.bavail * disk.bsize,
    custom: { ...mapAmounts(config.resources, toMilli), ...deviceAmounts(config.devices) },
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

export function machineLabels(config: RunnerConfig, runner: string): Readonly<Record<string, string>> {
  return {
    ...platformLabels(),
    host: hostname(),
    ...config.labels,
    ...deviceLabels(config.devices),
    [RUNNER_LABEL]: runner,
  };
}
