import { formatDuration } from '../../../src/base/units.ts';
import type { PoolSettings } from '../../../src/pools/pool.ts';
import { PLATFORM_LABELS } from '../../../src/resources/constraint.ts';
import type { MachineRequest } from '../../pools/index.ts';
import { MANAGER_TIMES } from './limits.ts';

interface Identity {
  readonly name: string;
  readonly token: string;
  readonly urls: readonly string[];
}

/**
 * Builds the request for a machine. The result depends only on the arguments, so that a later manager repeats exactly
 * the same request.
 */
export function machineRequest(settings: PoolSettings, { name, token, urls }: Identity): MachineRequest {
  const { total, declared = {} } = settings.machine;
  const { lifetimeMs, jobsPerMachine, ca } = settings;
  const flags: Readonly<Record<string, readonly (string | number | false | undefined)[]>> = {
    url: [urls.join()],
    name: [name],
    cpu: [total.cpuMilli / 1000],
    memory: [total.memoryBytes > 0 && `${total.memoryBytes}B`],
    gpu: [total.gpu > 0 && total.gpu],
    resource: pairsOf(declared.resources),
    device: declared.devices ?? [],
    // Platform labels are left out, so that the worker reports its real platform for comparison with the declared one.
    label: pairsOf(declared.labels).filter((pair) => !PLATFORM_LABELS.some((label) => pair.startsWith(`${label}=`))),
    isolation: declared.isolation ?? [],
    deadline: [lifetimeMs !== undefined && formatDuration(lifetimeMs)],
    'max-jobs': [jobsPerMachine],
    'idle-exit': [keepsNoIdleMachines(settings) && formatDuration(2 * settings.idleMs + MANAGER_TIMES.selfExitMs)],
    'unreachable-exit': [formatDuration(MANAGER_TIMES.selfExitMs)],
  };
  const workerArguments = Object.entries(flags).flatMap(([flag, values]) =>
    values.flatMap((value) => (value === false || value === undefined ? [] : [`--${flag}`, String(value)])),
  );
  if (declared.privileged) workerArguments.push('--privileged');
  return { name, token, workerArguments, ...(ca !== undefined && { ca }) };
}

function keepsNoIdleMachines({ min, spare, periods }: PoolSettings): boolean {
  return min === 0 && spare === 0 && periods.every((period) => period.spare === 0);
}

function pairsOf(record: Readonly<Record<string, string | number>> = {}): readonly string[] {
  return Object.entries(record)
    .map((pair) => pair.join('='))
    .toSorted();
}
