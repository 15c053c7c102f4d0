import { type Device, GPU_KIND } from '../../../src/resources/devices.ts';
import type { RunnerConfig } from './machine.ts';

type Environment = Readonly<Record<string, string | undefined>>;
type Lists = ReadonlyMap<string, readonly string[]>;

const CUDA = 'CUDA_VISIBLE_DEVICES';
const ROCR = 'ROCR_VISIBLE_DEVICES';
/** The variables that, with AMD's GPUs, select among those that `ROCR` leaves visible. */
const AFTER_ROCR = [CUDA, 'HIP_VISIBLE_DEVICES', 'GPU_DEVICE_ORDINAL'];
const SELECTORS = [...AFTER_ROCR, ROCR, 'ZE_AFFINITY_MASK'];
/** The value that selects no GPU. Some runtimes treat an empty list as no restriction. */
const NO_GPU = '-1';
const UUID = /^(?:GPU|MIG)-/;

/** Confines jobs to the GPUs of this process, on a machine that does not divide them among its jobs. */
export function sharedGpus(env: Environment): Pick<RunnerConfig, 'gpuVariables'> {
  const set = [...SELECTORS, 'CUDA_DEVICE_ORDER'].flatMap((name) =>
    env[name] === undefined ? [] : [[name, env[name]] as const],
  );
  return set.length === 0 ? {} : { gpuVariables: Object.fromEntries(set) };
}

/**
 * Returns the GPUs that were allocated to a worker, as devices for its jobs. The worker offers no more than these. The
 * result is empty if nothing says which they are, or if the operator has declared them as devices.
 */
export function allocatedGpus(
  env: Environment,
  { gpu, devices }: Pick<RunnerConfig, 'gpu' | 'devices'>,
  startedBy: 'pool' | 'operator',
): Partial<Pick<RunnerConfig, 'gpu' | 'gpus' | 'gpuVariables'>> {
  if (gpu === 0 || devices.some((device) => SELECTORS.some((name) => name in device.env))) return {};
  const named = namedGpus(env);
  if (named === null && startedBy !== 'pool') return {};
  // An instance or a container sees only its own GPUs, but a Slurm job may see those of other jobs, so it assumes none.
  const ownCount = env['SLURM_JOB_ID'] === undefined ? gpu : 0;
  const lists = [...(named ?? [[CUDA, Array.from({ length: ownCount }, (_, at) => String(at))] as const])];
  // Slurm renumbers the GPUs if it hides the others, but CDI needs the compute node's numbers, so those are looked up.
  const onNode = idsIn(env['SLURM_STEP_GPUS'] ?? env['SLURM_JOB_GPUS'] ?? env[ROCR]);
  const count = Math.min(gpu, ...lists.map(([, ids]) => ids.length));
  const [, first = []] = lists[0] ?? [];
  const isRenumbered = first.some((id) => !onNode.includes(id));
  const gpus = first.slice(0, count).map((id, at): Device => ({
    kind: GPU_KIND,
    labels: {},
    env: Object.fromEntries(lists.map(([name, ids]) => [name, ids[at] ?? NO_GPU])),
    cdi: named === null ? at : ((isRenumbered ? onNode[Number(id)] : id) ?? id),
  }));
  return {
    gpu: count,
    gpus,
    gpuVariables: { ...sharedGpus(env).gpuVariables, ...Object.fromEntries(lists.map(([name]) => [name, NO_GPU])) },
  };
}

/**
 * Returns the lists of GPUs to divide among jobs, by the name of their variable, or null if the environment has none.
 */
function namedGpus(env: Environment): Lists | null {
  const lists = new Map(SELECTORS.filter((name) => env[name] !== undefined).map((name) => [name, idsIn(env[name])]));
  if (AFTER_ROCR.some((name) => lists.has(name))) lists.delete(ROCR);
  if (lists.size > 0) return lists;
  // Only container runtimes read this variable. Its indices are those of the host, so only UUIDs are used, which are
  // valid everywhere.
  const uuids = idsIn(env['NVIDIA_VISIBLE_DEVICES']).filter((id) => UUID.test(id));
  return uuids.length > 0 ? new Map([[CUDA, uuids]]) : null;
}

/** Parses a list of GPUs as CUDA does: up to the first invalid entry, such as `-1` or Slurm's `NoDevFiles`. */
function idsIn(list = ''): readonly string[] {
  const ids = [...new Set(list.split(',').map((id) => id.trim()))];
  const invalid = ids.findIndex((id) => !/^\d/.test(id) && !UUID.test(id));
  return invalid === -1 ? ids : ids.slice(0, invalid);
}
