import type { SlurmOptions } from '../../../src/pools/driver-settings.ts';
import type { PoolSettings } from '../../../src/pools/pool.ts';
import { withWorkerReserve } from '../../../src/resources/resource-settings.ts';

const MIB = 1024 * 1024;

/** The allocation of one machine. Slurm counts whole processors, mebibytes and minutes. */
export function sbatchArguments(
  { machine, lifetimeMs }: Pick<PoolSettings, 'machine' | 'lifetimeMs'>,
  { partition, account, qos, constraint, gres }: SlurmOptions,
): string[] {
  const total = withWorkerReserve(machine.total);
  const values = {
    // The member's variables include tokens. Unlike NIL, this means the same in all versions: those of a login.
    export: 'NONE',
    nodes: 1,
    ntasks: 1,
    'cpus-per-task': Math.max(1, Math.ceil(total.cpuMilli / 1000)),
    // Zero would mean all memory of the node.
    mem: total.memoryBytes > 0 ? `${Math.ceil(total.memoryBytes / MIB)}M` : undefined,
    time: lifetimeMs === undefined ? undefined : Math.ceil(lifetimeMs / 60_000),
    gres: gres ?? (total.gpu > 0 ? `gpu:${Math.ceil(total.gpu)}` : undefined),
    partition,
    account,
    qos,
    constraint,
  };
  const given = Object.entries(values).filter(([, value]) => value !== undefined);
  // The token of a machine admits one worker, so a second run could not join.
  return ['--no-requeue', ...given.map(([name, value]) => `--${name}=${value}`)];
}
